# Expected verdict: invalid on Consul 1.7.3, in most runs.
suite: consul-deposed-leader
about: >-
  Three Consul servers with consistent reads. The leader is paused and replaced. When it resumes, it gets new
  reads, and then the old replies of a slow follower.

cluster:
  nodes: 3
  target: consul

workloads:
  - { workload: { register: { keys: 2 } }, clients: 12, placement: per-node, rate: 80 }

phases: { warm-up: 1s, faults: 40s, recovery: 2s, quiesce: 1m }

faults:
  - scenario: { name: deposed-leader, repeat: true, at: 0s, lasting: 40s }
