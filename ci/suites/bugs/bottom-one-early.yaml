# Bug: a compaction drops tombstones although the next level still has their keys.
suite: bottom-one-early
about: >-
  One node with small memtables, and no faults. Values sink to the last level, and are deleted and reaped later. The
  removal must not be dropped one level above them.

bug: bottom-one-early
found-by: resurrection

cluster:
  nodes: 1
  sync: never
  reap-every: 10ms
  memtable-bytes: 2000
  keyspaces:
    register: { policy: register, n: 1, r: 1, w: 1 }

workloads:
  - workload:
      register:
        keyspace: register
        keys: 1000
        ops-per-key: 4
        read-ratio: 0.2
        delete-ratio: 0.3
        checkers: [resurrection, lost-writes]
    clients: 4
    rate: 1500

phases: { warm-up: 200ms, faults: 3s, recovery: 0s, quiesce: 20s }
