# One Redis or Valkey server with `appendfsync always` must keep every acknowledged write.
suite: redis-durability
cluster:
  nodes: 1
  target:
    like: redis
    # A power loss can leave zeros at the end of the log, on which Redis asks for this repair.
    start:
      - sh
      - -c
      - |
        server=$(command -v {{program|quote}})
        echo y | "${server%server}check-aof" --fix {{data|quote}}/appendonlydir/appendonly.aof.manifest
        exec "$server" {{home|quote}}/redis.conf
    actions:
      rewrite: [sh, -c, "redis-cli -e -h {{ip}} BGREWRITEAOF && sleep 0.3"]
      save: [redis-cli, -e, -h, "{{ip}}", SAVE]
workloads:
  - { workload: { set: {} }, clients: 3, rate: 20 }
  - { workload: { append: {} }, clients: 3, rate: 20 }
phases: { warm-up: 1s, faults: 15s, recovery: 2s, quiesce: 1m }
faults:
  - kill: { every: 3s, lasting: 300ms }
  - power-loss: { every: 3s, lasting: 300ms }
