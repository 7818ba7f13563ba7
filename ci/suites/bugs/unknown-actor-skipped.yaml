# Bug: a write ignores the entries of its context whose actors the replica does not know yet.
suite: unknown-actor-skipped
about: >-
  Three nodes, N=1, sloppy quorums. While the replica of a key is down, the coordinator numbers each write itself,
  and knows none of the actors in its context.

bug: unknown-actor-skipped
found-by: false-siblings

cluster:
  nodes: 3
  timeout: 300ms
  keyspaces:
    siblings: { policy: siblings, n: 1, r: 1, w: 1, quorum: sloppy }

workloads:
  - workload: { mv-register: { keyspace: siblings, keys: 12, delete-ratio: 0, checkers: [false-siblings] } }
    clients: 4
    placement: { nodes: [n3] }
    rate: 200

phases: { warm-up: 300ms, faults: 2s, recovery: 1s, quiesce: 20s }

faults:
  - kill: { nodes: [n1], at: 0s, lasting: 2s }
