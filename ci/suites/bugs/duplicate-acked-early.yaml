# Bug: a replica acknowledges a record at once if an equal one waits for its fsync.
suite: duplicate-acked-early
about: >-
  Three nodes, N=3 R=2 W=2, two with a slow disk. They acknowledge the write-back of a read while the value still
  waits for its fsync, so a later read of these two returns the old one.

bug: duplicate-acked-early
found-by: linearizability

cluster:
  nodes: 3
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { keyspace: register, keys: 2, read-ratio: 0.8 } }
    clients: 9
    placement: per-node
    rate: 400

phases: { warm-up: 300ms, faults: 2s, recovery: 200ms, quiesce: 20s }

faults:
  - disk: { nodes: [n2], error: { slow-syncs: 40ms }, at: 0s, lasting: 2s }
  - disk: { nodes: [n3], error: { slow-syncs: 40ms }, at: 0s, lasting: 2s }
