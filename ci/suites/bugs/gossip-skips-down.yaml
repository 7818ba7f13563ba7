# Bug: a node gossips only with members that it has marked up.
suite: gossip-skips-down
about: >-
  Two nodes are partitioned from each other until each marks the other down. After the partition they must mark each
  other up again.

bug: gossip-skips-down
found-by: recovery
must-recover: true

cluster:
  nodes: 2
  timeout: 300ms
  keyspaces:
    register: { policy: register, n: 2, r: 1, w: 2 }

workloads:
  - workload: { register: { keyspace: register } }
    clients: 2
    rate: 100

phases: { warm-up: 500ms, faults: 2500ms, recovery: 500ms, quiesce: 8s }

faults:
  - partition: { groups: [[n1], [n2]], at: 0s, lasting: 2500ms }
