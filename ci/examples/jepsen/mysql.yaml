# jepsen-io/mysql, on Galera. Clients use one node, because Galera is not serializable across nodes.
# Expected verdict: valid. With `repeatable-read` in `client`, all three custom checkers fail.
suite: jepsen-mysql
cluster:
  nodes: 3
  target:
    like: galera
    files: { more.cnf: "loose_innodb_snapshot_isolation = OFF" }
    setup: [sh, -c, &run 'PYTHONPATH="$0:$PYTHONPATH" exec python3 -B sql_client.py "$@"', "{{clients}}", "{{ip}}", "{{port}}"]
    client: { command: [sh, -c, *run, "{{clients}}", serializable] }
workloads:
  - { workload: { append: { isolation: serializable } }, clients: 4, rate: 20, timeout: 5s, placement: { nodes: [n1] } }
  - { workload: { predicate: { isolation: serializable } }, clients: 4, rate: 20, timeout: 5s, placement: { nodes: [n1] } }
  - workload:
      custom:
        keyspace: closed-predicate
        keys: 1
        # At most 60 rows may change.
        ops-per-key: 15
        # analyses.py has the other levels, such as closed-read-committed.
        check-command: [python3, -B, check.py, closed-serializable]
        operations:
          - name: transact
            value:
              $one-of:
                - - &step
                    $one-of:
                      - [change, $unique]
                      - [row, { $between: [1, 15] }]
                      - $one-of: [[equal, &bit { $between: [0, 1] }], [parity, *bit], [all, true]]
                - [*step, *step]
                - [*step, *step, *step]
                - [*step, *step, *step, *step]
    clients: 4
    rate: 15
    arrivals: poisson
    timeout: 5s
    placement: { nodes: [n1] }
  - workload:
      custom:
        keyspace: mav
        keys: 1
        check-command: [python3, -B, check.py, atomic-view]
        operations:
          - { name: increment, value: { $one-of: [[0, 1], [1, 0]] } }
          - { name: view }
    clients: 4
    rate: 15
    arrivals: poisson
    timeout: 5s
    placement: { nodes: [n1] }
  - workload:
      custom:
        keyspace: nonrepeatable-read
        keys: 1
        check-command: [python3, -B, check.py, repeatable-read]
        operations:
          - { name: assign, value: $unique }
          - { name: erase }
          - { name: reread, weight: 2 }
    clients: 4
    rate: 15
    arrivals: poisson
    timeout: 5s
    placement: { nodes: [n1] }
phases: { warm-up: 10s, faults: 1m, recovery: 15s, quiesce: 2m }
timeouts: { startup: 3m, setup: 3m, command: 20s }
faults:
  - clock: { skews: [{ offset: { by: -30s } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }], at: 0s, lasting: 3s }
  - pause: { at: 4s, lasting: 2s }
  - partition: { shapes: [isolate], at: 8s, lasting: 7s }
  - kill: { at: 22s, lasting: 2s }
  - power-loss: { at: 45s, lasting: 2s }
