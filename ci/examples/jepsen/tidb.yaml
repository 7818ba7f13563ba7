# The TiDB tests of yugabyte/jepsen. The keyspace tells the client the schema; retries and read locks are its options.
# The server commands were never run, and client.py and the configuration are left to you.
suite: jepsen-tidb
cluster:
  nodes: 9
  target:
    leader: { command: ["false"] }
    roles:
      - name: pd
        nodes: [n1, n2, n3]
        clients: false
        port: 2379
        # The original also slows the server with faketime. The fault `clock` would leave monotonic time alone.
        start: [sh, -c, '[ ! -e "$0/slow" ] || set -- faketime -f "+0 x0.1" "$@"; exec "$@"', "{{home}}", pd-server, "--name={{node}}", "--config={{home}}/pd.toml"]
        leader: { command: [sh, -c, "curl -fsS http://{{ip}}:{{port}}/pd/api/v1/leader | grep -qw {{node}}"] }
      - { name: kv, nodes: [n4, n5, n6], clients: false, port: 20160, start: [tikv-server, "--config={{home}}/kv.toml"] }
      - { name: db, nodes: [n7, n8, n9], port: 4000, start: [tidb-server, "--config={{home}}/db.toml"] }
    client: { command: [python3, client.py] }
workloads:
  - { workload: { append: { isolation: repeatable-read, checkers: [strong-parallel-snapshot-isolation] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { rw-register: { keyspace: txn-cycle, isolation: repeatable-read, checkers: [strong-read-committed] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { bank: { isolation: repeatable-read } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { bank: { keyspace: bank-multitable, isolation: repeatable-read } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { long-fork: { isolation: repeatable-read, keys: 10 } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { cas-register: { checkers: [linearizability] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { checkers: [set] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { keyspace: set-cas, checkers: [set] } }, clients: 5, rate: 20, timeout: 5s }
  # Both return a map from counters to values: the one that was incremented, or all eight.
  - workload:
      custom:
        keyspace: monotonic
        keys: 1
        check-command: [python3, -B, check.py, monotonic]
        operations: [{ name: increment, value: { $between: [0, 7] } }, { name: counters }]
    clients: 5
    rate: 20
    timeout: 5s
  # A key has five rows, with one transaction for each. `find-parts` returns whether each exists, from the last to the first.
  - workload:
      custom:
        keyspace: sequential
        keys: 1
        ops-per-key: 4
        check-command: [python3, -B, check.py, insert-order]
        operations: [{ name: insert-parts }, { name: find-parts, weight: 3 }]
    clients: 5
    rate: 20
    timeout: 5s
  # A key is a table. `insert` returns true or "no-table".
  - workload:
      custom:
        keyspace: table
        keys: 1
        ops-per-key: 10
        check-command: [python3, -B, check.py, table-exists]
        operations: [{ name: create-table }, { name: insert, weight: 4 }]
    clients: 5
    rate: 20
    timeout: 5s
phases: { warm-up: 10s, faults: 10m, recovery: 15s, quiesce: 2m }
timeouts: { startup: 3m, setup: 3m, command: 20s }
faults:
  # A slow placement driver becomes the leader, and is then isolated.
  - command: { nodes: [n1], run: [touch, "{{home}}/slow"], undo: [rm, "{{home}}/slow"], at: 0s, lasting: 10s }
  - kill: { nodes: [role:pd], at-once: all, at: 2s, lasting: 1s }
  - command: { nodes: [n2], run: [pd-ctl, -u, "http://{{ip}}:{{port}}", member, leader, transfer, n1], at: 15s, lasting: 5s }
  - partition: { groups: [[n1, n4, n7], [n2, n3, n5, n6, n8, n9]], at: 20s, lasting: 30s }
  - kill: { nodes: [n1], at: 51s, lasting: 1s }
  # The storage nodes restart while no placement driver answers.
  - kill: { nodes: [role:kv], at-once: all, at: 60s, lasting: 2s }
  - pause: { nodes: [role:pd], at-once: all, at: 61s, lasting: 70s }
  # Random faults. Remove them to run the two scenarios undisturbed.
  - command:
      nodes: [role:pd]
      run: [pd-ctl, -u, "http://{{ip}}:{{port}}", scheduler, add, shuffle-leader-scheduler]
      undo: [pd-ctl, -u, "http://{{ip}}:{{port}}", scheduler, remove, shuffle-leader-scheduler]
      every: 1m
      lasting: 10s
  - command:
      nodes: [role:pd]
      run: [pd-ctl, -u, "http://{{ip}}:{{port}}", scheduler, add, shuffle-region-scheduler]
      undo: [pd-ctl, -u, "http://{{ip}}:{{port}}", scheduler, remove, shuffle-region-scheduler]
      every: 1m
      lasting: 10s
  - command:
      nodes: [role:pd]
      run: [pd-ctl, -u, "http://{{ip}}:{{port}}", scheduler, add, random-merge-scheduler]
      undo: [pd-ctl, -u, "http://{{ip}}:{{port}}", scheduler, remove, random-merge-scheduler]
      every: 1m
      lasting: 10s
  - partition: { shapes: [isolate], nodes: leader, every: 1m, lasting: 5s }
  - partition: { shapes: [isolate, halves, majority-ring], every: 30s, lasting: 5s }
  - kill: { nodes: [role:pd], every: 1m, lasting: 5s }
  - kill: { nodes: [role:kv], every: 1m, lasting: 5s }
  - kill: { nodes: [role:db], every: 1m, lasting: 5s }
  - pause: { nodes: [role:pd], every: 1m, lasting: 5s }
  - pause: { nodes: [role:kv], every: 1m, lasting: 5s }
  - pause: { nodes: [role:db], every: 1m, lasting: 5s }
  - clock: { skews: [{ offset: { by: -30s } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }], every: 30s, lasting: 5s }
