# One PostgreSQL server is serializable, and keeps every commit.
suite: postgres-durability
cluster:
  nodes: 1
  target:
    like: postgres
    files: { more.conf: deadlock_timeout = 20ms }
    actions:
      checkpoint: [psql, "host={{ip}} port={{port}} user=schism dbname=postgres", --command=CHECKPOINT]
      vacuum: [psql, "host={{ip}} port={{port}} user=schism dbname=postgres", --command=VACUUM FREEZE]
workloads:
  - { workload: { append: { isolation: serializable } }, clients: 5, rate: 30, timeout: 5s }
phases: { warm-up: 2s, faults: 15s, recovery: 3s, quiesce: 1m }
timeouts: { startup: 3m }
faults:
  - kill: { every: 3s, lasting: 300ms }
  - power-loss: { every: 3s, lasting: 300ms }
