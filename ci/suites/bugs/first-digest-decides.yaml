# Bug: a digest read ends with the first replica that confirms.
suite: first-digest-decides
about: >-
  Three nodes, N=3 R=3 W=1, and slow links to one of them. A write that it has acknowledged is not yet on the other
  two, which confirm each other.

bug: first-digest-decides
found-by: stale-reads

cluster:
  nodes: 3
  keyspaces:
    lww: { policy: lww, n: 3, r: 3, w: 1 }

workloads:
  - workload: { register: { keyspace: lww, keys: 4, checkers: [stale-reads, convergence] } }
    clients: 12
    placement: per-node
    rate: 300

phases: { warm-up: 200ms, faults: 2s, recovery: 200ms, quiesce: 20s }

faults:
  - impair: { links: [isolate], how: { delay: 30ms }, at: 0s, lasting: 2s }
