# Bug: memtables that wait for their flush are searched oldest first.
suite: frozen-oldest-first
about: >-
  One node with small memtables and a slow disk, so that several wait for their flush, and hold the same key.

bug: frozen-oldest-first
found-by: linearizability

cluster:
  nodes: 1
  sync: never
  memtable-bytes: 2000
  keyspaces:
    register: { policy: register, n: 1, r: 1, w: 1 }

workloads:
  - workload: { register: { keyspace: register, keys: 30 } }
    clients: 4
    rate: 1000

phases: { warm-up: 200ms, faults: 2s, recovery: 0s, quiesce: 20s }

faults:
  - disk: { error: { slow-syncs: 10ms }, at: 0s, lasting: 2s }
