# Bug: a replica forgets whichever tombstone a key has at the end of a round of reaping.
suite: later-tombstone-reaped
about: >-
  Three nodes, N=3 R=2 W=2, one with a slow disk. Keys are written and deleted again during a round. The others
  forget the second tombstone while the slow node still shows the value before it.

bug: later-tombstone-reaped
found-by: linearizability

cluster:
  nodes: 3
  reap-every: 10ms
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { keyspace: register, keys: 12, read-ratio: 0.7, delete-ratio: 0.5 } }
    clients: 12
    placement: per-node
    rate: 600

phases: { warm-up: 500ms, faults: 4s, recovery: 200ms, quiesce: 20s }

faults:
  - disk: { nodes: [n2], error: { slow-syncs: 40ms }, at: 0s, lasting: 4s }
