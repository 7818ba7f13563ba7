# Bug: an actor's counter is raised above those of reaped keys although it has live values.
suite: floor-renumbers-live
about: >-
  One node, and no faults. After the tombstone of one key is reaped, the next write of another key changes
  the dots of its values, so its context no longer replaces them.

bug: floor-renumbers-live
found-by: false-siblings

cluster:
  nodes: 1
  reap-every: 50ms
  keyspaces:
    siblings: { policy: siblings, n: 1, r: 1, w: 1 }

workloads:
  - workload: { mv-register: { keyspace: siblings, keys: 8, ops-per-key: 10 } }
    clients: 4
    rate: 400

phases: { warm-up: 2s, faults: 0s, recovery: 0s, quiesce: 20s }
