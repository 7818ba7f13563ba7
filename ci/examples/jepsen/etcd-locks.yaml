# The sets of jepsen-io/etcd that a lock guards, one in the client's memory and one in etcd.
# Never run: client.py is left to you.
suite: jepsen-etcd-locks
cluster:
  nodes: 5
  spares: 1
  target:
    like: etcd
    fail-on-log: ["^panic: ", '"level":"(fatal|panic)"']
    client: { command: [python3, client.py] }
workloads:
  - { workload: { set: { keyspace: lock-set, checkers: [set, stale-reads] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { keyspace: lock-etcd-set, checkers: [set, stale-reads] } }, clients: 5, rate: 20, timeout: 5s }
phases: { warm-up: 10s, faults: 1m, recovery: 15s, quiesce: 2m }
faults:
  - command:
      run: [sh, -c, 'etcdctl "$0" compact --physical $(etcdctl "$0" get x -w fields | sed -n "s/^.Revision. : //p")', "--endpoints={{ip}}:{{port}}"]
      every: 10s
      lasting: 2s
  - command: { run: [curl, -fsS, -d, "{}", "http://{{ip}}:{{port}}/v3/maintenance/defragment"], every: 10s, lasting: 2s }
  - join: { at: 0s, lasting: 15s }
  - partition: { shapes: [isolate, halves, majority-ring], at: 15s, lasting: 5s }
  - kill: { at: 22s, lasting: 3s }
  - pause: { at: 28s, lasting: 4s }
  - power-loss: { at: 34s, lasting: 3s }
  - clock: { skews: [{ offset: { by: -30s } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }], at: 42s, lasting: 4s }
  - remove: { at: 46s, lasting: 14s }
