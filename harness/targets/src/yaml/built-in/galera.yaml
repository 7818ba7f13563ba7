# MariaDB with Galera: every node takes writes. Debian: mariadb-server, python3-pymysql.
program: mariadbd
version: ["{{program}}", --version]
port: 3306
other-ports: [4444, 4567, 4568]
files:
  # A suite's own settings, one a line, which override the others.
  more.cnf: ""
  base.cnf: |
    [mysqld]
    datadir = "{{data}}"
    tmpdir = "{{home}}"
    bind_address = {{ip}}
    port = {{port}}
    # Relative to the data directory, because a socket's path has at most 107 bytes.
    socket = ../mysql.sock
    skip_name_resolve
    max_connections = 1000
    binlog_format = ROW
    innodb_autoinc_lock_mode = 2
    innodb_log_file_size = 16M
    # Without it, repeatable read loses updates even on one node. It is the default from 11.6.2.
    loose_innodb_snapshot_isolation = ON
    wsrep_node_name = {{node}}
    wsrep_node_address = {{ip}}
    wsrep_cluster_address = gcomm://{{members|map(attribute="ip")|join(",")}}
    # By default a node exits if it finds no primary component within 30 s.
    wsrep_provider_options = "gcache.size=16M; pc.wait_prim_timeout=PT24H"
  init.sql: |
    CREATE DATABASE IF NOT EXISTS schism;
    CREATE USER IF NOT EXISTS schism;
    GRANT ALL ON schism.* TO schism;
  start.sh: |
    set -eu
    server=$(readlink -f "$(command -v {{program|quote}})")
    base=${server%/*/*}
    PATH=$base/bin:$base/scripts:$PATH
    for provider in "${GALERA_PROVIDER-}" "$base"/lib*/galera*/libgalera_smm.so ""; do
      if [ -e "$provider" ]; then break; fi
    done
    : "${provider:?install galera-4, or set GALERA_PROVIDER to the path of libgalera_smm.so}"
    cd {{home|quote}}
    cat base.cnf more.cnf > my.cnf
    set -- "$server" --defaults-file="$PWD/my.cnf" --basedir="$base" --wsrep-on --wsrep-provider="$provider"
    data={{data|quote}}
    # The first node founds the cluster, and the others copy its data.
    if [ {{number}} = 1 ] && [ ! -e founded ]; then
      # This script splits paths at spaces, so they are relative.
      mariadb-install-db --defaults-file=./my.cnf --basedir="$base" --datadir=./data --skip-test-db
      find "$data" -exec sync {} +
      touch founded
      set -- "$@" --wsrep-new-cluster --init-file="$PWD/init.sql"
    elif [ -e "$data/mysql" ]; then
      # After a crash only InnoDB knows the last commit. MariaDB's service unit asks it in the same way.
      position=$("$@" --wsrep-recover 2>&1 | tee recovery.log | sed -n 's/.*Recovered position: *//p')
      cat recovery.log
      set -- "$@" ${position:+"--wsrep-start-position=$position"}
    fi
    set +e
    logged=$(wc -c < node.log)
    "$@"{% if members|length == 1 %} --wsrep-new-cluster{% endif %} &
    trap 'kill $!; wait $!; exit $?' TERM
    wait $!
    status=$?
    trap - TERM
    # A node that loses its donor aborts by design, for its service manager to restart it. Other exits are crashes.
    lost_donor='(receive state.|cannot be completed,) need to abort|Receiving IST failed|State transfer request failed'
    tail -c "+$logged" node.log | grep -aqiE "$lost_donor" || exit $status
    sleep 5
    exec sh ./start.sh
start: [sh, "{{home}}/start.sh"]
ready: { command: [python3, "{{clients}}/mysql_client.py", --ready, "{{ip}}", "{{port}}"] }
setup: [python3, "{{clients}}/mysql_client.py", --setup, "{{ip}}", "{{port}}"]
stop-signal: SIGTERM
stop-timeout: 2m
client: { command: [python3, "{{clients}}/mysql_client.py"] }
connection:
  DATABASE_URL: "mysql://schism@{{ip}}:{{port}}/schism"
operations:
  register: [read, write, cas, delete, read-replica]
  set: [read, add, read-replica]
  counter: [read, add]
  transactions: [txn, read, transfer, select]
