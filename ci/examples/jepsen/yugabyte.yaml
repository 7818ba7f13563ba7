# yugabyte/jepsen. The keyspace tells the client the API or isolation level, the locking and the schema.
# `scan` returns the added column of every row, and `balances` those of a bank that begins with a total of 100.
# The server commands were never run, and client.py and the configuration are left to you.
suite: jepsen-yugabyte
cluster:
  nodes: 8
  target:
    roles:
      - { name: master, nodes: [n1, n2, n3], clients: false, port: 7100, start: [yb-master, "--flagfile={{home}}/master.conf"] }
      - { name: tserver, nodes: [n4, n5, n6, n7, n8], port: 5433, start: [yb-tserver, "--flagfile={{home}}/tserver.conf"] }
    client: { command: [python3, client.py] }
workloads:
  - { workload: { append: { keyspace: sz-ol-append, isolation: serializable, checkers: [strict-serializable] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { append: { keyspace: sz-ol-geo-append, isolation: serializable, checkers: [strict-serializable] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { append: { keyspace: sz-pl-append, isolation: serializable, checkers: [strict-serializable] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { append: { keyspace: sz-pl-geo-append, isolation: serializable, checkers: [strict-serializable] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { append: { keyspace: sz-append-table, isolation: serializable, checkers: [strict-serializable] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { append: { keyspace: si-ol-append, isolation: repeatable-read } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { append: { keyspace: si-ol-geo-append, isolation: repeatable-read } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { append: { keyspace: si-pl-append, isolation: repeatable-read } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { append: { keyspace: si-pl-geo-append, isolation: repeatable-read } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { append: { keyspace: rc-ol-append, isolation: read-committed } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { append: { keyspace: rc-ol-geo-append, isolation: read-committed } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { append: { keyspace: rc-pl-append, isolation: read-committed } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { append: { keyspace: rc-pl-geo-append, isolation: read-committed } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { bank: { keyspace: ycql-bank, checkers: [constant-sum] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { bank: { keyspace: sz-bank, checkers: [constant-sum] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { bank: { keyspace: sz-bank-multitable, checkers: [constant-sum] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { bank: { keyspace: si-bank, isolation: repeatable-read, checkers: [constant-sum] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { bank: { keyspace: si-bank-multitable, isolation: repeatable-read, checkers: [constant-sum] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { cas-register: { keyspace: ycql-single-key-acid, checkers: [linearizability] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { cas-register: { keyspace: sz-single-key-acid, checkers: [linearizability] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { rw-register: { keyspace: ycql-multi-key-acid } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { rw-register: { keyspace: sz-multi-key-acid } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { counter: { keyspace: ycql-counter } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { counter: { keyspace: sz-counter } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { keyspace: ycql-set, checkers: [set] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { keyspace: ycql-set-index, checkers: [set] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { keyspace: sz-set, checkers: [set] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { long-fork: { keyspace: ycql-long-fork } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { long-fork: { keyspace: sz-long-fork } }, clients: 5, rate: 20, timeout: 5s }
  - workload:
      custom:
        keyspace: ycql-bank-inserts
        keys: 1
        ops-per-key: 1000
        check-command: [python3, -B, check.py, bank]
        operations:
          - { name: update, value: &transfer { from: &account { $between: [0, 9] }, to: *account, amount: { $between: [1, 5] } } }
          - { name: insert, value: *transfer }
          - { name: balances, weight: 2 }
    clients: 4
    rate: 15
    timeout: 5s
  - workload:
      custom:
        keyspace: sz-bank-contention
        keys: 1
        ops-per-key: 1000
        check-command: [python3, -B, check.py, bank]
        operations: &contention
          - { name: update, value: *transfer }
          - { name: insert, value: *transfer }
          - { name: delete, value: *transfer }
          - { name: balances, weight: 3 }
    clients: 4
    rate: 15
    timeout: 5s
  - workload:
      custom:
        keyspace: si-bank-contention
        keys: 1
        ops-per-key: 1000
        check-command: [python3, -B, check.py, bank]
        operations: *contention
    clients: 4
    rate: 15
    timeout: 5s
  - workload:
      custom:
        keyspace: default-value
        keys: 1
        check-command: [python3, -B, check.py, default-value]
        operations:
          - { name: create-table }
          - { name: drop-table }
          - { name: add-column }
          - { name: drop-column }
          - { name: insert, weight: 25 }
          - { name: scan, weight: 25 }
    clients: 4
    rate: 15
    arrivals: poisson
    timeout: 5s
phases: { warm-up: 10s, faults: 5m, recovery: 15s, quiesce: 2m }
faults:
  - restart: { nodes: [role:master], every: 1m, lasting: 5s }
  - restart: { nodes: [role:tserver], every: 1m, lasting: 5s }
  - kill: { nodes: [role:master], every: 1m, lasting: 5s }
  - kill: { nodes: [role:tserver], every: 1m, lasting: 5s }
  - pause: { nodes: [role:master], every: 1m, lasting: 5s }
  - pause: { nodes: [role:tserver], every: 1m, lasting: 5s }
  - partition: { shapes: [isolate, halves, majority-ring], every: 30s, lasting: 5s }
  - clock: { skews: [{ offset: { by: -30s } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }], every: 30s, lasting: 5s }
