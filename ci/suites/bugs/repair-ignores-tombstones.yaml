# Bug: anti-entropy transfers values but not deletions.
suite: repair-ignores-tombstones
about: >-
  Three nodes, N=3 R=2 W=2. While n3 is partitioned keys are deleted, and the others are killed before they store
  hints. Anti-entropy leaves the old values on n3, and copies them to all replicas once the tombstones are removed.

bug: repair-ignores-tombstones
found-by: resurrection

cluster:
  nodes: 3
  timeout: 300ms
  reap-every: 200ms
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload:
      register:
        keyspace: register
        keys: 20
        ops-per-key: 5
        read-ratio: 0.2
        delete-ratio: 0.5
        checkers: [resurrection, lost-writes, convergence]
    clients: 6
    placement: { nodes: [n1, n2] }
    rate: 400

phases: { warm-up: 300ms, faults: 1s, recovery: 300ms, quiesce: 4s }

faults:
  - partition: { groups: [[n1, n2], [n3]], at: 0s, lasting: 900ms }
  - kill: { nodes: [n1, n2], at-once: all, at: 300ms, lasting: 50ms }
