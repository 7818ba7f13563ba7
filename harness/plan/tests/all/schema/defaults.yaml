# The samples and the exceptions for the test of written defaults. A key is named by its definition in the schema and
# its path below that. `*` matches any part, and `a|b` either.

# Each has a valid suite, and the defaults that depend on its target or its other keys.
samples:
  - suite:
      suite: bundled
      cluster:
        nodes: 5
        keyspaces: &keyspaces
          register: { policy: register, n: 3, r: 2, w: 2 }
          set: { policy: siblings, n: 3, r: 2, w: 2 }
          mv-register: { policy: siblings, n: 3, r: 2, w: 2 }
          pipeline: { policy: register, n: 3, r: 2, w: 2 }
        lan: { delay: 1ms, loss: 0.001 }
      workloads: &workloads [{ workload: { register: {} }, clients: 2, rate: 100 }]
      phases: &phases { warm-up: 1s, faults: 20s, recovery: 1s, quiesce: 20s }
      timeouts: {}
      record: {}
      known-failures: [{ reason: a bug, anomaly: stale read }]
      faults:
        - power-loss: { every: 3s, lasting: 1s }
        - clock:
            skews: [{ jump: { by: 1s } }, { strobe: { by: 1s, every: 10ms } }]
            every: 2s
            lasting: 1s
    defaults:
      Cluster.append-holes: true
      Load.arrivals: constant
      Timeouts.warm-up|recovery: 1m

  - suite:
      suite: external
      cluster:
        nodes: 3
        target:
          start: [server]
          client: { command: [client] }
          quorums: {}
          membership: { list: [list], add: [add], remove: [remove] }
      workloads: [{ workload: { register: {} }, clients: 2 }]
      phases: { warm-up: 1s, faults: 20s, recovery: 1s, quiesce: 3m }
      timeouts: { startup: 2m }
      faults:
        - power-loss: { every: 3s, lasting: 1s }
        - scenario:
            steps:
              - await: { log: { pattern: ready } }
              - await: { file: { pattern: {} } }
              - await: { operations: { count: 1 } }
              - start: { kill: { nodes: n1 } }
            at: 1s
            lasting: 1s
    defaults:
      Cluster.append-holes: false
      Cluster.settle: true
      Load.arrivals: closed-loop
      Timeouts.warm-up: 2m
      Timeouts.recovery: 3m
      Description.may-exit|restart-after-full-disk: false
      Description.port: 7000
      Description.repair: []
      Description.private-tmp: false
      Description.restart: never
      Description.stop-signal: SIGTERM
      Description.stop-timeout: 30s
      MembershipCommands.leave: [remove]

  - suite:
      suite: store-options
      cluster: { nodes: 5, target: { schism: { keyspaces: *keyspaces, spares: 1 } } }
      workloads: *workloads
      phases: *phases

  - suite:
      suite: datacentres
      cluster:
        nodes: 5
        datacentres: { east: [n1, n2], west: [n3, n4], north: [n5] }
        keyspaces: { register: { policy: register, n: 1, r: QUORUM, w: QUORUM } }
      workloads: *workloads
      phases: *phases

  - suite:
      suite: scaling
      cluster:
        nodes: 5
        spares: 1
        keyspaces: *keyspaces
        scale: { min: 4, max: 5, operations: { grow: 20, shrink: 10 } }
      workloads: *workloads
      phases: { warm-up: 1s, faults: 10m, recovery: 1s, quiesce: 20s }

  - suite:
      suite: roles
      cluster:
        nodes: 2
        target:
          client: redis
          roles: [{ name: server, nodes: [n1, n2], start: [server] }]
      workloads: *workloads
      phases: *phases
    defaults:
      Description.private-tmp: true
      NodeRole.clients|faults: true
      NodeRole.depends-on: {}
      NodeRole.restart: never
      NodeRole.stop-signal: SIGTERM
      NodeRole.stop-timeout: 30s

  - suite:
      suite: job
      cluster:
        nodes: 1
        target:
          client: redis
          roles: [{ name: init, job: true, start: [init] }, { name: server, nodes: [n1], start: [server] }]
      workloads: *workloads
      phases: *phases
    defaults:
      NodeRole.nodes: [init]

  - suite:
      suite: compose-servers
      cluster:
        target:
          compose: { file: tests/all/schema/compose.json, servers: [db] }
          client: redis
      workloads: *workloads
      phases: *phases

  - suite:
      suite: remote
      cluster: { nodes: 1, target: redis, hosts: { n1: { via: "docker:n1" } } }
      workloads: *workloads
      phases: *phases

  - suite:
      suite: compose
      cluster:
        target:
          compose: { file: tests/all/schema/compose.json, no-faults: [app] }
          client: redis
      workloads: *workloads
      phases: *phases
    defaults:
      Cluster.append-holes: false

  - suite:
      suite: custom
      cluster: { nodes: 1, target: { start: [server], client: { command: [client] } } }
      workloads:
        - workload: { custom: { operations: [{ name: read }], check-command: [check] } }
          clients: 1
      phases: *phases

