# Bug: a fallback replica without room for a hint drops it, and acknowledges the write.
suite: full-stand-in-acks
about: >-
  Five nodes, N=3 R=2 W=2, sloppy quorums, and room for few hints. All replicas of some keys are down. Once the
  fallback replicas are full, writes of these keys must fail.

bug: full-stand-in-acks
found-by: lost-writes

cluster:
  nodes: 5
  timeout: 300ms
  hint-bytes: 1000
  keyspaces:
    cart: { policy: siblings, n: 3, r: 2, w: 2, quorum: sloppy }

workloads:
  - workload: { set: { keyspace: cart, keys: 400, checkers: [lost-writes] } }
    clients: 8
    placement: { nodes: [n4] }
    rate: 400

phases: { warm-up: 200ms, faults: 2s, recovery: 200ms, quiesce: 20s }

faults:
  - kill: { nodes: [n1, n2, n3], at-once: all, at: 0s, lasting: 2s }
