# Bug: new files are synced, but not the directory with their names.
suite: directory-unsynced
about: >-
  One node that often writes tables. It loses power, and with it the names of some files. It has no replica to
  repair them from, and cannot start any more.

bug: directory-unsynced
found-by: crashes

cluster:
  nodes: 1
  sync: always
  memtable-bytes: 4000
  keyspaces:
    set: { policy: siblings, n: 1, r: 1, w: 1 }

workloads:
  - workload: { set: { keyspace: set, keys: 12 } }
    clients: 8
    rate: 600

phases: { warm-up: 200ms, faults: 700ms, recovery: 200ms, quiesce: 1300ms }

faults:
  - power-loss: { at: 500ms, lasting: 50ms }
