# MongoDB 4.2 or later on eight nodes: a config server, two shards and a router. conda-forge: mongodb. PyPI: pymongo.
program: mongod
version: ["{{program}}", --version]
port: 27017
files:
  # A suite can replace this file and the next.
  mongod.conf: |
    replication: { oplogSizeMB: 256 }
    storage: { wiredTiger: { engineConfig: { cacheSizeGB: 0.25, configString: "log=(file_max=10MB)" } } }
    # By default an abandoned transaction blocks its documents for a minute.
    setParameter: { transactionLifetimeLimitSeconds: 10 }
  replica-set.json: |
    { "settings": { "electionTimeoutMillis": 3000, "heartbeatIntervalMillis": 500 } }
  start.sh: |
    set -eu
    home={{home|quote}}
    # Only at its first start is a member ready without a replica set.
    if [ -e "$home/started" ]; then touch "$home/restarted"; else touch "$home/started"; fi
    server=$(readlink -f "$(command -v {{program|quote}})")
    set -- --bind_ip={{ip}} --port={{port}} --nounixsocket
    {% if role == "router" %}
    exec "${server%/*}/mongos" "$@" \
      --configdb=config/{% for m in roles.config %}{{m.ip}}:{{m.port}}{% if not loop.last %},{% endif %}{% endfor %}
    {% else %}
    exec "$server" "$@" --config="$home/mongod.conf" --dbpath={{data|quote}} \
      --replSet={{role}} {{"--configsvr" if role == "config" else "--shardsvr"}}
    {% endif %}
start: [sh, "{{home}}/start.sh"]
ready: { command: [python3, -S, "{{clients}}/mongodb_admin.py", ready, "{{home}}", "{{ip}}:{{port}}"] }
leader: { command: [python3, -S, "{{clients}}/mongodb_admin.py", leader, "{{home}}", "{{ip}}:{{port}}"] }
# From 5.0 on, a server first lets its clients finish for up to 15 s.
stop-signal: SIGTERM
stop-timeout: 2m
client: { command: [python3, "{{clients}}/mongodb_client.py"] }
connection:
  MONGODB_URI: "mongodb://{{addresses}}/"
operations:
  register: [read, write, cas, delete, read-replica]
  set: [read, add, read-replica]
  counter: [read, add]
  transactions: [txn, read, transfer]
membership:
  list: [python3, -S, "{{clients}}/mongodb_admin.py", members, "{{home}}", "{{ip}}:{{port}}"]
  add: [python3, "{{clients}}/mongodb_admin.py", add, "{{home}}", "{{ip}}:{{port}}", "{{subject.ip}}:{{port}}"]
  remove: [python3, "{{clients}}/mongodb_admin.py", remove, "{{home}}", "{{ip}}:{{port}}", "{{subject.ip}}:{{port}}"]
  min-members: 3
setup:
  - python3
  - "{{clients}}/mongodb_admin.py"
  - set-up-shards
  - "{{home}}"
  - "{{roles.router[0].ip}}:{{roles.router[0].port}}"
  - >-
    {% for name in roles if name not in ["config", "router"] %}
    {{name}}/{% for m in roles[name] %}{{m.ip}}:{{m.port}},{% endfor %}
    {% endfor %}
# Every role other than `config` and `router` is a shard.
roles:
  - name: config
    nodes: [n1]
    clients: false
    setup:
      - python3
      - "{{clients}}/mongodb_admin.py"
      - set-up-replicas
      - "{{home}}"
      - "{{ip}}:{{port}}"
      - "config/{% for m in roles.config %}{{m.ip}}:{{m.port}},{% endfor %}"
  - { name: shard1, nodes: [n2, n3, n4], clients: false }
  - { name: shard2, nodes: [n5, n6, n7], clients: false }
  - { name: router, nodes: [n8] }
