# Bug: after a membership change, records are not moved to their new replicas.
suite: misplaced-forgotten
about: >-
  Three of six nodes hold all keys, N=3 R=2 W=2, until all are stopped and the other three join. One key in twenty
  then has only new replicas. The nodes that hold it are no longer replicas, and must hand it over.

bug: misplaced-forgotten
found-by: lost-writes

cluster:
  nodes: 6
  timeout: 300ms
  weights: { n4: 0, n5: 0, n6: 0 }
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { keyspace: register, keys: 300, read-ratio: 0.2 } }
    clients: 12
    placement: per-node
    rate: 800

phases: { warm-up: 500ms, faults: 1s, recovery: 200ms, quiesce: 10s }

faults:
  - reconfigure: { weights: { n4: 1, n5: 1, n6: 1 }, at: 500ms, lasting: 100ms }
