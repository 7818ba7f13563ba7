# Run from this directory: schism run suite.yaml
# The last line of `schism --help` says where the manual is.
suite: my-server
about: No acknowledged write or delete is lost, and the replicas converge.
must-recover: true # a cluster that does not serve again after the faults is invalid, not just unknown

variables:
  # An update must win over an earlier, acknowledged one:
  #   real-time       always, as with versions that are read from a quorum
  #   wall-clock      unless a clock was skewed; then the replicas need only agree
  #   logical-clock   if its node had seen the earlier one
  #   session         if its client had seen the earlier one
  conflicts: CONFLICTS

cluster:
  nodes: 5
  target:
    # Starts one node in the foreground, as an ordinary user. Each node has its own IP address.
    # Variables: ip, port, node (n1), number (1), data and home (its directories), members (each with node and ip).
    start: [sh, -c, "exec python3 server.py {{ip}} {{port}} {{data|quote}}{% for m in members %} {{m.ip}}{% endfor %}"]
    port: 7000
    replicas: 3 # how many nodes hold each key
    client: { command: [CLIENT] }
    # ready: { http: "http://{{ip}}:{{port}}/health" }   # default: the port accepts connections
    # setup: [./create-tables, "{{ip}}"]                 # runs once, when all nodes are ready
    # repair: [./repair, "{{ip}}"]                       # if replicas converge only on demand, or slowly
    # isolated-reads: read-replica                       # if `read_replica` is local only on a node that is alone

# Only the final value of a key is checked, so there are many keys. If R + W > N with strict quorums, add the
# checkers `stale-reads` and `resurrection`. `rate` is in operations per second.
workloads:
  # Updates race for these keys, which live for less than a second.
  - workload:
      register: { keyspace: hot, keys: 3, ops-per-key: 8, read-ratio: 0.25, delete-ratio: 0.3, conflicts: "{{conflicts}}", checkers: [lost-writes, convergence] }
    clients: 20
    placement: per-node # clients stay with their node, so both sides of a partition get requests
    rate: 40
    timeout: 2s
  # These are written before a fault, and deleted or written again during or after it.
  - workload:
      register: { keyspace: cold, keys: 200, ops-per-key: 5, read-ratio: 0.1, delete-ratio: 0.4, conflicts: "{{conflicts}}", checkers: [lost-writes, convergence] }
    clients: 20
    placement: per-node
    rate: 30
    timeout: 2s
  # Each key is written once, so its write must stay however conflicts are resolved.
  - workload:
      register: { keyspace: once, write-once: true, checkers: [lost-writes, convergence] }
    clients: 5
    placement: per-node
    rate: 8
    timeout: 2s

# `quiesce` is the longest time that replicas may take to converge at the end.
phases: { warm-up: 4s, faults: 120s, recovery: 2s, quiesce: 30s }
background-work: 10s # hints and repairs may still change data this long after the clients stop

# `schism faults` lists all faults. Clocks are behind before all partitions, and ahead after them.
faults:
  - power-loss: { at-once: all, at: 47s, lasting: 200ms }
  - partition: { shapes: [halves, isolate, one-way, bridge], every: 2s, lasting: 3s }
  - pause: { every: 3s, lasting: 2s }
  - kill: { every: 4s, lasting: 1s }
  - scenario:
      name: clocks-behind
      at: 0s
      lasting: 8s
      overtime: 2m
      exclusive: true
      steps:
        - start: { clock: { nodes: [first, second], at-once: all, skews: [{ offset: { by: -1h } }], optional: true } }
        - sleep: 2s
        - start: { kill: { nodes: first } }
        - stop: kill
        - await: recovery
        - sleep: 2s
  - scenario:
      name: crashes-of-all-nodes
      at: 16s
      lasting: 9s
      overtime: 2m
      exclusive: true
      repeat: true
      steps:
        - start: { power-loss: { nodes: all, at-once: all } }
        - stop: power-loss
        - await: recovery
        - sleep: 1s
  # Hints and versions must be on disk, because no other node knows them.
  - scenario:
      name: halves-restart-apart
      at: 32s
      lasting: 12s
      overtime: 2m
      exclusive: true
      steps:
        - start: { partition: { groups: [[first, second], [others]] } }
        - sleep: 4s
        - start: { power-loss: { nodes: all, at-once: all } }
        - stop: power-loss
        - await: recovery
        - sleep: 4s
  # To test the collection of tombstones, make your server's grace period and hint window shorter than this.
  - scenario:
      name: long-absence
      at: 50s
      lasting: 36s
      overtime: 2m
      exclusive: true
      steps:
        - start: { partition: { nodes: first } }
        - sleep: 15s
        - start: { kill: { nodes: second } }
        - sleep: 3s
        - stop: kill
        - await: recovery
        - sleep: 16s
  - scenario:
      name: clean-restarts
      at: 97s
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
      at: 103s
      lasting: 9s
      overtime: 1m
      exclusive: true
      steps:
        - start: { disk: { nodes: all, at-once: all, error: full, optional: true } }
        - sleep: 2s
        - stop: disk
        - await: recovery
        - await: { operations: { count: 50, names: [update] } }
        - start: { kill: { nodes: all, at-once: all } }
        - stop: kill
        - await: recovery
  - scenario:
      name: clocks-ahead
      at: 112s
      lasting: 8s
      overtime: 2m
      exclusive: true
      steps:
        - sleep: 3s
        - start: { clock: { nodes: [first, second], at-once: all, skews: [{ offset: { by: 5m } }], optional: true } }
        - sleep: 2s
        # A node starts with an earlier time than before, and no later restart hides what follows.
        - start: { kill: { nodes: first } }
        - stop: kill
        - await: recovery
        - sleep: 1s
        - stop: clock
        - start: { kill: { nodes: first } }
        - stop: kill
        - await: recovery
