suite: zookeeper-early-power-loss
about: New ZooKeeper servers lose power before the kernel has written their first snapshot back.
found-by: crashes
cluster: { nodes: 3, target: zookeeper, settle: false }
workloads:
  - { workload: { set: { checkers: [lost-writes] } }, clients: 3, placement: per-node, rate: 15 }
phases: { warm-up: 2s, faults: 1s, recovery: 1s, quiesce: 10s }
timeouts: { connect: 5s }
faults:
  - power-loss: { at-once: all, at: 0s, lasting: 200ms }
