format: 2
seed: 1
suite:
  suite: renamed-faults
  known-failures:
  - anomaly:
    - convergence timeout
    reason: A former name.
  cluster:
    nodes: 3
    sync: always
    timeout: 500ms
    keyspaces:
      register:
        policy: register
        n: 3
        r: 2
        w: 2
  workloads:
  - workload:
      register:
        keyspace: register
        keys: 8
        ops-per-key: 200
        infos-per-key: 10
        read-ratio: 0.5
        delete-ratio: 0.0
        lives: 1
        long-values: false
        checkers:
        - linearizability
        - stale-reads
        - lost-writes
        - convergence
    clients: 3
    placement: any
    rate: 50.0
    timeout: 1s
  phases:
    warm-up: 500ms
    faults: 5s
    recovery: 1s
    quiesce: 30s
  faults:
  - crash-loop:
      nodes:
      - n1
      at: 0s
      lasting: 600ms
  - disk:
      nodes:
      - n2
      error:
        slow-syncs: 20ms
      at: 1s
      lasting: 500ms
  - corruption:
      nodes:
      - n3
      files: log
      mode: truncation
      at: 2s
      lasting: 300ms
  - scenario:
      steps:
      - start:
          crash-loop:
            as: storm
            nodes:
            - n1
      - sleep: 600ms
      - stop: storm
      at: 3s
      lasting: 2s
clients:
- client: 0
  workload: 0
  nodes:
  - n2
  - n1
  - n3
- client: 1
  workload: 0
  nodes:
  - n2
  - n1
  - n3
- client: 2
  workload: 0
  nodes:
  - n2
  - n3
  - n1
faults:
- fault: 1
  spec: 0
  at: 500ms
  lasting: 600ms
  act:
    crash-loop: n1
- fault: 2
  spec: 1
  at: 1s 500ms
  lasting: 500ms
  act:
    disk:
      node: n2
      error:
        slow-syncs: 20ms
- fault: 3
  spec: 2
  at: 2s 500ms
  lasting: 300ms
  act:
    corruption:
      node: n3
      files: log
      mode: truncation
- fault: 4
  spec: 3
  at: 3s 500ms
  lasting: 2s
  act:
    scenario:
      name: of 3 steps
      reserved:
      - n1
      - n2
      - n3
      nodes:
      - n1
      - n2
      - n3
      seed: 1185986638
      repeat: false
      steps:
      - start:
          crash-loop:
            as: storm
            nodes:
            - n1
      - sleep: 600ms
      - stop: storm
