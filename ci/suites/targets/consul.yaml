# Expected verdict: valid. These faults rarely cause the stale read of `consul-deposed-leader`.
suite: consul
about: >-
  Three Consul servers with consistent reads, while nodes are partitioned, paused and killed.

cluster:
  nodes: 3
  target: consul

workloads:
  - { workload: { register: { keys: 2 } }, clients: 12, placement: per-node, rate: 80 }

phases: { warm-up: 1s, faults: 20s, recovery: 4s, quiesce: 1m }

faults:
  - partition: { shapes: [isolate, one-way, bridge], every: 5s, lasting: 4s }
  - pause: { every: 7s, lasting: 3s }
  - kill: { every: 8s, lasting: 1s }
