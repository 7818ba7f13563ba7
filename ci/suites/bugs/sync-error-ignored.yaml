# Bug: a failed fsync counts as done. The system has dropped the dirty pages, and the next fsync succeeds without them.
suite: sync-error-ignored
about: >-
  One node with the only copy. Its disk fails to sync, and the node keeps acknowledging writes. When it is
  restarted on what was really synced, they are missing.

bug: sync-error-ignored
found-by: lost-writes

cluster:
  nodes: 1
  sync: always
  keyspaces:
    set: { policy: siblings, n: 1, r: 1, w: 1 }

workloads:
  - workload: { set: { keyspace: set } }
    clients: 4
    rate: 400

phases: { warm-up: 200ms, faults: 600ms, recovery: 200ms, quiesce: 5s }

faults:
  - disk: { error: { failing-syncs: 1.0 }, at: 0s, lasting: 500ms }
