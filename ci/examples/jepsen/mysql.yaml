# jepsen-io/mysql, on Galera. Clients use one node, because Galera is not serializable across nodes.
suite: jepsen-mysql
cluster:
  nodes: 3
  target:
    like: galera
    files: { more.cnf: "loose_innodb_snapshot_isolation = OFF" }
    setup: [sh, -c, &run 'PYTHONPATH="$0:$PYTHONPATH" exec python3 -B sql_client.py "$@"', "{{clients}}", "{{ip}}", "{{port}}"]
    client: { command: [sh, -c, *run, "{{clients}}", serializable] }
workloads:
  - { workload: { append: { isolation: serializable } }, clients: 4, rate: 450, arrivals: poisson, timeout: 5s, placement: { nodes: [n1] } }
  - { workload: { predicate: { isolation: serializable } }, clients: 4, rate: 450, arrivals: poisson, timeout: 5s, placement: { nodes: [n1] } }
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
    rate: 30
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
    rate: 30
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
    rate: 30
    arrivals: poisson
    timeout: 5s
    placement: { nodes: [n1] }
phases: { warm-up: 10s, faults: 2m, recovery: 30s, quiesce: 2m }
timeouts: { startup: 3m, setup: 3m, command: 20s }
faults:
  - partition: { shapes: [isolate, halves], every: 20s, lasting: 20s }
  - clock:
      skews: [{ offset: { by: -30s } }, { offset: { by: 2m } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }]
      every: 20s
      lasting: 20s
  - scenario:
      at: 0s
      lasting: 120s
      steps:
        - start: { kill: {} }
        - sleep: 8s
        - start: { pause: { at-once: majority } }
        - sleep: 8s
        - stop: kill
        - sleep: 8s
        - stop: pause
        - sleep: 8s
        - start: { pause: {} }
        - sleep: 8s
        - start: { kill: { at-once: all } }
        - sleep: 8s
        - stop: pause
        - sleep: 8s
        - stop: kill
        - sleep: 8s
        - start: { kill: { at-once: majority } }
        - sleep: 8s
        - start: { pause: { at-once: all } }
        - sleep: 8s
        - stop: kill
        - sleep: 8s
        - stop: pause
        - sleep: 8s
