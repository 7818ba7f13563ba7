# Expected verdict: valid.
suite: minio
about: >-
  Four MinIO nodes serve registers with conditional writes, and listings, while one node is partitioned and paused.

cluster:
  nodes: 4
  target: minio

workloads:
  - { workload: { cas-register: {} }, clients: 8, placement: per-node, rate: 20, timeout: 1m }
  - { workload: { set: { keys: 2 } }, clients: 4, placement: per-node, rate: 10, timeout: 1m }

phases: { warm-up: 3s, faults: 20s, recovery: 3s, quiesce: 1m }
timeouts: { startup: 2m, recovery: 3m }

faults:
  - partition: { shapes: [isolate], nodes: [n4], every: 6s, lasting: 2s }
  - pause: { nodes: [n4], every: 7s, lasting: 2s }
