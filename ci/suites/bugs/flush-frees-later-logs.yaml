# Bug: a flush removes the log segments of all frozen memtables.
suite: flush-frees-later-logs
about: >-
  One node with tiny memtables, and writes that wait for no fsync, so that several memtables wait for their flush.
  It crashes after the first of them was written, and before the next.

bug: flush-frees-later-logs
found-by: lost-writes

cluster:
  nodes: 1
  sync: never
  memtable-bytes: 2000
  keyspaces:
    register: { policy: register, n: 1, r: 1, w: 1 }

workloads:
  - workload: { register: { keyspace: register, ops-per-key: 3, read-ratio: 0.1, long-values: true } }
    clients: 40
    rate: 3000
    arrivals: poisson

phases: { warm-up: 200ms, faults: 6s, recovery: 200ms, quiesce: 20s }

faults:
  - crash-at: { points: [log-removed], every: 100ms, lasting: 700ms }
