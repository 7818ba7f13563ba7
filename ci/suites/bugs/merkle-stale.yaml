# Bug: Merkle trees are not rebuilt after a restart, so they agree whatever the replicas held before.
suite: merkle-stale
about: >-
  Three nodes, N=3 R=2 W=2. n3 misses writes while it is partitioned, and all nodes are killed before hints are
  stored. Their Merkle trees do not cover data from before the restart, so n3 never receives what it lacks.

bug: merkle-stale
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

phases: { warm-up: 200ms, faults: 1s, recovery: 200ms, quiesce: 2500ms }

faults:
  - partition: { groups: [[n1, n2], [n3]], at: 0s, lasting: 900ms }
  - kill: { at-once: all, at: 300ms, lasting: 50ms }
