# jepsen-io/mysql, on a MySQL primary with binlog replicas. Clients use every node, and replicas refuse their writes.
suite: jepsen-mysql-replicas
cluster:
  nodes: 3
  target:
    like: mysql
    files:
      more.cnf: |
        server_id = {{number}}
        log_bin = binlog
        sync_binlog = 1
        relay_log = relay
        relay_log_recovery = ON
        gtid_mode = ON
        enforce_gtid_consistency = ON
        read_only = {{ 1 if role == "replica" else 0 }}
      init.sql: |
        SET sql_log_bin = 0;
        CREATE DATABASE IF NOT EXISTS schism;
        CREATE USER IF NOT EXISTS schism;
        GRANT ALL ON schism.* TO schism;
        GRANT REPLICATION SLAVE, REPLICATION_SLAVE_ADMIN ON *.* TO schism;
      start.sh: |
        set -eu
        cd {{home|quote}}
        cat base.cnf more.cnf > my.cnf
        server=$(readlink -f "$(command -v {{program|quote}})")
        if [ ! -e data/mysql ]; then "$server" --defaults-file="$PWD/base.cnf" --initialize-insecure; fi
        exec "$server" --defaults-file="$PWD/my.cnf" --init-file="$PWD/init.sql"
      replicate.sh: |
        set -eu
        sql() { mysql --no-defaults -h "$host" -u schism -e "$1"; }
        for host in{% for m in roles.replica %} {{m.ip}}{% endfor %}; do
          sql "CHANGE REPLICATION SOURCE TO SOURCE_HOST='{{roles.primary[0].ip}}', SOURCE_USER='schism',
            SOURCE_AUTO_POSITION=1, SOURCE_CONNECT_RETRY=1, SOURCE_RETRY_COUNT=86400; START REPLICA"
          # The primary creates this table last, so the initial rows have arrived.
          until sql 'SELECT 1 FROM schism.item'; do sleep 1; done
        done
    roles:
      - name: primary
        nodes: [n1]
        setup: [sh, -c, &run 'PYTHONPATH="$0:$PYTHONPATH" exec python3 -B sql_client.py "$@"', "{{clients}}", "{{ip}}", "{{port}}"]
      - { name: replica, nodes: [n2, n3] }
    setup: [sh, "{{home}}/replicate.sh"]
    client: { command: [sh, -c, *run, "{{clients}}", serializable] }
workloads:
  - { workload: { append: { isolation: serializable } }, clients: 6, rate: 450, arrivals: poisson, timeout: 5s, placement: per-node }
  - { workload: { predicate: { isolation: serializable } }, clients: 6, rate: 450, arrivals: poisson, timeout: 5s, placement: per-node }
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
    clients: 6
    rate: 30
    arrivals: poisson
    timeout: 5s
    placement: per-node
  - workload:
      custom:
        keyspace: mav
        keys: 1
        check-command: [python3, -B, check.py, atomic-view]
        operations:
          - { name: increment, value: { $one-of: [[0, 1], [1, 0]] } }
          - { name: view }
    clients: 6
    rate: 30
    arrivals: poisson
    timeout: 5s
    placement: per-node
  - workload:
      custom:
        keyspace: nonrepeatable-read
        keys: 1
        check-command: [python3, -B, check.py, repeatable-read]
        operations:
          - { name: assign, value: $unique }
          - { name: erase }
          - { name: reread, weight: 2 }
    clients: 6
    rate: 30
    arrivals: poisson
    timeout: 5s
    placement: per-node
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
