# With `postgres` on the path: schism crash-points postgres.yaml
suite: postgres
about: PostgreSQL keeps every acknowledged commit.
cluster: { nodes: 1, target: postgres, settle: true }
workloads:
  - { workload: { set: { keys: 1, read-ratio: 0.1 } }, clients: 2, rate: 30, timeout: 10s }
phases: { warm-up: 500ms, faults: 2s, recovery: 1s, quiesce: 1m }
timeouts: { startup: 3m }
