# Redis Cluster: primaries with a replica each, for an even number of nodes from 6 on. Debian: redis-server.
program: redis-server
version: ["{{program}}", --version]
port: 6379
other-ports: [16379]
files:
  redis.conf: |
    bind {{ip}}
    port {{port}}
    protected-mode no
    dir "{{data}}"
    save ""
    appendonly yes
    appendfsync always
    repl-diskless-sync-delay 0
    cluster-enabled yes
    cluster-config-file "{{home}}/nodes.conf"
    cluster-node-timeout 2000
    cluster-announce-ip {{ip}}
start: ["{{program}}", "{{home}}/redis.conf"]
setup:
  - "{{exec}}"
  - sh
  - -c
  - |
    # Prefers the client that is installed beside the server.
    bin=$(dirname "$(readlink -f "$(command -v {{program|quote}})")")
    for cli in "$bin/redis-cli" "$bin/valkey-cli" redis-cli valkey-cli; do
      command -v "$cli" > /dev/null || continue
      exec "$cli" --cluster create {% for m in members %}{{m.ip}}:{{port}} {% endfor %}--cluster-replicas 1 --cluster-yes
    done
    echo "neither redis-cli nor valkey-cli is in $bin or in PATH" >&2
    exit 1
stop-signal: SIGTERM
stop-timeout: 1m
client: redis-cluster
connection:
  REDIS_URL: "redis://{{ip}}:{{port}}"
marks:
  full-resync: { log: Full resync from }
  partial-resync: { log: Successful partial resynchronization }
  primary-lost: { log: Connection with (master|primary) lost }
  promoted: { log: Failover election won }
