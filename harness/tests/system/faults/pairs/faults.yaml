# Every built-in fault, by family. Each entry of a family is paired with each other one, and with itself.
# A and B stand for two nodes. The scripts derive the expected effect from the options, and fail on an unknown one.
links:
  - partition: { groups: [[A], [B]] }
  - partition: { groups: [[A], [B]], direction: outbound }
  - impair: { groups: [[A], [B]], how: { delay: 60ms } }
  # Longer than the test waits for a link to recover, so that any remainder of it shows.
  - impair: { groups: [[A], [B]], how: { delay: 50s } }
  - impair: { groups: [[A], [B]], how: { loss: 0.5 } }
  - impair: { groups: [[A], [B]], how: { rate: 200000 } }
  - hold: { nodes: [A], peers: [B], direction: outbound }
  - port-partition: { groups: [[A], [B]], port: 7001 }
  - reset: { groups: [[A], [B]] }
  - client-partition: { nodes: [A], drop: replies }
  - impair: { nodes: [A], clients: true, how: { delay: 60ms } }
  - reset: { nodes: [A], clients: true }
clocks:
  - clock: { nodes: [A], skews: [{ offset: { by: 100h } }] }
  - clock: { nodes: [A], skews: [{ jump: { by: -1000h, after: 50ms } }] }
  - clock: { nodes: [A], skews: [{ drift: { ppm: 1000000000 } }] }
  - clock: { nodes: [A], skews: [{ strobe: { by: 10000h, back-to: -30000h, every: 23ms } }] }
disks:
  - disk: { nodes: [A], error: { failing-writes: 1 } }
  - disk: { nodes: [A], error: { failing-syncs: 1 } }
  - disk: { nodes: [A], error: full }
  - disk: { nodes: [A], error: { slow-syncs: 100ms } }
  - crash-point: { nodes: [A], files: trap, nth: 1 }
  - out-of-files: { nodes: [A] }
# These stop a node, replace its data, change the members, or run other faults.
unpaired:
  [kill, restart, pause, crash-loop, slow-start, power-loss, crash-at, corruption, wipe, swap-disks, reconfigure,
   lose-datacentre, join, leave, remove, replace, reweigh, rollback, command, file-corruption, scenario,
   foreign-disk, leftover-node]
