# ClickHouse Keeper.
# The server commands were never run, and client.py and the configuration are left to you.
suite: jepsen-keeper
cluster:
  nodes: 3
  target:
    start: [clickhouse-keeper, "--config-file={{home}}/keeper.xml"]
    port: 9181
    client: { command: [python3, client.py] }
workloads:
  - { workload: { set: { checkers: [lost-writes] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { cas-register: { checkers: [linearizability] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { counter: {} }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { unique-ids: {} }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { queue: { checkers: [at-least-once, at-most-once] } }, clients: 5, rate: 20, timeout: 5s }
  - workload:
      custom:
        keyspace: linear-queue
        operations: [{ name: enqueue, value: $unique }, { name: dequeue }]
        model: unordered-queue
        checkers: [linearizability]
    clients: 5
phases: { warm-up: 10s, faults: 5m, recovery: 15s, quiesce: 2m }
faults:
  - kill: { at-once: all, every: 1m, lasting: 5s }
  - pause: { at-once: all, every: 1m, lasting: 5s }
  - kill: { every: 30s, lasting: 5s }
  - pause: { every: 30s, lasting: 5s }
  - partition: { shapes: [halves, bridge, one-way], every: 30s, lasting: 5s }
  - wipe: { every: 30s, lasting: 5s }
