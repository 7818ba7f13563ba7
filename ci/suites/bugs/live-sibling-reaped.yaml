# Bug: a key counts as deleted if any of its siblings is a tombstone.
suite: live-sibling-reaped
about: >-
  One node, whose slow disk lets writes and deletes of a key overlap. A value that no delete has covered is reaped
  with the tombstone beside it.

bug: live-sibling-reaped
found-by: lost-writes

cluster:
  nodes: 1
  reap-every: 50ms
  keyspaces:
    siblings: { policy: siblings, n: 1, r: 1, w: 1 }

workloads:
  - workload: { mv-register: { keyspace: siblings, keys: 2, ops-per-key: 6, delete-ratio: 0.4 } }
    clients: 8
    rate: 400

phases: { warm-up: 300ms, faults: 1500ms, recovery: 300ms, quiesce: 20s }

faults:
  - disk: { error: { slow-syncs: 10ms }, at: 0s, lasting: 1500ms }
