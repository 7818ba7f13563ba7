# CouchDB 3: one database with two shards, each on up to three nodes. Conda-forge: couchdb.
program: couchdb
version: [sh, -c, 'sed "s/.* /CouchDB /" "$(dirname "$(readlink -f "$(command -v "$0")")")/../releases/start_erl.data"', "{{program}}"]
port: 5984
other-ports: [9100]
replicas: 3
# Not strict: a read returns what the reachable replicas have, however few they are.
quorums: { per-request: true, failure-detection: 11s, rate: 72 }
environment:
  HOME: "{{home}}"
files:
  # A suite's own settings, which override the others.
  more.ini: ""
  base.ini: |
    [couchdb]
    database_dir = data
    view_index_dir = data
    uuid = {{'0' * 32}}
    [smoosh]
    state_dir = data
    [cluster]
    n = {{replicas}}
    reconnect_interval_sec = 2
    [chttpd]
    bind_address = {{ip}}
    port = {{port}}
    [chttpd_auth]
    secret = schism
    # Every request has the password.
    iterations = 10
    [admins]
    schism = schism
    [log]
    level = warning
  vm.args: |
    -name couchdb@{{ip}}
    -setcookie schism
    -noinput
    # With a fixed port, nodes need no epmd, which would outlive them.
    -start_epmd false -erl_epmd_port 9100
    -kernel prevent_overlapping_partitions false
    -kernel error_logger silent
    # Nodes share the CPUs, so schedulers are few and do not spin. A partition is detected in 8 s, not 60 s.
    +S 2 +sbwt none +sbwtdcpu none +sbwtdio none
    -kernel net_ticktime 8
  start.sh: |
    set -eu
    program=$(readlink -f "$(command -v {{program|quote}})")
    cd {{home|quote}}
    # CouchDB runs in the directory of its installation, so it needs absolute paths.
    sed "s|_dir = data$|_dir = $PWD/data|" base.ini >node.ini
    cat more.ini >>node.ini
    export COUCHDB_ARGS_FILE="$PWD/vm.args"
    exec "$program" -couch_ini "$(dirname "$program")/../etc/default.ini" "$PWD/node.ini"
start: [sh, "{{home}}/start.sh"]
ready: { http: "http://{{ip}}:{{port}}/_up" }
setup: [python3, "{{clients}}/couchdb_client.py", --setup, "{{port}}", "{{ members|map(attribute='ip')|join(',') }}"]
stop-signal: SIGTERM
stop-timeout: 1m
client: { command: [python3, "{{clients}}/couchdb_client.py"] }
connection:
  COUCHDB_URL: "http://schism:schism@{{ip}}:{{port}}"
operations:
  register: [read, write, delete, read-replica]
  siblings: [read, write, delete, read-replica]
