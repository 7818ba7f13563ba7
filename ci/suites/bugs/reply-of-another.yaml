# Bug: after a timeout, the late reply is mistaken for the reply to the next request.
suite: reply-of-another
about: >-
  Three nodes, N=3 R=2 W=2. The links of one are so slow that every reply on them is late. It is mistaken for the
  reply to the next request, which may be for another key.

bug: reply-of-another
found-by: linearizability

cluster:
  nodes: 3
  # Less than the round trip of 100 ms on the slow links.
  timeout: 60ms
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { keyspace: register, keys: 8, ops-per-key: 100 } }
    clients: 9
    placement: per-node
    rate: 300

phases: { warm-up: 200ms, faults: 1500ms, recovery: 500ms, quiesce: 20s }

faults:
  - impair: { links: [isolate], how: { delay: 50ms }, at: 0s, lasting: 1500ms }
