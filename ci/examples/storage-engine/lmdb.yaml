# Run `schism crash-points lmdb.yaml` in this directory. It needs `pip install lmdb`.
suite: lmdb
about: Every write that LMDB has committed must survive a power loss.
cluster:
  nodes: 1
  target:
    start: [python3, server.py, lmdb, "{{ip}}", "{{port}}", "{{data}}"]
    client: { command: [python3, client.py] }
workloads:
  - { workload: { set: { keys: 1, read-ratio: 0.1 } }, clients: 1, rate: 30, timeout: 5s }
phases: { warm-up: 500ms, faults: 20s, recovery: 1s, quiesce: 10s }
# LMDB cannot open a file whose first two pages are torn.
accept-first-start-failures: true
faults:
  - crash-point: { by: power-loss, every: 1s, lasting: 1s }
