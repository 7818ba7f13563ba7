# Bug: a new disk joins the cluster of any node that dials it with a later map.
suite: stranger-captures-disk
about: >-
  Three nodes, N=3 R=2 W=2. One starts with a new disk, and the first node that reaches it is left over from an
  earlier cluster. It takes writes for that cluster, which are gone once it is emptied again.

bug: stranger-captures-disk
found-by: linearizability

cluster:
  nodes: 3
  timeout: 300ms
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { keyspace: register, keys: 50 } }
    clients: 6
    placement: per-node
    rate: 150

phases: { warm-up: 500ms, faults: 4s, recovery: 500ms, quiesce: 20s }

faults:
  - leftover-node: { nodes: [n2], at: 0s, lasting: 4s }
