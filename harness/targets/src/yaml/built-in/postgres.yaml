# PostgreSQL 12 or later: a primary with streaming replicas. Debian: postgresql.
program: postgres
version: ["{{program}}", --version]
port: 5432
files:
  # The address of the primary. After a failover it is that of another node.
  leader: "{{members[0].ip}}"
  # A suite's own settings, which override the others.
  more.conf: ""
  postgresql.conf: |
    listen_addresses = '{{ip}}'
    port = {{port}}
    unix_socket_directories = ''
    hba_file = '{{home|replace("'", "''")}}/pg_hba.conf'
    max_connections = 200
    shared_buffers = 32MB
    wal_level = replica
    hot_standby = on
    # Each new copy lets the primary drop segments, which a replica that was away may need.
    wal_keep_size = 1GB
    # By default a replica that has lost its primary looks for it every five seconds.
    wal_retrieve_retry_interval = 200ms
    include 'more.conf'
  pg_hba.conf: |
    host all,replication all 0.0.0.0/0 trust
  start.sh: |
    set -eu
    bin=$(dirname "$(readlink -f "$(command -v {{program|quote}})")")
    data={{data|quote}}
    case $("$bin/postgres" --version) in
      *"(PostgreSQL) "9.* | *"(PostgreSQL) "1[01].*) echo "this target needs PostgreSQL 12 or later" >&2; exit 1 ;;
      *"(PostgreSQL) "12.*) sed -i 's/^wal_keep_size = 1GB/wal_keep_segments = 64/' {{home|quote}}/postgresql.conf ;;
    esac
    # A primary that has lost its data must not start empty: it waits until another has taken its place.
    while [ -e {{home|quote}}/wiped ] && [ ! -e "$data/ready" ] && [ "$(cat {{home|quote}}/leader)" = '{{ip}}' ]; do
      sleep 0.2
    done
    leader=$(cat {{home|quote}}/leader)
    # By default, a copy from a primary that has lost power waits two hours. A partition may last two minutes.
    keepalives="keepalives_idle=1 keepalives_interval=1 keepalives_count=120"
    chmod 700 "$data"
    if [ "$leader" = '{{ip}}' ]; then
      if [ ! -e "$data/ready" ]; then
        rm -rf "$data"/*
        "$bin/initdb" --pgdata="$data" --username=schism --auth=trust --locale=C --encoding=UTF8 --no-sync
        "$bin/postgres" --single -D "$data" postgres <<'END'
    CREATE TABLE register (key text PRIMARY KEY, value bigint);
    CREATE TABLE element (key text, value bigint, PRIMARY KEY (key, value));
    CREATE TABLE txn_register (db text, key bigint, value bigint, PRIMARY KEY (db, key));
    CREATE TABLE txn_list (db text, key bigint, value bigint[], PRIMARY KEY (db, key));
    CREATE TABLE txn_row (db text, key bigint, value bigint, PRIMARY KEY (key, db));
    CREATE INDEX ON txn_row (value, db);
    END
        "$bin/initdb" --pgdata="$data" --sync-only
        touch "$data/ready"
        sync "$data/ready"
      fi
    elif [ "$(cat "$data/follows" 2>/dev/null)" != "$leader" ]; then
      # What it has written since it lost the others is not in their history.
      until rm -rf "$data"/* && "$bin/pg_basebackup" --pgdata="$data" --host="$leader" --port={{port}} \
        --dbname="$keepalives" --username=schism --checkpoint=fast --write-recovery-conf; do sleep 0.2; done
      echo "$leader" > "$data/follows"
      sync "$data/follows"
    fi
    # A crash during a start can leave this file empty or full of zeros, and PostgreSQL then refuses to start.
    grep -qs '[0-9]' "$data/postmaster.pid" || rm -f "$data/postmaster.pid"
    exec "$bin/postgres" -D "$data" -c config_file={{home|quote}}/postgresql.conf \
      -c primary_conninfo="host=$leader port={{port}} user=schism application_name={{node}} $keepalives"
  promote.sh: |
    # If it follows the same node again, its own history must be dropped.
    rm -f {{data|quote}}/follows
    bin=$(dirname "$(readlink -f "$(command -v {{program|quote}})")")
    exec "$bin/psql" "host={{ip}} port={{port}} user=schism dbname=postgres" --command="SELECT pg_promote(false)"
start: [sh, "{{home}}/start.sh"]
promote: ["{{exec}}", sh, "{{home}}/promote.sh"]
# A fast shutdown. After SIGTERM the server would wait for its clients to disconnect.
stop-signal: SIGINT
stop-timeout: 2m
client: postgres
connection:
  DATABASE_URL: "postgresql://schism@{{addresses}}/postgres{% if members|length > 1 %}?target_session_attrs=read-write{% endif %}"
  # For drivers that take only one host.
  DATABASE_PRIMARY_URL: "postgresql://schism@{{ip}}:{{port}}/postgres"
marks:
  crash-recovery: { log: database system was (interrupted|not properly shut down) }
  promoted: { log: selected new timeline }
  wait-cancelled: { log: canceling (the )?wait for synchronous replication }
