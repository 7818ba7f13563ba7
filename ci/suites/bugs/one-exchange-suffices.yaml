# Bug: a node that is catching up answers reads after an exchange with any one replica.
suite: one-exchange-suffices
about: >-
  Three nodes, N=3 R=2 W=2. n3 misses writes while it is partitioned. Then n1 is partitioned instead, and n2 loses
  its disk. n2 must refuse reads until it has reached n1, which alone has these writes.

bug: one-exchange-suffices
found-by: stale-reads

cluster:
  nodes: 3
  timeout: 200ms
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { keyspace: register, keys: 60, read-ratio: 0.8 } }
    clients: 6
    placement: { nodes: [n2] }
    rate: 300

phases: { warm-up: 200ms, faults: 5s, recovery: 200ms, quiesce: 20s }

faults:
  - partition: { groups: [[n1, n2], [n3]], at: 0s, lasting: 1200ms }
  - partition: { groups: [[n1], [n2, n3]], at: 1s, lasting: 4s }
  - wipe: { nodes: [n2], at: 1s, lasting: 1s }
