# Bug: a read writes the newest value back to R replicas, not to W.
suite: write-back-to-r
about: >-
  Three nodes, N=3 R=1 W=3. Writes reach one node late. A read at another returns the new value without waiting for
  it, and a later read at that node returns the old one.

bug: write-back-to-r
found-by: linearizability

cluster:
  nodes: 3
  keyspaces:
    register: { policy: register, n: 3, r: 1, w: 3 }

workloads:
  - workload: { register: { keyspace: register, keys: 2, read-ratio: 0.8 } }
    clients: 9
    placement: per-node
    rate: 400

phases: { warm-up: 300ms, faults: 1500ms, recovery: 200ms, quiesce: 20s }

faults:
  - impair: { links: [isolate], how: { delay: 30ms }, at: 0s, lasting: 1500ms }
