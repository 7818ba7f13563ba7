# jepsen-io/mongodb with --sharded. This file was never run; the suite mongodb-sharded runs its target under kills.
suite: jepsen-mongodb-shards
cluster:
  nodes: 11
  target:
    like: mongodb-sharded
    fail-on-log: ["[Ff]atal"]
    client: { command: [sh, -c, 'PYTHONPATH="$0:$PYTHONPATH" exec python3 -B mongodb_handoff_client.py', "{{clients}}"] }
    roles:
      - name: config
        nodes: [n1, n2, n3]
        clients: false
        setup: [python3, "{{clients}}/mongodb_admin.py", set-up-replicas, "{{home}}", "{{ip}}:{{port}}", "config/{% for m in roles.config %}{{m.ip}}:{{m.port}},{% endfor %}"]
      - { name: shard1, nodes: [n4, n5, n6], clients: false }
      - { name: shard2, nodes: [n7, n8, n9], clients: false }
      - { name: router, nodes: [n10, n11] }
workloads:
  - { workload: { append: { checkers: [strong-snapshot-isolation] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { append: { keyspace: handoff, checkers: [strong-snapshot-isolation] } }, clients: 5, rate: 20, timeout: 5s }
phases: { warm-up: 10s, faults: 5m, recovery: 15s, quiesce: 2m }
timeouts: { startup: 3m, setup: 3m, command: 20s }
faults:
  - partition: { shapes: [isolate], nodes: [role:config], every: 30s, lasting: 5s }
  - partition: { shapes: [isolate], nodes: [role:shard1], every: 30s, lasting: 5s }
  - partition: { shapes: [isolate], nodes: [role:shard2], every: 30s, lasting: 5s }
  - kill: { nodes: &mongod [role:config, role:shard1, role:shard2], every: 30s, lasting: 5s }
  - pause: { nodes: *mongod, every: 30s, lasting: 5s }
  - power-loss: { nodes: *mongod, every: 30s, lasting: 5s }
  - clock: { skews: [{ offset: { by: -30s } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }], every: 30s, lasting: 5s }
