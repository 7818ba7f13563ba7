# One server of MySQL 8 or later, or of MariaDB. Debian: mariadb-server, python3-pymysql.
program: mysqld
version: ["{{program}}", --version]
port: 3306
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
    performance_schema = OFF
    loose_mysqlx = OFF
    loose_innodb_redo_log_capacity = 16M
    [mariadb]
    innodb_log_file_size = 16M
    [mysqld]
  init.sql: |
    CREATE DATABASE IF NOT EXISTS schism;
    CREATE USER IF NOT EXISTS schism;
    GRANT ALL ON schism.* TO schism;
  start.sh: |
    set -eu
    {% if members|length > 1 %}
    echo "the target mysql has one node; use galera for a cluster" >&2; exit 1
    {% endif %}
    server=$(readlink -f "$(command -v {{program|quote}})")
    base=${server%/*/*}
    cd {{home|quote}}
    cat base.cnf more.cnf > my.cnf
    set -- "$server" --defaults-file="$PWD/my.cnf" --basedir="$base"
    data={{data|quote}}
    if [ ! -e "$data/ready" ]; then
      rm -rf "$data"/*
      case $("$server" --version) in
        # This script splits paths at spaces, so they are relative.
        *MariaDB*) PATH=$base/bin:$base/scripts:$PATH mariadb-install-db --defaults-file=./my.cnf --basedir="$base" --datadir=./data --skip-test-db ;;
        *) "$@" --initialize-insecure ;;
      esac
      touch "$data/ready"
      find "$data" -exec sync {} +
    fi
    exec "$@" --init-file="$PWD/init.sql"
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
