# jepsen-io/redis on Redis Cluster, with the faults pause, kill, partition and clock.
# Replication is asynchronous, so a failover can lose acknowledged writes.
suite: jepsen-redis
cluster:
  nodes: 6
  target:
    like: redis-cluster
    client: { command: [sh, -c, 'PYTHONPATH="$0:$PYTHONPATH" exec python3 -B redis_client.py', "{{clients}}"] }
    # The primary that holds the lists. A replica refuses a command on their slot with MOVED.
    leader: { command: [sh, -c, "redis-cli -h {{ip}} -p {{port}} exists '{append}' | grep -x 0"] }
workloads:
  - { workload: { append: { keys: 12, writes-per-key: 128 } }, clients: 6, rate: 10, arrivals: poisson, placement: per-node, timeout: 5s }
phases: { warm-up: 5s, faults: 90s, recovery: 15s, quiesce: 2m }
timeouts: { startup: 3m, setup: 3m, command: 20s }
faults:
  - partition: { shapes: [halves, majority-ring], every: 6s, lasting: 3s }
  - partition: { shapes: [isolate], nodes: leader, every: 15s, lasting: 3s }
  - clock:
      skews: [{ offset: { by: -30s } }, { offset: { by: 2m } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }]
      every: 3s
      lasting: 3s
  - scenario:
      at: 0s
      lasting: 30s
      repeat: true
      steps:
        - start: { pause: { nodes: leader } }
        - sleep: 3s
        - start: { kill: { at-once: majority } }
        - sleep: 3s
        - stop: pause
        - sleep: 3s
        - stop: kill
        - sleep: 3s
        - await: recovery
  - scenario:
      at: 31s
      lasting: 59s
      repeat: true
      steps:
        - start: { kill: { nodes: leader } }
        - sleep: 3s
        - start: { pause: { at-once: majority } }
        - sleep: 3s
        - stop: kill
        - sleep: 3s
        - stop: pause
        - sleep: 3s
        - await: recovery
        - start: { pause: { at-once: majority } }
        - sleep: 3s
        - start: { kill: { at-once: all } }
        - sleep: 3s
        - stop: pause
        - sleep: 3s
        - stop: kill
        - sleep: 3s
        - await: recovery
