# Redis with a Sentinel beside each server, which elect a new primary. Debian: redis-server.
program: redis-server
version: ["{{program}}", --version]
port: 6379
other-ports: [26379]
files:
  redis.conf: |
    bind {{ip}}
    port {{port}}
    protected-mode no
    dir "{{data}}"
    save ""
    appendonly yes
    appendfsync always
    # By default the first synchronisation waits for five seconds.
    repl-diskless-sync-delay 0
    replica-announce-ip {{ip}}
    {% if number > 1 %}replicaof {{members[0].ip}} {{port}}{% endif %}
  sentinel.conf: |
    bind {{ip}}
    port 26379
    protected-mode no
    dir "{{home}}"
    sentinel myid 00000000000000000000000000000000000000{{number + 10}}
    sentinel announce-ip {{ip}}
    sentinel monitor main {{members[0].ip}} {{port}} {{members|length // 2 + 1}}
    sentinel down-after-milliseconds main 1000
    # After a split vote, the next election begins twice this time later.
    sentinel failover-timeout main 2000
    # They would find the others by themselves, but only after some seconds.
    {% for m in members %}{% if not loop.first %}sentinel known-replica main {{m.ip}} {{port}}
    {% endif %}{% if m.node != node %}sentinel known-sentinel main {{m.ip}} 26379 00000000000000000000000000000000000000{{loop.index + 10}}
    {% endif %}{% endfor %}
# Both write what they learn of each other into their files, and start with that again. The server ends with its
# Sentinel, whose crash would otherwise go unnoticed.
start:
  - sh
  - -c
  - |
    ({{program|quote}} {{home|quote}}/sentinel.conf --sentinel; echo "the Sentinel has exited with code $?"; kill -9 $$) &
    exec {{program|quote}} {{home|quote}}/redis.conf
stop-signal: SIGTERM
stop-timeout: 1m
client: redis
connection:
  REDIS_URL: "redis://{{ip}}:{{port}}"
  REDIS_SENTINELS: "{% for m in members %}{{m.ip}}:26379{% if not loop.last %},{% endif %}{% endfor %}"
  REDIS_SENTINEL_SERVICE: main
marks:
  full-resync: { log: Full resync from }
  partial-resync: { log: Successful partial resynchronization }
  primary-lost: { log: Connection with (master|primary) lost }
  promoted: { log: (MASTER|PRIMARY) MODE enabled }
