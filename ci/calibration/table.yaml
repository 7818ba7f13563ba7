# For each fault, a defect that it must expose. docs/internals/selftest.md explains the runs.
#
# A run's suite is `base`, merged with a launch and then with the row's `suite`. Maps are merged,
# and other values are replaced. The test sets the other phases, and lengthens them in retries.

base:
  suite: calibration
  cluster: { nodes: 1 }
  workloads:
    - { workload: { set: { keys: 1, ops-per-key: 1000 } }, clients: 3, placement: per-node, rate: 50, timeout: 5s }
  phases: { quiesce: 2s }
  timeouts: { startup: 20s }

launches:
  # sets/build.sh makes the files of the first four.
  dynamic:
    cluster:
      target:
        start: [./dynamic, "{{data}}", "{{ip}}", &members "{% for m in members %}{{m.ip}} {% endfor %}"]
        ready: &ready { http: "http://{{ip}}:{{port}}/" }
        client: &client { command: [./client] }
        membership:
          list: [./client, "{{ip}}", members]
          add: [./client, "{{ip}}", "join {{subject.ip}}"]
          remove: [./client, "{{ip}}", "remove {{subject.ip}}"]
  static:
    cluster:
      target: { start: [./static, "{{data}}", "{{ip}}", *members], ready: *ready, client: *client }
  image:
    cluster:
      target: { image: image.tar, start: ["{{entrypoint}}", "{{ip}}", *members], ready: *ready, client: *client }
  compose:
    cluster:
      target: { compose: { file: compose.yaml }, ready: *ready, client: *client }
  python:
    cluster:
      target:
        start: [python3, server.py, "{{ip}}", "{{members[0].ip}}", "{{data}}"]
        client: { command: [python3, client.py] }
    phases: { quiesce: 10s }
  replicator:
    cluster:
      nodes: 2
      target:
        start: [python3, replicator.py, "{{ip}}", "{{members[0].ip}}"]
        client: { command: [python3, client.py] }
    phases: { quiesce: 10s }
  # The bundled store, whose defects are its planted bugs.
  store:
    cluster: { nodes: 2, timeout: 300ms, keyspaces: { register: { policy: register, n: 1, r: 1, w: 1 } } }
    workloads: [{ workload: { register: { keys: 40, read-ratio: 0.7 } }, clients: 6, rate: 200 }]
    phases: { quiesce: 20s }

