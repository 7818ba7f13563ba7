# Expected verdict: valid. An overwrite that misses its quorum or is abandoned can destroy the object, as in
# `minio-restart`. So faults spare three nodes, and clients wait for every reply.
suite: minio
about: >-
  Three MinIO nodes serve conditional writes and listings, while a fourth is partitioned, paused and killed.

cluster:
  nodes: 4
  target: minio

workloads:
  - { workload: { cas-register: {} }, clients: 9, placement: { nodes: [n1, n2, n3] }, rate: 20, timeout: 1m }
  - { workload: { set: { keys: 2 } }, clients: 6, placement: { nodes: [n1, n2, n3] }, rate: 10, timeout: 1m }

phases: { warm-up: 3s, faults: 18s, recovery: 4s, quiesce: 1m }
timeouts: { startup: 2m, recovery: 3m }

faults:
  - partition: { shapes: [isolate], nodes: [n4], at: 0s, lasting: 3s }
  - pause: { nodes: [n4], at: 7s, lasting: 2s }
  - kill: { nodes: [n4], at: 12s, lasting: 6s }
