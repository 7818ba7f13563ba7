# Transactions that write are linearizable on any server of an OVSDB cluster. Debian: openvswitch-common.
# Run it from the repository's root.
suite: ovsdb-transactions
cluster:
  nodes: 3
  target:
    program: ovsdb-server
    port: 6640
    other-ports: [6644]
    files:
      schema.json: |
        { "name": "test", "version": "1.0.0", "tables": { "entry": {
          "columns": { "key": { "type": "string" }, "value": { "type": "integer" } } } } }
      start.sh: |
        set -eu
        cd {{home|quote}}
        if [ ! -e data/test.db ]; then
        {%- if number == 1 %}
          ovsdb-tool create-cluster data/test.db schema.json tcp:{{ip}}:6644
        {%- else %}
          ovsdb-tool join-cluster data/test.db test tcp:{{ip}}:6644 tcp:{{members[0].ip}}:6644
        {%- endif %}
        fi
        exec {{program|quote}} data/test.db --remote=ptcp:{{port}}:{{ip}} --unixctl="$PWD/control" -vsyslog:off
      status.sh: |
        # Succeeds if the column $1 of the database's status is true.
        ovsdb-client --timeout=1 --no-leader-only -vsyslog:off dump tcp:{{ip}}:{{port}} _Server Database name "$1" |
          grep test | grep -q true
    start: [sh, "{{home}}/start.sh"]
    ready: { command: [sh, "{{home}}/status.sh", connected] }
    leader: { command: [sh, "{{home}}/status.sh", leader] }
    actions:
      compact: [ovs-appctl, --timeout=5, "--target={{home}}/control", ovsdb-server/compact]
    client: { command: [env, "PYTHONPATH={{clients}}", python3, ci/examples/explore/ovsdb_client.py, --reads=quorum] }
workloads:
  - { workload: { register: { keys: 2 } }, clients: 6, placement: per-node, rate: 30, timeout: 3s }
phases: { warm-up: 1s, faults: 20s, recovery: 4s, quiesce: 1m }
timeouts: { startup: 2m }
faults:
  - partition: { shapes: [isolate, one-way, bridge], every: 4s, lasting: 4s }
  - pause: { every: 6s, lasting: 3s }
  - kill: { every: 7s, lasting: 1s }
  - power-loss: { every: 7s, lasting: 1s }
