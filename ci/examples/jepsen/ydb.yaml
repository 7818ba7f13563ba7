# ydb-platform/jepsen.ydb, with Galera in place of YDB. Its model is serializability with real-time order between
# transactions that share a key. Lists have a row for each element, and in `rows-with-deletes` an append replaces them all.
# The original connects to an existing cluster and has no roles.
# Expected verdict: valid. With `repeatable-read` in `client`, the checkers fail.
suite: jepsen-ydb
cluster:
  nodes: 3
  target:
    like: galera
    files: { more.cnf: "loose_innodb_snapshot_isolation = OFF" }
    setup: [sh, -c, &run 'PYTHONPATH="$0:$PYTHONPATH" exec python3 -B sql_client.py "$@"', "{{clients}}", "{{ip}}", "{{port}}"]
    client: { command: [sh, -c, *run, "{{clients}}", serializable] }
workloads:
  - workload: { append: { keyspace: rows, isolation: serializable, keys: 10, writes-per-key: 16 } }
    clients: 4
    rate: 15
    arrivals: poisson
    timeout: 5s
    placement: { nodes: [n1] }
  - workload: { append: { keyspace: rows-with-deletes, isolation: serializable, keys: 10, writes-per-key: 16 } }
    clients: 4
    rate: 15
    arrivals: poisson
    timeout: 5s
    placement: { nodes: [n1] }
  # Only a custom workload can have a checker command. This one checks the two workloads above.
  - workload:
      custom:
        operations: [{ name: ping }]
        check-command: [python3, -B, check.py, ydb-serializable, rows, rows-with-deletes]
    clients: 1
    rate: 1
phases: { warm-up: 10s, faults: 35s, recovery: 15s, quiesce: 2m }
timeouts: { startup: 3m, setup: 3m, command: 20s }
faults:
  - clock: { skews: [{ offset: { by: -30s } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }], at: 0s, lasting: 3s }
  - pause: { at: 4s, lasting: 2s }
  - partition: { shapes: [isolate], at: 8s, lasting: 7s }
  - kill: { at: 22s, lasting: 2s }
