workloads:
  - workload: { register: { keys: 2, ops-per-key: 50 } } # two keys at a time
    clients: 6
    placement: per-node # clients stay with their node, so both sides of a partition get requests
    rate: 100 # operations per second, of all clients together
    timeout: 2s

# `quiesce` is the longest time that replicas may take to converge at the end.
phases: { warm-up: 1s, faults: 6s, recovery: 1s, quiesce: 30s }

# `schism faults` lists all faults. They should last longer than your server's election timeout.
