# Three ZooKeeper servers keep every acknowledged write.
suite: zookeeper-durability
# Without settling, a power loss also hits the files of the first start.
cluster: { nodes: 3, target: zookeeper, settle: false }
workloads:
  - { workload: { set: { checkers: [lost-writes, convergence] } }, clients: 3, placement: per-node, rate: 15 }
phases: { warm-up: 3s, faults: 15s, recovery: 8s, quiesce: 90s }
timeouts: { startup: 3m, connect: 5s }
faults:
  - partition: { shapes: [isolate, one-way, bridge], every: 3s, lasting: 6s }
  - pause: { every: 4s, lasting: 3s }
  - kill: { every: 5s, lasting: 1s }
  - power-loss: { every: 5s, lasting: 1s }
