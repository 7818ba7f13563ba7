# Run from this directory: schism run suite.yaml
suite: my-server
about: Reads and writes of registers are linearizable.
must-recover: true # a cluster that does not serve again after the faults is invalid, not just unknown

cluster:
  nodes: 3
  target:
    # Starts one node in the foreground, as an ordinary user. Each node has its own IP address.
    # Variables: ip, port, node (n1), number (1), data and home (its directories), members (each with node and ip).
    start: [python3, server.py, "{{ip}}:{{port}}", "{{members[0].ip}}:{{port}}"]
    port: 7000
    client: { command: [CLIENT] }
    # ready: { http: "http://{{ip}}:{{port}}/health" }   # default: the port accepts connections
    # leader: { command: [./is-leader, "{{ip}}"] }       # lets faults say `nodes: leader`
    # setup: [./create-tables, "{{ip}}"]                 # runs once, when all nodes are ready
    # files:                                             # written to {{home}} before the first start
    #   server.conf: |
    #     peers = {% for m in members %}{{m.ip}}:7001 {% endfor %}

workloads:
  - workload: { register: { keys: 2, ops-per-key: 50 } } # two keys at a time
    clients: 6
    placement: per-node # clients stay with their node, so both sides of a partition get requests
    rate: 100 # operations per second, of all clients together
    timeout: 2s
  - { workload: { cas-register: {} }, clients: 3, placement: per-node, rate: 30, timeout: 2s } # compare-and-set

# `quiesce` is the longest time that replicas may take to converge at the end.
phases: { warm-up: 1s, faults: 6s, recovery: 1s, quiesce: 30s }

# `schism faults` lists all faults. They should last longer than your server's election timeout.
faults:
  - partition: { shapes: [isolate], every: 1s, lasting: 2s }
