# rabbitmq/ra-kv-store.
# The server commands were never run, and client.py and the configuration are left to you.
suite: jepsen-ra-kv-store
cluster:
  nodes: 5
  target:
    start: [ra_kv_store_release, foreground]
    port: 8080
    client: { command: [python3, client.py] }
workloads:
  - { workload: { cas-register: { checkers: [linearizability] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { checkers: [lost-writes] } }, clients: 5, rate: 20, timeout: 5s }
phases: { warm-up: 10s, faults: 5m, recovery: 15s, quiesce: 2m }
faults:
  - command: { run: [ra_kv_store_release, eval, "rpc:call('kv@{{ip}}', erlang, apply, [fun() -> exit(whereis(ra_log_wal), kill) end, []])."], every: 1m, lasting: 5s }
  - command: { run: [ra_kv_store_release, eval, "rpc:call('kv@{{ip}}', erlang, apply, [fun() -> exit(whereis(ra_log_segment_writer), kill) end, []])."], every: 1m, lasting: 5s }
  - partition: { shapes: [isolate, halves, majority-ring], every: 30s, lasting: 5s }
  - kill: { every: 30s, lasting: 5s }
