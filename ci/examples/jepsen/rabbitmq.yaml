# rabbitmq/jepsen. This file was never run; the suite rabbitmq-quorum runs its target and workload on three nodes.
suite: jepsen-rabbitmq
cluster:
  nodes: 5
  target:
    like: rabbitmq
workloads:
  - { workload: { queue: {} }, clients: 5, rate: 20, timeout: 5s, placement: per-node }
phases: { warm-up: 10s, faults: 5m, recovery: 15s, quiesce: 2m }
timeouts: { startup: 3m, setup: 3m, command: 20s }
faults:
  - partition: { shapes: [isolate, halves, majority-ring], every: 30s, lasting: 20s }
