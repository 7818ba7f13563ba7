# The JSON schema of suites, without what `mod.rs` adds from catalogues: the definitions `fault`, `bug`,
# `ready-made` and `isolation-level`, and the defaults of workloads. Each map with `properties` is closed there, too.
$schema: http://json-schema.org/draft-07/schema#
title: schism suite
description: A cluster, the clients that use it, and the faults that are injected meanwhile.
type: object
required: [suite, cluster, workloads, phases]
properties:
  suite:
    description: Name of the suite, and of its directory below `runs/`.
    type: [string, integer, boolean]
    pattern: ^[A-Za-z0-9_-]+$
  about: { $ref: "#/definitions/text", description: What the suite shows. }
  cluster: { $ref: "#/definitions/cluster" }
  workloads:
    description: Groups of clients. Two of them cannot use the same keyspace.
    type: array
    minItems: 1
    items: { $ref: "#/definitions/clients" }
  phases:
    description: How long each phase of the run lasts.
    type: object
    required: [warm-up, faults, recovery, quiesce]
    properties:
      warm-up: { $ref: "#/definitions/duration", description: Clients work without faults. }
      faults: { $ref: "#/definitions/duration", description: Clients work while faults begin and end. }
      recovery: { $ref: "#/definitions/duration", description: Clients work on the healed cluster. }
      quiesce:
        $ref: "#/definitions/duration"
        description: The longest time that replicas may take to agree after clients have stopped.
  timeouts:
    description: How long the harness waits for servers outside of the workloads' operations.
    type: object
    properties:
      startup: { $ref: "#/definitions/duration", description: For each step of a node's start or restart. }
      setup: { $ref: "#/definitions/duration", description: For the target's `setup` command. }
      command: { $ref: "#/definitions/duration", description: "For the target's `ready`, `leader` and `promote` commands." }
      connect: { $ref: "#/definitions/duration", description: For each connection and request of the harness itself. }
      final-reads: { $ref: "#/definitions/duration", description: How long a node may leave the final reads without any answer. }
  must-recover:
    description: Whether it is a violation if the cluster is not at rest after `quiesce`, or refuses reads then.
    type: boolean
  faults:
    description: Faults that are injected while clients work.
    type: [array, "null"]
    items: { $ref: "#/definitions/fault" }
  swarm: { type: boolean, description: Whether each run injects a random subset of the faults. }
  bug: { $ref: "#/definitions/bug", description: A bug to plant in every node of the bundled store. }
  found-by: { type: string, description: The checker that is expected to report a violation. }

definitions:
  # YAML reads `6379` or `true` as text where the parser asks for text.
  text: { type: [string, number, boolean] }
  count: { type: integer, minimum: 0 }
  positive: { type: integer, minimum: 1 }
  share: { type: number, minimum: 0, maximum: 1 }
  command: { type: array, items: { $ref: "#/definitions/text" } }
  node: { type: string, pattern: "^n[1-9][0-9]*$", examples: [n1] }
  nodes: { type: array, items: { $ref: "#/definitions/node" } }
  nodes-or-leader:
    anyOf:
      - { type: array, items: { anyOf: [{ $ref: "#/definitions/node" }, { enum: [leader] }] } }
      - enum: [leader]
      - $ref: "#/definitions/node"
  places: { type: object, additionalProperties: { $ref: "#/definitions/nodes" } }
  weights:
    type: object
    propertyNames: { $ref: "#/definitions/node" }
    additionalProperties: { type: integer, minimum: 0, maximum: 1000 }
  duration:
    type: string
    pattern: '^\+?(([0-9]+([.,][0-9]+)? *(h(ours?|rs?)?|m(in(ute)?s?)?|s(ec(ond)?s?)?|[muµn]s(ecs?)?|(milli|micro|nano)(s(ec(ond)?s?)?)?)(, +| *))+|[0-9]+:[0-9]{2}:[0-9]{2}([.,][0-9]+)?|[Pp][Tt]([0-9]+([.,][0-9]+)?[HMShms])+)$'
    patternErrorMessage: Expected a duration, such as 500ms, 2s or 1m 30s.
    examples: [1s, 500ms, 1m 30s]
  signed-duration:
    type: string
    pattern: '^[-+]?(([0-9]+([.,][0-9]+)? *(h(ours?|rs?)?|m(in(ute)?s?)?|s(ec(ond)?s?)?|[muµn]s(ecs?)?|(milli|micro|nano)(s(ec(ond)?s?)?)?)(, +| *))+|[0-9]+:[0-9]{2}:[0-9]{2}([.,][0-9]+)?|[Pp][Tt]([0-9]+([.,][0-9]+)?[HMShms])+)( ago)?$'
    patternErrorMessage: Expected a duration, such as 500ms or -2s.
    examples: [500ms, -2s]

  cluster:
    description: The nodes, and the servers that run on them.
    type: object
    required: [nodes]
    properties:
      nodes: { type: integer, minimum: 1, maximum: 50, description: "Number of nodes. They are called n1, n2, …" }
      spares:
        $ref: "#/definitions/count"
        description: How many of the nodes, the last ones, are no members at first.
      scale: { $ref: "#/definitions/scale" }
      target: { $ref: "#/definitions/target" }
      hosts:
        description: The machine of each node. Without it all nodes run on this one.
        type: object
        propertyNames: { $ref: "#/definitions/node" }
        additionalProperties: { $ref: "#/definitions/host" }
      keyspaces:
        description: Replication of each keyspace of the bundled store. A key belongs to the keyspace before its first `:`.
        type: object
        additionalProperties: { $ref: "#/definitions/keyspace" }
      sync:
        description: "When a write is durable: after an fsync (always), whenever the system writes it (never), or with an fsync at this interval."
        anyOf: [{ enum: [always, never] }, { type: string, pattern: "^0*[1-9][0-9]* *(ms|s|m)$", examples: [100ms] }]
      timeout: { $ref: "#/definitions/duration", description: How long a node tries to reach a quorum. }
      weights:
        $ref: "#/definitions/weights"
        description: Share of the ring by node; absent nodes have 1. A node of weight 0 holds no keys.
      reap-every:
        $ref: "#/definitions/duration"
        description: How often nodes remove tombstones. If it is set, a run that removed none is unknown.
      memtable-bytes:
        $ref: "#/definitions/count"
        description: Size at which a node writes its memtable as a table. Runs reach compactions only with a small value, such as 4000.
      append-holes:
        type: boolean
        description: Whether a power loss can leave zeros within data that was appended to a file. By default only for the bundled store.
      hint-bytes: { $ref: "#/definitions/count", description: Size of all hints that a node keeps. }
      hint-age: { $ref: "#/definitions/duration", description: Age at which a node drops a hint that it could not deliver. }
      gossip-every:
        $ref: "#/definitions/duration"
        description: How often a node tells two others whom it has heard of, from 10ms to 250ms.
      datacentres:
        $ref: "#/definitions/places"
        description: The nodes of each data centre. Each keyspace has its `n` replicas in each.
      racks:
        $ref: "#/definitions/places"
        description: The nodes of each rack. Replicas are on different racks as far as possible.
      wan:
        $ref: "#/definitions/impairment"
        description: How bad all links between data centres are during the whole run.

  host:
    anyOf:
      - $ref: "#/definitions/host-name"
      - type: object
        required: [via]
        properties:
          via:
            description: How the host is reached, or a command that runs its further arguments there.
            anyOf: [{ $ref: "#/definitions/host-name" }, { $ref: "#/definitions/command" }]
          options: { $ref: "#/definitions/command", description: "More options for ssh, docker or kubectl." }
          address:
            description: The IPv4 address of the host at which clients and other nodes reach its node.
            type: string
            pattern: '^[0-9]{1,3}(\.[0-9]{1,3}){3}$'
            examples: [10.0.0.11]
          sudo: { type: boolean, description: "Whether schism runs there as root, through `sudo -n`." }
          directory: { type: string, description: The directory below which the node keeps its data. }
  host-name:
    type: string
    pattern: '^(ssh://|docker:|kubectl:)[^-/ ][^ ]*$'
    patternErrorMessage: Expected ssh://[USER@]HOST[:PORT], docker:CONTAINER or kubectl:POD.
    examples: ["ssh://me@10.0.0.11", "docker:db1", "kubectl:pod/db-0"]

  keyspace:
    type: object
    required: [policy, n, r, w]
    properties:
      policy:
        description: "What becomes of concurrent writes: one wins (register), all are kept (siblings), or the later wall clock wins (lww)."
        enum: [register, siblings, lww]
      n: &n { $ref: "#/definitions/positive", description: Replicas of each key in each data centre. }
      r: &r { $ref: "#/definitions/level", description: Replies that a read waits for. }
      w: &w { $ref: "#/definitions/level", description: Acknowledgements that a write waits for. }
      quorum:
        description: With `sloppy`, other nodes accept writes in place of unreachable replicas.
        enum: [strict, sloppy]
      causality:
        description: Only for `siblings`. `server-vector` loses acknowledged writes by design.
        enum: [dotted, server-vector]
      vector-limit:
        $ref: "#/definitions/count"
        description: Only for `server-vector`. Entries that a vector may have before the oldest is dropped.
      max-siblings:
        $ref: "#/definitions/count"
        description: Only for `siblings`. A write that would leave more of them is refused.
  level:
    anyOf:
      - $ref: "#/definitions/positive"
      - enum: [ONE, QUORUM, ALL, LOCAL_ONE, LOCAL_QUORUM, LOCAL_ALL, EACH_QUORUM]
      - type: string
        pattern: ^([1-9][0-9]*|(local_)?(one|quorum|all)|each_quorum)$
        examples: [quorum]

  scale:
    description: Lets spare nodes join and members leave as the load rises and falls.
    type: object
    required: [min, max]
    properties:
      min: { $ref: "#/definitions/count", description: The smallest number of members. }
      max: { $ref: "#/definitions/count", description: The largest number of members. }
      operations: { $ref: "#/definitions/thresholds", description: Requests a second for each member. }
      disk-bytes: { $ref: "#/definitions/thresholds", description: Bytes on the disk of the member that has most. }
      p99:
        description: The latency that 99 % of all requests do not exceed.
        type: object
        required: [grow, shrink]
        properties:
          grow: { $ref: "#/definitions/duration", description: The cluster grows above this. }
          shrink: { $ref: "#/definitions/duration", description: The cluster may shrink below this. }
      every: { $ref: "#/definitions/duration", description: How often the load is measured. }
      for: { $ref: "#/definitions/duration", description: How long a threshold must be crossed before members change. }
      pause: { $ref: "#/definitions/duration", description: How long after a change the next one may begin. }
  thresholds:
    type: object
    required: [grow, shrink]
    properties:
      grow: { type: number, description: The cluster grows above this. }
      shrink: { type: number, description: The cluster may shrink below this. }

  target:
    description: "The servers to test: the bundled store (schism), a ready-made target, or a description of your own."
    anyOf:
      - enum: [schism]
      - $ref: "#/definitions/ready-made"
      - type: object
        properties:
          like: { $ref: "#/definitions/ready-made", description: The ready-made target that gives all absent keys. }
          program: { $ref: "#/definitions/text", description: "The program, for `{{program}}` in the other keys." }
          start: { $ref: "#/definitions/command", description: "The command that starts a node, word by word." }
          files:
            description: Files that are written to the directory of a node before its first start, by name.
            type: object
            additionalProperties: { $ref: "#/definitions/text" }
          environment:
            description: Environment variables of the servers.
            type: object
            additionalProperties: { $ref: "#/definitions/text" }
          port: { type: integer, minimum: 0, maximum: 65535, description: The port for clients. }
          other-ports:
            description: The other ports of the server, which must be free on hosts.
            type: array
            items: { type: integer, minimum: 0, maximum: 65535 }
          ready: { $ref: "#/definitions/check", description: How a node shows that it serves clients. }
          leader: { $ref: "#/definitions/check", description: How a node shows that it leads the others. }
          setup:
            $ref: "#/definitions/command"
            description: The command that makes one cluster of the nodes, once all are ready.
          promote:
            $ref: "#/definitions/command"
            description: The command that makes a node the primary, for servers that elect none.
          client:
            description: "The clients: one that comes with schism, or a program of your own."
            anyOf:
              - enum: [schism, redis, redis-wait, redis-cluster, etcd, etcd-serializable, etcd-transactions,
                       postgres, postgres-impatient, nats]
              - type: object
                required: [command]
                properties:
                  command: { $ref: "#/definitions/command", description: A program that is started once for each client. }
          metrics: { $ref: "#/definitions/text", description: "The URL of a node's metrics, in the text format of Prometheus." }
          marks:
            description: Coverage marks by name, each with the sign that a node has reached it.
            type: object
            additionalProperties:
              type: object
              minProperties: 1
              maxProperties: 1
              properties:
                log: { $ref: "#/definitions/text", description: A line of its output matches this regular expression. }
                metric: { $ref: "#/definitions/text", description: The counter of this name rises. }
  check:
    type: object
    minProperties: 1
    maxProperties: 1
    properties:
      tcp: { $ref: "#/definitions/text", description: It accepts connections at this address. }
      http: { $ref: "#/definitions/text", description: It answers GET of this URL with status 200. }
      command: { $ref: "#/definitions/command", description: This command ends with exit code 0. }

  clients:
    type: object
    required: [workload, clients]
    properties:
      workload: { $ref: "#/definitions/workload" }
      clients:
        description: Number of clients. Each has one operation in flight.
        type: integer
        minimum: 1
        maximum: 10000
      rate:
        description: "Operations a second of all these clients together, or rates by time, such as { 5s: 40, 15s: 360 }. Absent: as fast as possible."
        anyOf:
          - { type: number, minimum: 0 }
          - type: object
            propertyNames: { $ref: "#/definitions/duration" }
            additionalProperties: { type: number, minimum: 0 }
      arrivals:
        description: "When operations begin: at even intervals (constant), at random ones (poisson), or after the last reply (closed-loop)."
        enum: [constant, poisson, closed-loop]
      placement:
        description: "The nodes that clients use: any that answers, or one each, with which they stay (per-node)."
        anyOf:
          - enum: [any, per-node]
          - type: object
            minProperties: 1
            maxProperties: 1
            properties:
              nodes: { $ref: "#/definitions/nodes", description: "Clients are spread evenly over these nodes, and stay there." }
              datacentre: { $ref: "#/definitions/text", description: Clients use any node of this data centre. }
      timeout:
        $ref: "#/definitions/duration"
        description: After this time without a reply an operation counts as `info`.

  workload:
    description: Which operations the clients send, and on which keyspace.
    type: object
    minProperties: 1
    maxProperties: 1
    properties:
      register:
        description: Registers that are read, overwritten and deleted.
        type: [object, "null"]
        properties:
          keyspace: &keyspace { $ref: "#/definitions/text", description: The keyspace of its keys. }
          keys: &keys { $ref: "#/definitions/positive", description: Keys in use at the same time. }
          ops-per-key: &ops-per-key
            { $ref: "#/definitions/positive", description: Operations on a key before a new one replaces it. }
          infos-per-key: { $ref: "#/definitions/positive", description: Writes with an unknown outcome before a key is replaced. }
          read-ratio: &read-ratio { $ref: "#/definitions/share", description: Share of reads. }
          delete-ratio: &delete-ratio { $ref: "#/definitions/share", description: Share of deletes among the updates. }
          lives: &lives
            $ref: "#/definitions/positive"
            description: With more than 1, each key is deleted after `ops-per-key` operations and written again later.
          long-values: { type: boolean, description: Whether each value has 4000 more bytes that every read compares. }
          checkers: &checkers
            description: What the keyspace must keep. Replaces the default list.
            type: array
            items:
              enum: [linearizability, linearizable, stale-reads, lost-writes, resurrection, false-siblings,
                     convergence, majority-availability, total-availability, liveness, uninterrupted]
      mv-register:
        description: Multi-value registers that are overwritten and deleted with the context of an earlier read.
        type: [object, "null"]
        properties:
          { keyspace: *keyspace, keys: *keys, ops-per-key: *ops-per-key, read-ratio: *read-ratio,
            delete-ratio: *delete-ratio, lives: *lives, checkers: *checkers }
      set:
        description: Sets that grow by read, merge and write-back.
        type: [object, "null"]
        properties:
          keyspace: *keyspace
          keys: *keys
          ops-per-key: *ops-per-key
          read-ratio: *read-ratio
          adds:
            description: "Where an add takes its context from: a read just before it, the client's last write (chained), or nowhere (blind)."
            enum: [after-read, chained, blind]
          checkers: *checkers
      pipeline:
        description: Many commands in one packet, which must take effect in their order.
        type: [object, "null"]
        properties:
          keyspace: *keyspace
          depth: { $ref: "#/definitions/positive", description: The most commands in one pipeline. }
      test-template:
        description: Programs of your own that test the servers and judge the answers themselves.
        type: object
        required: [directory]
        properties:
          directory: { $ref: "#/definitions/text", description: The directory with the programs. }
          seconds: { $ref: "#/definitions/count", description: "How long a program may take, in seconds." }
      append:
        description: Transactions that read lists and append to them.
        type: [object, "null"]
        properties: &random-transactions
          keyspace: *keyspace
          keys: *keys
          writes-per-key: { $ref: "#/definitions/positive", description: Writes of a key before a new one replaces it. }
          max-length: { $ref: "#/definitions/positive", description: The most steps in one transaction. }
          read-ratio: *read-ratio
          isolation: &isolation
            description: "The level of SQL that clients ask for. Absent: the strongest."
            enum: [read-committed, repeatable-read, serializable]
          replica-reads: &replica-reads
            { type: boolean, description: Whether clients of a replica stay there and run read-only transactions. }
          checkers: &levels
            description: "What the transactions must keep. Absent: what `isolation` promises."
            type: array
            items:
              anyOf: [{ $ref: "#/definitions/isolation-level" }, { enum: [bank, lost-writes, liveness, uninterrupted] }]
      rw-register:
        description: Transactions that read and write registers.
        type: [object, "null"]
        properties: *random-transactions
      long-fork:
        description: Single writes, and reads that must agree on their order.
        type: [object, "null"]
        properties:
          keyspace: *keyspace
          keys: { $ref: "#/definitions/positive", description: How many of the latest keys a read takes. }
          read-ratio: *read-ratio
          isolation: *isolation
          replica-reads: *replica-reads
          checkers: *levels
      write-skew:
        description: Pairs of transactions that read the same two keys, and write one each.
        type: [object, "null"]
        properties: { keyspace: *keyspace, isolation: *isolation, replica-reads: *replica-reads, checkers: *levels }
      bank:
        description: Transfers between accounts, whose total must not change.
        type: [object, "null"]
        properties:
          keyspace: *keyspace
          accounts: { $ref: "#/definitions/positive", description: Number of accounts. }
          initial-balance: { $ref: "#/definitions/positive", description: The balance of each account at the start. }
          max-transfer: { $ref: "#/definitions/positive", description: The largest amount of a transfer. }
          read-ratio: *read-ratio
          isolation: *isolation
          replica-reads: *replica-reads
          checkers: *levels

  # The keys that every fault has.
  pace:
    type: object
    required: [lasting]
    oneOf: [{ required: [every] }, { required: [at] }, { required: [after-operations] }]
    properties:
      lasting: { $ref: "#/definitions/duration", description: How long the fault lasts. }
      every:
        $ref: "#/definitions/duration"
        description: "Repeatedly: mean time from the end of one fault to the beginning of the next."
      at: { $ref: "#/definitions/duration", description: "Once: this long after the beginning of the phase `faults`." }
      after-operations: { $ref: "#/definitions/count", description: "Once: when clients have begun so many operations." }

  # The type of each parameter in the catalogue of faults, by its name.
  parameters:
    nodes: { $ref: "#/definitions/nodes" }
    at-once: { enum: [one, minority, majority, all] }
    shapes: &shapes
      type: array
      items: { enum: [halves, isolate, shatter, one-way, bridge, majority-ring, random, swizzle, datacentre] }
    groups: { type: array, items: { $ref: "#/definitions/nodes" } }
    primaries-of: { $ref: "#/definitions/text" }
    links: *shapes
    like: { enum: [slow, flaky] }
    how: { $ref: "#/definitions/impairment" }
    skews: { type: array, items: { $ref: "#/definitions/skew" } }
    program: { $ref: "#/definitions/text" }
    points:
      type: array
      items: { enum: [log-torn, log-written, log-synced, table-synced, manifest-synced, manifest-renamed, log-removed] }
    power-loss: { type: boolean }
    trouble:
      anyOf:
        - enum: [full]
        - type: object
          minProperties: 1
          maxProperties: 1
          properties:
            failing-writes: { $ref: "#/definitions/share", description: This share of writes fails with EIO. }
            failing-syncs: { $ref: "#/definitions/share", description: This share of fsyncs fails with EIO. }
            slow-syncs: { $ref: "#/definitions/duration", description: Each fsync takes this much longer. }
    files: { $ref: "#/definitions/text" }
    decay: { enum: [bit-flip, truncation] }
    keyspaces: { type: object, additionalProperties: { type: object, properties: { n: *n, r: *r, w: *w } } }
    weights: { $ref: "#/definitions/weights" }
    weight: { type: integer, minimum: 0, maximum: 1000 }
    datacentres: { type: array, items: { $ref: "#/definitions/text" } }

  impairment:
    type: object
    properties:
      delay: { $ref: "#/definitions/duration", description: Delay of every packet. }
      jitter: { $ref: "#/definitions/duration", description: How much the delay varies in each direction. }
      loss: { $ref: "#/definitions/share", description: Share of packets that are lost. }
      duplicate: { $ref: "#/definitions/share", description: Share of packets that arrive twice. }
      reorder: { $ref: "#/definitions/share", description: Share of packets that skip the delay and overtake others. }
      corrupt: { $ref: "#/definitions/share", description: Share of packets that arrive with one bit flipped. }
      rate: { $ref: "#/definitions/count", description: Bandwidth of the link in bits a second. }
  skew:
    type: object
    minProperties: 1
    maxProperties: 1
    properties:
      offset:
        description: The clock is wrong by a constant.
        type: object
        required: [by]
        properties:
          by: &by { $ref: "#/definitions/signed-duration", description: "How far the clock is ahead, or with `-` behind." }
      jump:
        description: The clock is right for a while, then wrong by a constant.
        type: object
        required: [by]
        properties:
          by: *by
          after: { $ref: "#/definitions/duration", description: How long the clock is right before it jumps. }
      drift:
        description: The clock is too fast or too slow.
        type: object
        required: [ppm]
        properties:
          ppm: { type: integer, description: Microseconds gained in each second. }
      strobe:
        description: The clock alternates between two errors.
        type: object
        required: [by, every]
        properties:
          by: *by
          back-to: { $ref: "#/definitions/signed-duration", description: How far the clock is ahead in the other periods. }
          every: { $ref: "#/definitions/duration", description: Length of a period. }
