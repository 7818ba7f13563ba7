# scylladb/jepsen. The keyspace tells the client the schema.
# The server commands were never run, and client.py and the configuration are left to you.
suite: jepsen-scylla
cluster:
  nodes: 6
  spares: 1
  target:
    start: [scylla, --options-file, "{{home}}/scylla.yaml"]
    port: 9042
    membership:
      list: [nodetool, -h, "{{ip}}", status]
      leave: [nodetool, -h, "{{subject.ip}}", decommission]
      remove: [sh, -c, 'nodetool -h {{ip}} removenode $(nodetool -h {{ip}} status | grep -Fw {{subject.ip}} | grep -oE "[0-9a-f-]{36}")']
      min-members: 3
    client: { command: [python3, client.py] }
workloads:
  - { workload: { cas-register: { checkers: [linearizability] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { counter: {} }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { keyspace: cset, checkers: [lost-writes] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { keyspace: cmap, checkers: [lost-writes] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { keyspace: batch-set, checkers: [lost-writes] } }, clients: 5, rate: 20, timeout: 5s }
  # CQL cannot mix reads and writes in a transaction, so the built-in generators do not fit.
  - workload:
      custom:
        keyspace: list-append
        keys: 1
        ops-per-key: 50
        check-command: [python3, -B, check.py, strict-serializable]
        operations:
          - { name: select, value: [[list, &row { $between: [0, 9] }]] }
          - { name: update, value: { $one-of: [[&append [append, *row, $unique]], [*append, *append], [*append, *append, *append, *append]] } }
    clients: 5
    rate: 20
    timeout: 5s
  - workload:
      custom:
        keyspace: wr-register
        keys: 1
        ops-per-key: 50
        check-command: [python3, -B, check.py, strict-serializable]
        operations:
          - { name: select, value: { $one-of: [[&get [get, *row]], [*get, *get], [*get, *get, *get, *get]] } }
          - { name: update, value: { $one-of: [[&put [put, *row, $unique]], [*put, *put], [*put, *put, *put, *put]] } }
    clients: 5
    rate: 20
    timeout: 5s
  # `fill` writes its value to three cells, each with a sign, and `cells` returns them.
  - workload:
      custom:
        keyspace: write-isolation
        check-command: [python3, -B, check.py, write-isolation]
        operations: &cells [{ name: fill, value: { value: $unique, signs: [&sign { $one-of: [1, -1] }, *sign, *sign] } }, { name: cells }]
    clients: 5
    rate: 20
    timeout: 5s
  - workload:
      custom:
        keyspace: write-isolation-single-row
        check-command: [python3, -B, check.py, write-isolation]
        operations: *cells
    clients: 5
    rate: 20
    timeout: 5s
  - workload:
      custom:
        keyspace: write-isolation-single-write
        keys: 1
        ops-per-key: 16
        check-command: [python3, -B, check.py, write-isolation]
        operations: [{ name: fill, value: { value: 1, signs: [1, 1, 1] } }, { name: cells, weight: 15 }]
    clients: 5
    rate: 20
    timeout: 5s
  - workload:
      custom:
        keyspace: batch-return
        check-command: [python3, -B, check.py, batch-return]
        operations: [{ name: batch, value: { $one-of: [[&update { row: *row, column: { $between: [1, 2] }, value: $unique }], [*update, *update], [*update, *update, *update, *update]] } }]
    clients: 5
    rate: 20
    timeout: 5s
  - workload:
      custom:
        keyspace: mv
        check-command: [python3, -B, check.py, materialized-view]
        operations: [{ name: assign, weight: 200, value: [{ $between: [0, 99] }, $unique] }, { name: view, final: true }]
    clients: 5
    rate: 20
    timeout: 5s
phases: { warm-up: 10s, faults: 5m, recovery: 15s, quiesce: 2m }
timeouts: { startup: 3m, setup: 3m, command: 20s }
faults:
  - command: { run: [nodetool, -h, "{{ip}}", repair], every: 1m, lasting: 20s }
  - join: { every: 1m, lasting: 20s }
  - leave: { every: 1m, lasting: 20s }
  - remove: { every: 1m, lasting: 20s }
  - partition: { shapes: [halves], every: 30s, lasting: 5s }
  - kill: { every: 30s, lasting: 5s }
  - pause: { every: 30s, lasting: 5s }
  - clock: { skews: [{ offset: { by: -30s } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }], every: 30s, lasting: 5s }
