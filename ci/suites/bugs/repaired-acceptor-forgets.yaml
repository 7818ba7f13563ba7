# Bug: an acceptor votes on keys that corruption has taken from it, as if it had never voted on them.
suite: repaired-acceptor-forgets
about: >-
  Three nodes with per-key consensus. n1 and n2 choose values while n3 is isolated. Then n1 restarts with a corrupt
  table, and n2 is isolated instead. n1 and n3 form a majority that knows only the older values.

bug: repaired-acceptor-forgets
found-by: linearizability

cluster:
  nodes: 3
  timeout: 200ms
  memtable-bytes: 40000
  keyspaces:
    cas-register: { policy: consensus, n: 3, r: 2, w: 2 }

workloads:
  # Many keys, so that the last value of most is in a table. No plain writes, which would hide a lost value.
  - workload: { cas-register: { keys: 300, ops-per-key: 10000, read-ratio: 0.3, cas-ratio: 1 } }
    clients: 6
    placement: { nodes: [n1] }
    rate: 500

phases: { warm-up: 0s, faults: 7s, recovery: 200ms, quiesce: 10s }

faults:
  - scenario:
      at: 0s
      lasting: 7s
      steps:
        - start: { partition: { nodes: [n3], as: first } }
        - await: { operations: { count: 1000 } }
        - start: { file-corruption: { nodes: [n1], files: "/table*" } }
        - start: { partition: { nodes: [n2] } }
        - stop: first
        - stop: file-corruption
        - await: { operations: { count: 600, at-most: 2s } }
