# jepsen-io/mysql, on a primary with binlog replicas. Clients use every node, and replicas refuse their writes.
suite: jepsen-mysql-replicas
cluster:
  nodes: 3
  target:
    like: mysql
    program: mariadbd
    files:
      more.cnf: |
        server_id = {{number}}
        log_bin = binlog
        sync_binlog = 1
        relay_log = relay
        read_only = {{ 1 if role == "replica" else 0 }}
      replication.sql: |
        GRANT REPLICATION SLAVE ON *.* TO schism;
        {% if role == "replica" %}
        CHANGE MASTER TO MASTER_HOST='{{roles.primary[0].ip}}', MASTER_USER='schism', MASTER_CONNECT_RETRY=1, MASTER_USE_GTID=slave_pos;
        START SLAVE;
        {% endif %}
      start.sh: |
        set -eu
        server=$(readlink -f "$(command -v {{program|quote}})")
        base=${server%/*/*}
        cd {{home|quote}}
        cat base.cnf more.cnf > my.cnf
        if [ ! -e data/mysql ]; then
          "$base/bin/mariadb-install-db" --defaults-file=./base.cnf --basedir="$base" --datadir=./data --skip-test-db
          find data/ -exec sync {} +
        fi
        echo 'SET sql_log_bin = 0;' | cat - init.sql replication.sql > all.sql
        exec "$server" --defaults-file="$PWD/my.cnf" --basedir="$base" --skip-slave-start --init-file="$PWD/all.sql"
    roles:
      - name: primary
        nodes: [n1]
        setup: [sh, -c, &run 'PYTHONPATH="$0:$PYTHONPATH" exec python3 -B sql_client.py "$@"', "{{clients}}", "{{ip}}", "{{port}}"]
      - name: replica
        nodes: [n2, n3]
        # The setup creates this table last, so the initial rows have arrived.
        ready: { command: [mariadb, --no-defaults, -h, "{{ip}}", -u, schism, -e, SELECT 1 FROM schism.item LIMIT 1] }
    setup: ["true"]
    client: { command: [sh, -c, *run, "{{clients}}", serializable] }
workloads:
  - { workload: { append: { isolation: serializable } }, clients: 6, rate: 20, timeout: 5s, placement: per-node }
  - { workload: { predicate: { isolation: serializable } }, clients: 6, rate: 20, timeout: 5s, placement: per-node }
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
    rate: 15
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
    rate: 15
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
    rate: 15
    arrivals: poisson
    timeout: 5s
    placement: per-node
phases: { warm-up: 10s, faults: 1m, recovery: 15s, quiesce: 2m }
timeouts: { startup: 3m, setup: 3m, command: 20s }
faults:
  - clock: { skews: [{ offset: { by: -30s } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }], at: 0s, lasting: 3s }
  - pause: { at: 4s, lasting: 2s }
  - partition: { shapes: [isolate], at: 8s, lasting: 7s }
  - kill: { at: 22s, lasting: 2s }
  - power-loss: { at: 45s, lasting: 2s }
