# Bug: a node starts on any data directory, also on that of another node.
suite: any-directory
about: >-
  Two nodes, N=1, get each other's disks. Each then answers for keys that this disk never held. In a larger
  cluster, the other members would notice the swap.

bug: any-directory
found-by: linearizability

cluster:
  nodes: 2
  timeout: 300ms
  keyspaces:
    register: { policy: register, n: 1, r: 1, w: 1 }

workloads:
  - workload: { register: { keyspace: register, keys: 50 } }
    clients: 10
    placement: per-node
    rate: 400

phases: { warm-up: 500ms, faults: 1500ms, recovery: 300ms, quiesce: 20s }

faults:
  - swap-disks: { nodes: [n1, n2], at: 300ms, lasting: 1s }
