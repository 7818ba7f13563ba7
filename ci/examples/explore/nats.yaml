# A JetStream stream with three replicas and `sync_interval: always` keeps every acknowledged message.
suite: nats-durability
cluster:
  nodes: 3
  target: { like: nats, files: { more.conf: "sync_interval: always" } }
workloads:
  - { workload: { set: { checkers: [lost-writes, convergence] } }, clients: 6, placement: per-node, rate: 30, timeout: 5s }
phases: { warm-up: 2s, faults: 15s, recovery: 6s, quiesce: 90s }
timeouts: { startup: 2m }
faults:
  - partition: { shapes: [isolate, one-way, bridge], every: 3s, lasting: 6s }
  - pause: { every: 4s, lasting: 3s }
  - kill: { every: 5s, lasting: 1s }
  - power-loss: { every: 5s, lasting: 1s }
