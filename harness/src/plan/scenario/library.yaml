# A leader is replaced while it is paused. It then gets new requests, and old messages before any new ones.
deposed-leader:
  - start: { impair: { groups: [[leader], [follower]], how: { delay: 350ms } } }
  - sleep: 700ms
  - sleep-up-to: 1s
  - pause-clients: leader
  - sleep: 300ms
  - start: { pause: { nodes: leader } }
  # Some old replies wait in its sockets, and renew its lease when it resumes. The others are held.
  - sleep: 300ms
  - start: { hold: { nodes: leader, peers: follower, direction: inbound, as: old-messages } }
  - start: { hold: { nodes: leader, peers: others, direction: inbound } }
  - await: new-leader
  - await: { operations: { count: 30, names: [update] } }
  - resume-clients: leader
  - sleep: 30ms
  - stop: pause
  - sleep: 100ms
  - stop: old-messages
  - sleep: 100ms

# A follower misses more updates than a typical log keeps, and must catch up from a snapshot.
follower-needs-snapshot:
  - pause-clients: follower
  - sleep: 100ms
  - start: { partition: { groups: [[follower], [leader, others]] } }
  - await: { operations: { count: 10000, names: [update] } }
  - stop: partition

# A node misses updates, and crashes while it catches up. Installing a snapshot takes rare file operations.
crash-during-catch-up:
  - pause-clients: second
  - start: { partition: { groups: [[second], [first, others]] } }
  - await: { operations: { count: 10000, names: [update], at-most: 8s } }
  - start: { crash-point: { nodes: second, prefer-rare: true } }
  - stop: partition
  - resume-clients: second
  - await: { exit: second }

# A node crashes again while it recovers from a crash.
crash-during-recovery:
  - sleep-up-to: 1s
  - start: { crash-point: { nodes: first, recovery: true } }
  - await: { exit: first }

# A node crashes during an admin command. Clients are idle, so that later writes do not hide the damage.
# A command may end before the crash point, or have nothing to do, so this needs several rounds.
crash-during-action:
  - sleep: 500ms
  - pause-clients: all
  - sleep: 300ms
  - start: { crash-point: { nodes: first, optional: true } }
  - start: { command: { action: any, nodes: first, optional: true } }
  - stop: command
  - await: recovery
  - stop: crash-point
  - await: recovery

# A node joins while the cluster has no leader.
membership-change-during-election:
  - start: { partition: { groups: [[leader], [follower, others]] } }
  - sleep-up-to: 1s
  - start: { join: {} }
  - await: new-leader
  - stop: partition
  - stop: join
  - await: recovery

# One node misses writes. Before it is repaired, a second one loses its disk and the others become unreachable.
disk-loss-before-repair:
  - start: { partition: { groups: [[first], [second, others]], as: outage } }
  - sleep: 1200ms
  - start: { partition: { groups: [[first, second], [others]] } }
  - start: { wipe: { nodes: second } }
  - sleep: 200ms
  - stop: outage
  - stop: wipe
  - sleep: 3s

# A node loses power soon after a clean shutdown, which it must not mistake for another one.
power-loss-after-restart:
  - start: { restart: { nodes: first, lasting: 1s } }
  - sleep: 1s
  - stop: restart
  - await: recovery
  - sleep: 1s
  - start: { power-loss: { nodes: first } }
  - stop: power-loss
  - await: recovery
  - sleep: 1s
