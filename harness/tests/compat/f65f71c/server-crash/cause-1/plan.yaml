seed: 1
suite:
  suite: test
  cluster:
    nodes: 1
    target:
      start:
      - ./start
      - '{{ip}}'
      - '{{data}}'
      client:
        command:
        - python3
        - -S
        - client.py
    sync: always
    timeout: 500ms
    settle: false
    keyspaces: {}
  workloads:
  - workload:
      set:
        keyspace: set
        keys: 1
        ops-per-key: 200
        read-ratio: 0.25
        checkers:
        - lost-writes
        - stale-reads
        - convergence
    clients: 1
    placement: any
    rate: 10.0
    timeout: 10s
  phases:
    warm-up: 200ms
    faults: 200ms
    recovery: 100ms
    quiesce: 2s
  timeouts:
    recovery: 2s
  must-recover: true
  faults:
  - crash-point:
      operations:
      - fsync
      files: log
      by: power-loss
      at: 0s
      lasting: 200ms
clients:
- client: 0
  workload: 0
  nodes:
  - n1
faults:
- fault: 1
  spec: 0
  at: 200ms
  lasting: 200ms
  act:
    crash-point:
      node: n1
      by: power-loss
      before:
        pattern:
          operations:
          - fsync
          files: log
        nth: 2
        hold: 0s
