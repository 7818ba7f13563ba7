# The file faults of ClickHouse Keeper, which cannot share a run with `wipe`.
# The server commands were never run, and client.py and the configuration are left to you.
suite: jepsen-keeper-corruption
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
  - file-corruption: { files: logs/*, every: 30s, lasting: 5s }
  - file-corruption: { files: snapshots/*, every: 30s, lasting: 5s }
