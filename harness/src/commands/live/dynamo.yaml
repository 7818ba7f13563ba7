suite: dynamo
about: The bundled store as a Dynamo, with five nodes, sloppy quorums and siblings.
cluster:
  nodes: 5
  keyspaces:
    cart: { policy: siblings, n: 3, r: 2, w: 2, quorum: sloppy }
workloads:
  - workload: { set: { keyspace: cart, keys: 8, checkers: [lost-writes, convergence] } }
    clients: 5
    placement: per-node
    rate: 100
timeouts: { startup: 2m }
