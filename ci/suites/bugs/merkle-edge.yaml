# Bug: Merkle trees omit the last child of each node, so their roots are equal although some keys differ.
suite: merkle-edge
about: >-
  Three nodes, N=3 R=2 W=2. n3 misses writes while it is partitioned, and the others are killed before they store
  hints. Anti-entropy transfers what n3 lacks, except for keys in the omitted parts of the trees.

bug: merkle-edge
found-by: convergence

cluster:
  nodes: 3
  timeout: 300ms
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { keyspace: register, keys: 10, ops-per-key: 4 } }
    clients: 6
    placement: { nodes: [n1, n2] }
    rate: 500

phases: { warm-up: 200ms, faults: 1s, recovery: 200ms, quiesce: 10s }

faults:
  - partition: { groups: [[n1, n2], [n3]], at: 0s, lasting: 900ms }
  - kill: { nodes: [n1, n2], at-once: all, at: 300ms, lasting: 50ms }
