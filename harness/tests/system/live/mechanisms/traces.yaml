suite: traces
cluster:
  nodes: 4
  sync: 1s
  timeout: 1s
  keyspaces:
    register2: { policy: register, n: 3, r: 2, w: 2 }
    single1: { policy: register, n: 1, r: 1, w: 1 }
    lww1: { policy: lww, n: 3, r: 1, w: 1 }
    consensus2: { policy: consensus, n: 3, r: 2, w: 2 }
    sloppy3: { policy: siblings, n: 3, r: 3, w: 3, quorum: sloppy }
workloads:
  - { workload: { register: { keyspace: register2 } }, clients: 4, placement: per-node, rate: 30 }
  - { workload: { register: { keyspace: single1 } }, clients: 4, placement: per-node, rate: 30 }
  - { workload: { register: { keyspace: lww1 } }, clients: 4, placement: per-node, rate: 30 }
  - { workload: { register: { keyspace: consensus2 } }, clients: 4, placement: per-node, rate: 30 }
  - { workload: { set: { keyspace: sloppy3, keys: 8 } }, clients: 4, placement: per-node, rate: 30 }
phases: { warm-up: 2s, faults: 5s, recovery: 1s, quiesce: 60s }
faults:
  - partition: { groups: [[n1], [n2, n3, n4]], at: 0s, lasting: 4500ms }
timeouts: { startup: 2m }
