suite: objects
about: Each keyspace has the defect that it is named after.
cluster:
  nodes: 1
  target:
    start: [python3, -B, objects.py, "{{ip}}", --defective]
    client: { command: [python3, client.py] }
workloads:
  - { workload: { counter: { keyspace: retries-add, keys: 1 } }, clients: 2, rate: 30, timeout: 10s }
  - { workload: { unique-ids: { keyspace: reuses-id } }, clients: 2, rate: 30, timeout: 10s }
  - { workload: { queue: { keyspace: drops-message } }, clients: 2, rate: 30, timeout: 10s }
  - { workload: { queue: { keyspace: redelivers, checkers: [at-least-once, at-most-once] } }, clients: 2, rate: 30, timeout: 10s }
  - { workload: { queue: { keyspace: jumps-queue, checkers: [at-least-once, fifo] } }, clients: 2, rate: 30, timeout: 10s }
  - { workload: { lock: { keyspace: expires-early, keys: 1, abandon-ratio: 0 } }, clients: 2, rate: 30, timeout: 10s }
  - { workload: { lock: { keyspace: reuses-token, lease-ms: 500 } }, clients: 2, rate: 30, timeout: 10s }
  - { workload: { log: { keyspace: retries-send, keys: 1 } }, clients: 2, rate: 30, timeout: 10s }
  - { workload: { log: { keyspace: hides-tail, keys: 1 } }, clients: 2, rate: 30, timeout: 10s }
  - { workload: { watch: { keyspace: omits-delete, keys: 1 } }, clients: 2, rate: 30, timeout: 10s }
  - { workload: { mv-register: { keyspace: ignores-context, checkers: [lost-writes, false-siblings] } }, clients: 2, rate: 30, timeout: 10s }
  - { workload: { watch: { keyspace: skips-delete, keys: 1 } }, clients: 2, rate: 30, timeout: 10s }
  - { workload: { predicate: { keyspace: stale-index, keys: 1 } }, clients: 2, rate: 30, timeout: 10s }
phases: { warm-up: 4s, faults: 0s, recovery: 0s, quiesce: 4s }
timeouts: { final-reads: 30s }