# fault, options  the only entry of the suite's `faults`
# seconds         how long the fault lasts, or repeats if it has `every` (default 1)
# found-by        the checker that must report the defect
# survives        a similar fault that must not expose the defect
# launches        default: dynamic, static, image and compose
rows:
  # Network
  - fault: partition
    options: { shapes: [isolate] }
    defect: skips-unreachable-peer
    found-by: lost-writes
    launches: [dynamic, compose]
    suite: &pair { cluster: { nodes: 2 } }
  - fault: partition
    options: { shapes: [isolate] }
    seconds: 3
    defect: stale-replica
    found-by: stale-reads
    launches: [python]
    suite:
      cluster: { nodes: 2 }
      workloads: [{ workload: { register: { keys: 1, read-ratio: 0.7 } }, clients: 4, placement: per-node, rate: 50, timeout: 5s }]
  - fault: impair
    options: { like: flaky }
    seconds: 2
    defect: skips-unreachable-peer
    found-by: lost-writes
    launches: [dynamic]
    # The fault blocks some clients, and others must still add.
    suite: &many-clients
      cluster: { nodes: 2 }
      workloads: [{ workload: { set: { keys: 1, ops-per-key: 1000 } }, clients: 8, placement: per-node, rate: 50, timeout: 5s }]
  - { fault: hold, seconds: 2, defect: skips-unreachable-peer, found-by: lost-writes, launches: [dynamic], suite: *many-clients }
  - { fault: reset, seconds: 2, defect: does-not-resend, found-by: lost-writes, survives: hold, launches: [replicator] }
  - { fault: port-partition, options: { port: 7001 }, seconds: 4, defect: trusts-heartbeats, found-by: stale-reads, survives: hold, launches: [replicator] }
  - { fault: client-partition, seconds: 3, defect: socket-timeout-is-fatal, found-by: crashes, launches: [dynamic] }
  - fault: impair
    options: { clients: true, how: { loss: 1 } }
    seconds: 3
    defect: socket-timeout-is-fatal
    found-by: crashes
    launches: [dynamic]
  - { fault: reset, options: { clients: true }, seconds: 2, defect: reset-is-fatal, found-by: crashes, launches: [dynamic] }

  # Clocks
  - { fault: clock, options: &ahead { skews: [{ offset: { by: 2h } }] }, defect: expires-by-clock-gettime, found-by: lost-writes }
  - { fault: clock, options: *ahead, defect: expires-by-gettimeofday, found-by: lost-writes }
  - { fault: clock, options: *ahead, defect: expires-by-time, found-by: lost-writes }
  - fault: clock
    options: { skews: [{ offset: { by: -1h } }] }
    defect: trusts-wall-clock
    found-by: stale-reads
    launches: [python]
    suite: &register
      workloads: [{ workload: { register: { keys: 1, read-ratio: 0.6 } }, clients: 2, rate: 100, timeout: 5s }]

  # Processes
  - { fault: kill, defect: saves-only-at-shutdown, found-by: lost-writes, survives: restart }
  - { fault: restart, defect: checkpoint-off-by-one, found-by: lost-writes, survives: kill }
  - { fault: crash-loop, seconds: 6, defect: recovery-removes-log-early, found-by: lost-writes, survives: kill }
  - { fault: slow-start, seconds: 3, defect: eintr-aborts-recovery, found-by: crashes, survives: kill }
  - { fault: pause, defect: eintr-is-fatal, found-by: crashes, launches: [dynamic] }
  - { fault: out-of-files, defect: accept-error-is-fatal, found-by: crashes, launches: [dynamic] }
  - fault: command
    options: { run: [./client, "{{ip}}", checkpoint] }
    defect: checkpoint-off-by-one
    found-by: lost-writes
    launches: [dynamic]
  - fault: scenario
    options: { name: power-loss-after-restart }
    seconds: 5
    defect: no-fsync-after-reopen
    found-by: lost-writes
    survives: power-loss
    launches: [dynamic]

  # Disks
  - { fault: power-loss, defect: no-fsync, found-by: lost-writes, survives: kill }
  # The replica waits for ever on its half-open stream, and refuses reads because it is behind.
  - fault: power-loss
    options: { nodes: [n1] }
    defect: no-keepalive
    found-by: recovery
    survives: kill
    launches: [replicator]
    suite:
      cluster: { target: { start: [python3, replicator.py, "{{ip}}", "{{members[0].ip}}", "--data={{data}}"] } }
      must-recover: true
      timeouts: { recovery: 10s }
  # Only the last rename can be lost, and a restart must leave time for a write.
  - fault: power-loss
    options: { every: 2s, lasting: 50ms }
    seconds: 24
    defect: no-directory-fsync
    found-by: linearizability
    launches: [python]
    suite:
      workloads: [{ workload: { register: { keys: 1, read-ratio: 0.85, ops-per-key: 5000 } }, clients: 1, rate: 50, timeout: 5s }]
  - fault: disk
    options: { error: full }
    defect: ignores-write-error
    found-by: lost-writes
    survives: power-loss
    # The correct server refuses all updates after a failed write.
    suite: { cluster: { target: { restart-after-full-disk: true } } }
  - { fault: disk, options: { error: { failing-writes: 1 } }, defect: ignores-write-error, found-by: lost-writes, launches: [dynamic] }
  - { fault: disk, options: { error: { failing-syncs: 1 } }, defect: ignores-fsync-error, found-by: lost-writes, survives: power-loss }
  - fault: disk
    options: { error: { slow-syncs: 200ms }, power-loss: true, every: 500ms, lasting: 1s }
    seconds: 10
    defect: ack-before-fsync
    found-by: lost-writes
    launches: [python]
  # A single crash may come just before the truncation, where it does no harm.
  - { fault: crash-point, options: { every: 500ms, lasting: 500ms }, seconds: 4, defect: rewrites-in-place, found-by: lost-writes }
  - { fault: wipe, defect: trusts-empty-log, found-by: lost-writes, survives: kill, suite: *pair }
  - { fault: rollback, defect: trusts-nonempty-log, found-by: lost-writes, survives: kill, suite: *pair }
  - { fault: corruption, seconds: 3, defect: trusts-nonempty-log, found-by: stale-reads, survives: kill, suite: *pair }
  # A single bit flip may hit a record that was not acknowledged.
  - { fault: file-corruption, options: { every: 1s, lasting: 200ms }, seconds: 4, defect: trusts-nonempty-log, found-by: lost-writes, survives: kill, suite: &trio { cluster: { nodes: 3 } } }
  - fault: crash-at
    options: { points: [log-torn] }
    defect: torn-tail-replayed
    found-by: lost-writes
    launches: [store]
    suite:
      cluster: { nodes: 1 }
      workloads: [{ workload: { register: { keys: 1000, long-values: true } }, clients: 1, rate: 50 }]
  - fault: leftover-node
    defect: stranger-captures-disk
    seconds: 8
    found-by: linearizability
    launches: [store]
    suite:
      cluster: { nodes: 3, keyspaces: { register: { n: 3, r: 2, w: 2 } } }
      workloads: [{ workload: { register: { keys: 50 } }, clients: 6, placement: per-node, rate: 150 }]
  - fault: foreign-disk
    defect: any-cluster
    seconds: 6
    found-by: linearizability
    launches: [store]
    suite:
      cluster: { nodes: 3, keyspaces: { register: { n: 3, r: 2, w: 2 } } }
      # Few writes to each key, because an overwrite hides the loss.
      workloads: [{ workload: { register: { keys: 300, read-ratio: 0.7 } }, clients: 6, rate: 200 }]
  - { fault: swap-disks, defect: any-directory, found-by: linearizability, launches: [store] }

  # Membership. A change that has begun continues after its `seconds`.
  - { fault: join, defect: trusts-empty-log, found-by: lost-writes, launches: [dynamic], suite: &spare { cluster: { nodes: 4, spares: 1 } } }
  - { fault: replace, defect: trusts-empty-log, found-by: lost-writes, launches: [dynamic], suite: *spare }
  - { fault: leave, defect: purges-former-member, found-by: lost-writes, launches: [dynamic], suite: *trio }
  - { fault: remove, defect: purges-former-member, found-by: lost-writes, launches: [dynamic], suite: *trio }
  - { fault: reconfigure, options: { weights: { n1: 0 } }, seconds: 3, defect: misplaced-forgotten, found-by: linearizability, launches: [store] }
  - fault: reweigh
    options: { nodes: [n2], weight: 9 }
    seconds: 4
    defect: moving-replicas-ignored
    found-by: linearizability
    launches: [store]
    suite: { cluster: { weights: { n2: 0 } } }
  - fault: lose-datacentre
    defect: moved-served-early
    seconds: 8
    found-by: linearizability
    launches: [store]
    suite:
      # Only clients of n3 see the defect, from its join until repair has filled it. They stay with n3, and the
      # delay makes that take longer than they need to reconnect.
      cluster:
        nodes: 3
        datacentres: { east: [n1, n2], west: [n3] }
        wan: { delay: 50ms }
        timeout: 1s
        keyspaces: { register: { r: ONE, w: ALL } }
      workloads: [{ workload: { register: { keys: 300, read-ratio: 0.8 } }, clients: 24, placement: per-node, rate: 600 }]

  # Defects that need no fault
  - { defect: applies-refused-write, seconds: 3, found-by: linearizability, launches: [python], suite: *register }
  - defect: forgets-idle-keys
    seconds: 2
    found-by: lost-writes
    launches: [python]
    suite:
      workloads: [{ workload: { append: { isolation: serializable, keys: 2, writes-per-key: 8 } }, clients: 2, rate: 50, timeout: 5s }]
