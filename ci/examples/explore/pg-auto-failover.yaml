# pg_auto_failover with a monitor and three servers, so one synchronous standby, keeps every acknowledged commit.
# Debian: pg-auto-failover-cli and postgresql-15-auto-failover, with /usr/lib/postgresql/15/bin on PATH.
suite: pg-auto-failover-durability
cluster:
  nodes: 4
  target:
    program: pg_autoctl
    port: 5432
    # It exits with 12 if it cannot reach the monitor at startup. Its systemd unit would restart it.
    restart: on-failure
    may-exit: [12]
    environment:
      PGDATA: "{{data}}/postgres"
      XDG_CONFIG_HOME: "{{data}}/config"
      XDG_DATA_HOME: "{{data}}/state"
      XDG_RUNTIME_DIR: /tmp/pg-auto-failover
      PGHOST: /tmp/pg-auto-failover
      PG_REGRESS_SOCK_DIR: /tmp/pg-auto-failover
    files:
      start.sh: |
        set -eu
        # Process ids repeat in a node's new PID namespace, so an old lock file can name a live process.
        rm -rf "$XDG_RUNTIME_DIR" "$PGDATA/postmaster.pid"
        mkdir "$XDG_RUNTIME_DIR"
        if [ ! -e "$XDG_CONFIG_HOME" ]; then
          {{program|quote}} create "$@" --pgctl "$(command -v pg_ctl)" --pgport {{port}} --hostname {{ip}} --auth trust --no-ssl
          echo 'host all,replication all 0.0.0.0/0 trust' >>"$PGDATA/pg_hba.conf"
          cat {{home|quote}}/more.conf >>"$PGDATA/postgresql.conf"
        fi
        exec {{program|quote}} run
      query.sh: |
        # Runs the query $2 in the database $1, and succeeds if it returns true.
        [ "$(psql -XAtc "$2" "host={{ip}} user=schism connect_timeout=2 dbname=$1")" = t ]
      more.conf: |
        shared_buffers = 16MB
        logging_collector = off
        log_connections = off
        log_disconnections = off
        # A failover begins after these milliseconds, instead of 20 s.
        pgautofailover.node_considered_unhealthy_timeout = 5000
        pgautofailover.health_check_period = 2000
        pgautofailover.health_check_timeout = 1000
        pgautofailover.health_check_retry_delay = 500
        pgautofailover.primary_demote_timeout = 5000
      table.sh: |
        set -eu
        psql -XAt "host={{roles.monitor[0].ip}} user=schism dbname=pg_auto_failover" \
          -c "SELECT count(*) FROM pgautofailover.node WHERE reportedstate IN ('primary', 'secondary')" | grep -qx 3
        psql "host={{roles.data|map(attribute='ip')|join(',')}} user=schism dbname=postgres target_session_attrs=read-write" \
          -c 'CREATE TABLE IF NOT EXISTS element (key text, value bigint, PRIMARY KEY (key, value))'
    ready: { command: [sh, "{{home}}/query.sh", postgres, "SELECT current_setting('shared_buffers') = '16MB'"] }
    client: postgres
    roles:
      - name: monitor
        nodes: [n4]
        clients: false
        start: [sh, "{{home}}/start.sh", monitor]
        leader: { command: ["false"] }
      - name: data
        nodes: [n1, n2, n3]
        start: [sh, "{{home}}/start.sh", postgres, "--name={{node}}", "--monitor=postgres://autoctl_node@{{roles.monitor[0].ip}}:{{port}}/pg_auto_failover"]
        leader: { command: [sh, "{{home}}/query.sh", postgres, SELECT NOT pg_is_in_recovery()] }
      # It fails until all three servers replicate.
      - { name: table, job: true, restart: on-failure, start: [sh, "{{home}}/table.sh"] }
workloads:
  # Standbys refuse their share, but an old and a new primary both get requests.
  - { workload: { set: { checkers: [lost-writes, convergence] } }, clients: 6, placement: per-node, rate: 30, timeout: 3s }
phases: { warm-up: 2s, faults: 45s, recovery: 10s, quiesce: 2m }
timeouts: { startup: 3m }
faults:
  - partition: { shapes: [isolate, one-way, bridge], every: 3s, lasting: 25s }
  - pause: { every: 3s, lasting: 25s }
  - kill: { every: 20s, lasting: 5s }
