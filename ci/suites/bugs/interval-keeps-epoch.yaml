# Bug: a node that syncs at an interval keeps its epoch over a restart.
suite: interval-keeps-epoch
about: >-
  Two nodes, N=2 R=1 W=2, with an fsync once a minute. A shutdown makes the epoch of n1 durable. Then n1 loses
  power, and gives new values the dots of those that only n2 still has.

bug: interval-keeps-epoch
found-by: lost-writes

cluster:
  nodes: 2
  sync: 1m
  timeout: 300ms
  keyspaces:
    set: { policy: siblings, n: 2, r: 1, w: 2 }

workloads:
  - workload: { set: { keyspace: set, keys: 20, checkers: [lost-writes] } }
    clients: 6
    placement: { nodes: [n1] }
    rate: 400

phases: { warm-up: 200ms, faults: 3s, recovery: 1s, quiesce: 8s }

faults:
  - restart: { nodes: [n1], at: 0s, lasting: 2s }
  - power-loss: { nodes: [n1], at: 2500ms, lasting: 100ms }
