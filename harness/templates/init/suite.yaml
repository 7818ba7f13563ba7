# Run from this directory: schism run suite.yaml
# The last line of `schism --help` says where the manual is.
suite: my-server
about: Reads and writes of registers are linearizable.
must-recover: true # a cluster that does not serve again after the faults is invalid, not just unknown
# must-elect-within: 10s # with a `leader` check, so is a connected majority with no leader, or two, for this long

cluster:
  nodes: 3
  target:
    # Starts one node in the foreground, as an ordinary user. Each node has its own IP address.
    # Variables: ip, port, node (n1), number (1), data and home (its directories), members (each with node and ip).
    start: [python3, server.py, "{{ip}}:{{port}}", "{{members[0].ip}}:{{port}}", "{{data}}"]
    port: 7000
    client: { command: [CLIENT] }
    # ready: { http: "http://{{ip}}:{{port}}/health" }   # default: the port accepts connections
    # leader: { command: [./is-leader, "{{ip}}"] }       # exits with 0 on the leader; set it if your server elects one
    # setup: [./create-tables, "{{ip}}"]                 # runs once, when all nodes are ready
    # files:                                             # written to {{home}} before the first start
    #   server.conf: |
    #     peers = {% for m in members %}{{m.ip}}:7001 {% endfor %}

# With `per-node`, both sides of a partition get requests. `rate` is in operations per second.
workloads:
  - { workload: { register: { keys: 2, ops-per-key: 50, delete-ratio: 0.1 } }, clients: 12, placement: per-node, rate: 50, timeout: 3s }
  # Compare-and-sets race for one key, at first as fast as they can.
  - { workload: { cas-register: { keys: 1, cas-ratio: 0.9, read-ratio: 0.2 } }, clients: 9, placement: per-node, rate: { 3s: 2000, 4s: 30 }, arrivals: closed-loop, timeout: 3s }
  # Each key is written once, so no overwrite hides a lost write.
  - { workload: { register: { keyspace: once, write-once: true } }, clients: 6, placement: per-node, rate: 10, timeout: 3s }

# `quiesce` is the longest time that replicas may take to converge at the end.
phases: { warm-up: 4s, faults: 106s, recovery: 2s, quiesce: 30s }

# `schism faults` lists all faults. Partitions and pauses should outlast your server's election timeout.
faults:
  - power-loss: { at-once: all, every: 14s, lasting: 200ms }
  - pause: { every: 7s, lasting: 2s }
  - kill: { every: 7s, lasting: 500ms }
  - partition: { shapes: [isolate, one-way], every: 4s, lasting: 4s }
  - impair: { like: slow, at: 0s, lasting: 20s }
  # With a `leader` check, these take over. Their faults last until another leader is elected.
  - scenario: { name: power-loss-before-failover, at: 35s, lasting: 15s, repeat: true, exclusive: true, if-leader: true }
  - scenario: { name: returning-leader, at: 50s, lasting: 13s, repeat: true, exclusive: true, if-leader: true }
  - scenario: { name: deposed-leader, at: 63s, lasting: 8s, repeat: true, exclusive: true, if-leader: true }
  - scenario: { name: isolated-leader, at: 71s, lasting: 12s, repeat: true, exclusive: true, if-leader: true }
  - scenario: { name: failover-in-flight, at: 83s, lasting: 8s, repeat: true, exclusive: true, if-leader: true }
  - scenario: { name: lagging-follower, at: 91s, lasting: 4s, repeat: true, exclusive: true, if-leader: true }
  - scenario:
      name: clean-restarts
      at: 95s
      lasting: 6s
      overtime: 2m
      exclusive: true
      steps:
        - start: { restart: { lasting: 4s } }
        - sleep: 4s
        - stop: restart
        - await: recovery
  # The servers must accept updates again without a restart, unless their target has `restart-after-full-disk: true`.
  - scenario:
      name: full-disks
      at: 101s
      lasting: 5s
      overtime: 2m
      exclusive: true
      steps:
        - start: { disk: { nodes: all, at-once: all, error: full, optional: true } }
        - sleep: 2s
        - stop: disk
        - await: recovery
