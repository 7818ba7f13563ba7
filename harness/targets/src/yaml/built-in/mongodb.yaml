# MongoDB 4.2 or later: one replica set. conda-forge: mongodb. PyPI: pymongo.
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
    exec {{program|quote}} --bind_ip={{ip}} --port={{port}} --nounixsocket \
      --config="$home/mongod.conf" --dbpath={{data|quote}} --replSet=schism
start: [sh, "{{home}}/start.sh"]
ready: { command: [python3, -S, "{{clients}}/mongodb_admin.py", ready, "{{home}}", "{{ip}}:{{port}}"] }
leader: { command: [python3, -S, "{{clients}}/mongodb_admin.py", leader, "{{home}}", "{{ip}}:{{port}}"] }
# From 5.0 on, a server first lets its clients finish for up to 15 s.
stop-signal: SIGTERM
stop-timeout: 2m
client: { command: [python3, "{{clients}}/mongodb_client.py"] }
connection:
  MONGODB_URI: "mongodb://{{addresses}}/?replicaSet=schism"
operations:
  register: [read, write, cas, delete, read-replica]
  set: [read, add, read-replica]
  counter: [read, add]
  transactions: [txn, read, transfer]
setup:
  - python3
  - "{{clients}}/mongodb_admin.py"
  - set-up-replicas
  - "{{home}}"
  - "{{ip}}:{{port}}"
  - "schism/{% for m in members %}{{m.ip}}:{{port}},{% endfor %}"
