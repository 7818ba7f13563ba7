# The faults part-kill and pause-kill of jepsen-io/nats: n3 loses power, and then forms a majority with two nodes that lag.
suite: jepsen-nats-sequences
cluster:
  nodes: 5
  target:
    like: nats
workloads:
  - { workload: { set: { checkers: [lost-writes] } }, clients: 5, rate: 20, timeout: 5s }
phases: { warm-up: 10s, faults: 135s, recovery: 15s, quiesce: 2m }
faults:
  - partition: { groups: [[n1, n2], [n3, n4, n5]], at: 0s, lasting: 31s }
  - power-loss: { nodes: [n3], at: 30s, lasting: 2s }
  - partition: { groups: [[n1, n2, n3], [n4, n5]], at: 31s, lasting: 30s }
  - pause: { nodes: [n1, n2], at-once: all, at: 70s, lasting: 32s }
  - power-loss: { nodes: [n3], at: 100s, lasting: 3s }
  - pause: { nodes: [n4, n5], at-once: all, at: 101s, lasting: 30s }
