# Bug: a proposer repeats an operation that has already taken effect.
suite: retry-applied-twice
about: >-
  Three nodes with per-key consensus and 2 ms between them. Clients of all nodes compete for a key.
  A rival adopts a half-accepted increment, and the retry adds it again.

bug: retry-applied-twice
found-by: counter

cluster:
  nodes: 3
  sync: 100ms
  keyspaces:
    counter: { policy: consensus, n: 3, r: 2, w: 2 }

workloads:
  - workload: { counter: { keys: 1, ops-per-key: 20, read-ratio: 0.2 } }
    clients: 6
    placement: per-node
    rate: 400

phases: { warm-up: 200ms, faults: 1s, recovery: 200ms, quiesce: 10s }

faults:
  - impair: { how: { delay: 2ms }, at: 0s, lasting: 1s }
