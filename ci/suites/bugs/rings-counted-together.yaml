# Bug: while a key moves, a write waits for W of its old and new replicas together.
suite: rings-counted-together
about: >-
  Two nodes, N=2 R=1 W=2, and slow links, while a third node joins. A write that the new replica acknowledges in
  place of an old one is missed by a read of that one.

bug: rings-counted-together
found-by: linearizability

cluster:
  nodes: 3
  spares: 1
  keyspaces:
    register: { policy: register, n: 2, r: 1, w: 2 }

workloads:
  - workload: { register: { keyspace: register, keys: 3, ops-per-key: 60 } }
    clients: 20
    placement: { nodes: [n1, n2] }
    rate: 400

phases: { warm-up: 300ms, faults: 6s, recovery: 200ms, quiesce: 20s }

faults:
  - join: { at: 0s, lasting: 6s }
  - impair: { links: [bridge, one-way], how: { delay: 20ms }, every: 10ms, lasting: 400ms }
