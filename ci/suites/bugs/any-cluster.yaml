# Bug: members accept a data directory of another cluster.
suite: any-cluster
about: >-
  Three nodes, N=3 R=2 W=2. One is started on the directory of another cluster, which has deleted the same keys.
  Its tombstones are newer, and replace the values on the other two.

bug: any-cluster
found-by: linearizability

cluster:
  nodes: 3
  timeout: 300ms
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { keyspace: register, keys: 50 } }
    clients: 6
    rate: 150

phases: { warm-up: 1500ms, faults: 3s, recovery: 500ms, quiesce: 20s }

faults:
  - foreign-disk: { nodes: [n2], at: 0s, lasting: 3s }
