# Hazelcast. The keyspace tells the client which object to use. The argument of `acquire` and `release` names a session.
# The server commands were never run, and client.py and the configuration are left to you.
suite: jepsen-hazelcast
cluster:
  nodes: 5
  target:
    start: [hz, start, "--config={{home}}/hazelcast.xml"]
    port: 5701
    client: { command: [python3, client.py] }
workloads:
  - { workload: { set: { keyspace: map, checkers: [lost-writes] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { keyspace: crdt-map, checkers: [lost-writes] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { cas-register: { keyspace: cp-cas-long, checkers: [linearizability] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { cas-register: { keyspace: cp-cas-reference, checkers: [linearizability] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { unique-ids: { keyspace: cp-id-gen-long } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { unique-ids: { keyspace: atomic-ref-ids } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { unique-ids: { keyspace: atomic-long-ids } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { unique-ids: { keyspace: id-gen-ids } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { queue: { keyspace: queue } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { lock: { keyspace: lock, lease-ms: 60000, max-renewals: 0, abandon-ratio: 0, checkers: [mutual-exclusion] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { lock: { keyspace: lock-no-quorum, lease-ms: 60000, max-renewals: 0, abandon-ratio: 0, checkers: [mutual-exclusion] } }, clients: 5, rate: 20, timeout: 5s }
  - workload:
      custom:
        keyspace: cp-semaphore
        keys: 1
        ops-per-key: 40
        check-command: [python3, -B, check.py, semaphore]
        operations: &sessions
          - { name: acquire, value: { $between: [1, 3] } }
          - { name: release, value: { $between: [1, 3] } }
    clients: 4
    rate: 15
    timeout: 5s
  - workload:
      custom:
        keyspace: non-reentrant-cp-lock
        keys: 1
        ops-per-key: 40
        check-command: [python3, -B, check.py, lock]
        operations: *sessions
    clients: 4
    rate: 15
    timeout: 5s
  - workload:
      custom:
        keyspace: reentrant-cp-lock
        keys: 1
        ops-per-key: 40
        check-command: [python3, -B, check.py, reentrant-lock]
        operations: *sessions
    clients: 4
    rate: 15
    timeout: 5s
  - workload:
      custom:
        keyspace: non-reentrant-fenced-lock
        keys: 1
        ops-per-key: 40
        check-command: [python3, -B, check.py, fenced-lock]
        operations: *sessions
    clients: 4
    rate: 15
    timeout: 5s
  - workload:
      custom:
        keyspace: reentrant-fenced-lock
        keys: 1
        ops-per-key: 40
        check-command: [python3, -B, check.py, reentrant-fenced-lock]
        operations: *sessions
    clients: 4
    rate: 15
    timeout: 5s
phases: { warm-up: 10s, faults: 5m, recovery: 15s, quiesce: 2m }
faults:
  - partition: { shapes: [majority-ring], every: 30s, lasting: 20s }
