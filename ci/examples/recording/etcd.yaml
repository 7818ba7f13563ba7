# A shorter `etcd-deposed-leader`, for --record. Expected verdict: invalid on etcd 3.4.23, valid on 3.4.16.
suite: etcd
cluster: { nodes: 3, target: etcd }
workloads:
  - workload: { register: { keys: 1, read-ratio: 0.7 } }
    clients: 12
    placement: per-node
    rate: 60
phases: { warm-up: 1s, faults: 14s, recovery: 1s, quiesce: 30s }
faults:
  - scenario: { name: deposed-leader, repeat: true, at: 0s, lasting: 14s }
