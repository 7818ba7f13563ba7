# Bug: a read returns a new value before W replicas have it, so a later read can return the old one.
suite: read-before-write-back
about: >-
  Three nodes, N=3 R=2 W=2. The disks of two are slow, so that for a while only the third has a new value. A
  read that finds it there returns at once, and a later read of the other two returns the older value.

bug: read-before-write-back
found-by: linearizability

cluster:
  nodes: 3
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { keyspace: register, keys: 2, ops-per-key: 100 } }
    clients: 9
    placement: per-node
    rate: 300

phases: { warm-up: 200ms, faults: 1500ms, recovery: 200ms, quiesce: 20s }

faults:
  - disk: { nodes: [n2], error: { slow-syncs: 50ms }, at: 0s, lasting: 1500ms }
  - disk: { nodes: [n3], error: { slow-syncs: 50ms }, at: 0s, lasting: 1500ms }
