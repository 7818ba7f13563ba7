# One node keeps getting corrupt tables, and repairs them itself. Expected verdict: valid.
suite: corrupt-tables
about: >-
  Three nodes, N=3 R=2 W=2, with a keyspace of each policy and small memtables. One node is restarted again and
  again with a table that has a flipped bit or has lost its end, also during partitions. It keeps its directory,
  answers for the affected keys only after it has fetched them from the others, and ends with all of them.

cluster:
  nodes: 3
  timeout: 500ms
  memtable-bytes: 4000
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }
    cas-register: { policy: consensus, n: 3, r: 2, w: 2 }
    set: { policy: siblings, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { keys: 20 } }
    clients: 6
    rate: 300
  - workload: { cas-register: { keys: 5 } }
    clients: 3
    rate: 60
  - workload: { set: {} }
    clients: 3
    rate: 60

phases: { warm-up: 1s, faults: 15s, recovery: 2s, quiesce: 30s }
must-recover: true

faults:
  - file-corruption: { files: "/table*", every: 3s, lasting: 200ms }
  - file-corruption: { files: "/table*", mode: truncation, every: 3s, lasting: 200ms }
  - partition: { shapes: [isolate], every: 4s, lasting: 1s }