# Defaults that only a description states.
defaults:
  Suite.about: ""
  Suite.timeouts: {}
  Cluster.datacentres|racks|weights: {}
  StoreOptions.racks|weights: {}
  NodeRole.may-exit: false
  Fault.corruption.mode: bit-flip
  Fault.file-corruption.nodes: [n1]
  Fault.impair|partition|port-partition.direction: both
  Fault.client-partition|clock|command|corruption|crash-at|crash-loop|crash-point|disk|foreign-disk|hold.nodes: all
  Fault.kill|leftover-node|out-of-files|pause|power-loss|restart|rollback|scenario|slow-start|wipe.nodes: all
  Fault.join|leave|remove|replace|reweigh.nodes: all
  Fault.reconfigure.weights: {}
  Fault.crash-point.by: kill
  Impairment.corrupt|duplicate|loss|reorder: 0
  Impairment.delay|jitter|tail: 0s
  Skew.jump.after: 0s
  Skew.strobe.back-to: 0s
  Workload.append|predicate.varying: true
  Workload.register.conflicts: real-time
  Workload.set.adds: after-read

# Keys whose written default stays in the plan's suite, while the rest of the plan must not change. Code may read them
# only together with their default, as `unwrap_or` does. Most override an inherited value, or depend on the command.
kept:
  - Description.may-exit|private-tmp|repair|restart|restart-after-full-disk|stop-signal|stop-timeout
  - Fault.*.nodes
  - Fault.crash-point.by
  - Load.arrivals
  - MembershipCommands.leave|min-members
  - NodeRole.clients|depends-on|faults|job|may-exit|nodes|restart|stop-signal|stop-timeout
  - Quorums.rate
  - Workload.counter|lock|log|queue|unique-ids|watch.checkers
  # If these name `convergence`, the client must also have local reads.
  - Workload.cas-register|mv-register|register|set.checkers

# Keys with a default that no single value expresses.
unwritable:
  ComposeOptions.file: it is required unless the project is resolved
  Description.ready: a connection in the client's protocol
  Description.volume: the volumes of the image
  Fault.corruption|crash-point|file-corruption.files: any file
  Fault.crash-point.nth: random
  Fault.hold.peers: all nodes but the chosen ones
  Fault.impair.links: every link
  Fault.reset.nodes|port: any link and port
  Fault.restart.program: the program that the nodes run
  Fault.reweigh.weight: random
  Fault.scenario.overtime|timeout: no limit
  Fault.scenario.rotation: every seed
  Fault.swap-disks.nodes: any two nodes
  Load.rate: no limit
  Timeouts.startup|connect|final-reads: the limit differs between the waits of one run
  Trigger.operations.at-most: no limit
  Waiver.nodes: all
  Workload.custom.model: it is inferred from the operations
  Workload.custom.operations: at least one is required
  Workload.register.final-keys: no limit
  Workload.register.r|w: the client's own

# Keys that turn something on, or that are alternatives to each other. Their descriptions must not speak of a default.
without-default:
  - Suite.background-work|bug|found-by|must-elect-within|record
  - Cluster.lan|nodes|scale|wan
  - CustomOperation.value
  - Description.client|compose|image|isolated-reads|leader|like|login|membership|metrics|program|quorums|replicas
  - Description.schism|stop-exit-code
  - Fault.*.at|every|after-operations
  - Fault.command.action|run
  - Fault.impair.how|like
  - Fault.impair|lose-datacentre|partition|port-partition|reconfigure.nodes
  - Fault.partition.primaries-of|shapes
  - Fault.scenario.name
  - FilePattern.files
  - Impairment.rate|tail-shape
  - Keyspace.vector-limit
  - KnownFailure.allow-unknown|anomaly|cause|keyspace|message
  - Load.abandon
  - LoginSpec.*
  - NodeRole.image|leader|like|membership|port|program|ready|start|volume
  - QuorumChange.*
  - Quorums.failure-detection
  - RemoteHost.address|directory
  - ScalingPolicy.disk-bytes|operations|p99
  - ServiceSetting.*
  - StoreOptions.keyspaces|scale
  - Workload.*.check-command|checkers|isolation
  - Workload.http.contains
