# From this directory: schism sweep dynamo suite.yaml --fault partition
suite: quorums
about: A store in memory whose requests carry their own R and W.

# With `impatient`, the server does not keep the claim `strict`, and the sweep fails.
variables: { mode: strict }

cluster:
  nodes: 3
  target:
    start: [sh, -c, "exec python3 server.py {{ip}} {{port}} {{mode}}{% for m in members %} {{m.ip}}{% endfor %}"]
    client: { command: [python3, client.py, "{{clients}}"] }
    quorums: { per-request: true, strict: true }

workloads:
  - { workload: { register: { r: 2, w: 2, checkers: [stale-reads, lost-writes, convergence] } }, clients: 3, rate: 50 }
phases: { warm-up: 1s, faults: 2s, recovery: 0s, quiesce: 30s }
