# Bug: a coordinator counts its own copy of a write before it is durable.
suite: own-write-counted-early
about: >-
  Three nodes, N=3 R=2 W=2, two with a slow disk. A write through one of them is acknowledged when only the third
  has it, and a read of the slow two misses it.

bug: own-write-counted-early
found-by: stale-reads

cluster:
  nodes: 3
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { keyspace: register, keys: 4, read-ratio: 0.8 } }
    clients: 12
    placement: { nodes: [n1, n3] }
    rate: 400

phases: { warm-up: 300ms, faults: 2s, recovery: 200ms, quiesce: 20s }

faults:
  - disk: { nodes: [n1], error: { slow-syncs: 40ms }, at: 0s, lasting: 2s }
  - disk: { nodes: [n3], error: { slow-syncs: 40ms }, at: 0s, lasting: 2s }
