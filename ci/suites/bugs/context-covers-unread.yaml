# Bug: the context that a write returns covers siblings that its client has not read.
suite: context-covers-unread
about: >-
  One node, and no faults. Clients add to the same sets, each with the context that its last write returned.

bug: context-covers-unread
found-by: lost-writes

cluster:
  nodes: 1
  keyspaces:
    set: { policy: siblings, n: 1, r: 1, w: 1 }

workloads:
  - workload: { set: { keyspace: set, keys: 2, adds: chained } }
    clients: 4
    rate: 300

phases: { warm-up: 200ms, faults: 1s, recovery: 0s, quiesce: 20s }
