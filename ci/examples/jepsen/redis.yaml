# jepsen-io/redis. Never run: client.py is left to you, because the built-in cluster client has no transactions.
suite: jepsen-redis
cluster:
  nodes: 6
  target:
    like: redis-cluster
    client: { command: [python3, client.py] }
workloads:
  - { workload: { append: {} }, clients: 5, rate: 20, timeout: 5s }
phases: { warm-up: 10s, faults: 5m, recovery: 15s, quiesce: 2m }
faults:
  - partition: { shapes: [isolate, halves, majority-ring], every: 30s, lasting: 5s }
  - kill: { every: 30s, lasting: 5s }
  - pause: { every: 30s, lasting: 5s }
  - clock: { skews: [{ offset: { by: -30s } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }], every: 30s, lasting: 5s }
