# Bug: a node refuses connections from nodes that it cannot reach. After a one-way partition both sides wait forever.
suite: one-way-livelock
about: >-
  Two nodes, N=2 R=2 W=1. For a second, packets in one direction are dropped, until no connection is left. Then each
  node tries to connect repeatedly, and is refused.

bug: one-way-livelock
found-by: liveness

cluster:
  nodes: 2
  timeout: 200ms
  keyspaces:
    register: { policy: register, n: 2, r: 2, w: 1 }

workloads:
  - workload: { register: { keyspace: register, checkers: [linearizability, liveness] } }
    clients: 4
    placement: per-node
    rate: 200

# `quiesce` is short, because with the bug the replicas never agree.
phases: { warm-up: 200ms, faults: 1200ms, recovery: 1800ms, quiesce: 1200ms }

faults:
  - partition: { shapes: [one-way], at: 0s, lasting: 1200ms }
