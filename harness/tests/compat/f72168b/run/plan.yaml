seed: 3
suite:
  suite: stale-reads
  about: Three nodes, N=3 R=1 W=1, cut into n1 | n2 n3 with clients on both sides. Each side goes on answering, and reads what the other side has long overwritten.
  cluster:
    nodes: 3
    sync: 100ms
    timeout: 500ms
    keyspaces:
      register:
        policy: register
        n: 3
        r: 1
        w: 1
  workloads:
  - workload:
      register:
        keyspace: register
        keys: 3
        ops-per-key: 100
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
    clients: 6
    placement: per-node
    rate: 300.0
    timeout: 1s
  phases:
    warm-up: 500ms
    faults: 4s
    recovery: 500ms
    quiesce: 20s
  faults:
  - partition:
      groups:
      - - n1
      - - n2
        - n3
      every: 600ms
      lasting: 800ms
clients:
- client: 0
  workload: 0
  nodes:
  - n1
- client: 1
  workload: 0
  nodes:
  - n2
- client: 2
  workload: 0
  nodes:
  - n3
- client: 3
  workload: 0
  nodes:
  - n1
- client: 4
  workload: 0
  nodes:
  - n2
- client: 5
  workload: 0
  nodes:
  - n3
faults:
- fault: 1
  spec: 0
  at: 1s 174ms 920µs
  lasting: 468ms 545µs
  act:
    partition:
      n1:
      - n2
      - n3
      n2:
      - n1
      n3:
      - n1
- fault: 2
  spec: 0
  at: 2s 392ms 803µs
  lasting: 794ms 100µs
  act:
    partition:
      n1:
      - n2
      - n3
      n2:
      - n1
      n3:
      - n1
