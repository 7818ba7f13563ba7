# Bug: version vectors are pruned to two entries, so ordered versions of three nodes become siblings.
suite: vector-pruned
about: >-
  Three nodes, N=3 R=2 W=2, and no faults. Clients of all nodes overwrite what they have read, and a value
  must never be a sibling of one that its writer had read.

bug: vector-pruned
found-by: false-siblings

cluster:
  nodes: 3
  sync: 100ms
  timeout: 300ms
  keyspaces:
    siblings: { policy: siblings, n: 3, r: 2, w: 2 }

workloads:
  - workload: { mv-register: { keyspace: siblings, delete-ratio: 0 } }
    clients: 6
    placement: per-node
    rate: 300

phases: { warm-up: 200ms, faults: 600ms, recovery: 200ms, quiesce: 20s }
