# The faults part-kill and pause-kill of jepsen-io/nats: n3 loses power, and then forms a majority with two nodes that lag.
# Expected verdict: invalid, because JetStream acknowledges before an fsync by default.
suite: jepsen-nats-sequences
cluster: { nodes: 5, target: nats }
workloads:
  - { workload: { set: { read-ratio: 0, adds: blind, ops-per-key: 1000, checkers: [lost-writes] } }, clients: 15, rate: 200, arrivals: poisson, placement: per-node, timeout: 5s }
phases: { warm-up: 5s, faults: 135s, recovery: 15s, quiesce: 2m }
timeouts: { startup: 3m, connect: 1m, final-reads: 2m }
faults:
  - partition: { groups: [[n1, n2], [n3, n4, n5]], at: 0s, lasting: 31s }
  - power-loss: { nodes: [n3], at: 30s, lasting: 2s }
  - partition: { groups: [[n1, n2, n3], [n4, n5]], at: 31s, lasting: 30s }
  - pause: { nodes: [n1, n2], at-once: all, at: 70s, lasting: 32s }
  - power-loss: { nodes: [n3], at: 100s, lasting: 3s }
  - pause: { nodes: [n4, n5], at-once: all, at: 101s, lasting: 30s }
