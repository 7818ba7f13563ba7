# Bug: hints beyond a few are dropped, and there is no anti-entropy to transfer what they held.
suite: hints-overflow
about: >-
  Three nodes, N=3 R=2 W=2. n3 is partitioned for so long that the space for hints is full, and never receives the
  other writes.

bug: hints-overflow
found-by: convergence

cluster:
  nodes: 3
  timeout: 200ms
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { keyspace: register, keys: 4, ops-per-key: 10 } }
    clients: 6
    placement: { nodes: [n1, n2] }
    rate: 300

phases: { warm-up: 200ms, faults: 1s, recovery: 200ms, quiesce: 2500ms }

faults:
  - partition: { groups: [[n1, n2], [n3]], at: 0s, lasting: 900ms }
