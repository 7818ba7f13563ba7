# The faults that an exploration draws from, by the names that its page shows. `weight` says how often.
cut in two: { weight: 4, spec: { partition: { shapes: [halves, isolate], every: 500ms, lasting: 1400ms } } }
uneven cut: { weight: 3, spec: { partition: { shapes: [one-way, random], every: 500ms, lasting: 1400ms } } }
bridge: { weight: 1, spec: { partition: { shapes: [bridge, swizzle], every: 500ms, lasting: 1400ms } } }
all links cut: { weight: 1, spec: { partition: { shapes: [shatter], every: 900ms, lasting: 1s } } }
slow links: { weight: 3, spec: { impair: { links: [isolate, one-way, random, shatter], how: { delay: 20ms, jitter: 15ms }, every: 300ms, lasting: 1500ms } } }
late replies: { weight: 1, spec: { impair: { links: [isolate, one-way], how: { delay: 250ms, jitter: 100ms }, every: 500ms, lasting: 1400ms } } }
lost packets: { weight: 1, spec: { impair: { links: [isolate, random], like: flaky, every: 500ms, lasting: 1400ms } } }
wrong clock: { weight: 4, spec: { clock: { skews: [{ offset: { by: -1h } }, { offset: { by: 1h } }, { strobe: { by: 300ms, every: 20ms } }], every: 300ms, lasting: 600ms } } }
kill one: { weight: 4, spec: { kill: { every: 800ms, lasting: 500ms } } }
kill one node again and again: { weight: 2, spec: { kill: { nodes: [n1], every: 600ms, lasting: 100ms } } }
kill most: { weight: 1, spec: { kill: { at-once: majority, every: 900ms, lasting: 1s } } }
kill all: { weight: 2, spec: { kill: { at-once: all, every: 1200ms, lasting: 100ms } } }
rolling restart: { weight: 1, spec: { restart: { at: 500ms, lasting: 3s } } }
pause: { weight: 2, spec: { pause: { every: 700ms, lasting: 1200ms } } }
kills while starting: { weight: 1, spec: { storm: { every: 1s, lasting: 600ms } } }
slow start: { weight: 1, spec: { slow-start: { every: 1s, lasting: 800ms } } }
out of files: { weight: 1, spec: { out-of-files: { every: 1s, lasting: 800ms } } }
power loss of one: { weight: 1, spec: { power-loss: { every: 800ms, lasting: 200ms } } }
power loss of all: { weight: 3, spec: { power-loss: { at-once: all, every: 1200ms, lasting: 100ms } } }
crash in the log: { weight: 2, spec: { crash-at: { points: [log-torn, log-written, log-synced], every: 600ms, lasting: 300ms } } }
crash in a flush or merge: { weight: 2, spec: { crash-at: { points: [table-synced, manifest-synced, manifest-renamed, log-removed], power-loss: true, every: 500ms, lasting: 600ms } } }
slow disk: { weight: 1, spec: { disk: { trouble: { slow-syncs: 30ms }, every: 400ms, lasting: 1500ms } } }
slow disk and power loss: { weight: 3, spec: { disk: { trouble: { slow-syncs: 30ms }, power-loss: true, every: 400ms, lasting: 900ms } } }
failing fsyncs: { weight: 1, spec: { disk: { trouble: { failing-syncs: 0.5 }, every: 900ms, lasting: 400ms } } }
failing writes: { weight: 1, spec: { disk: { trouble: { failing-writes: 0.2 }, every: 900ms, lasting: 400ms } } }
full disk: { weight: 1, spec: { disk: { trouble: full, every: 900ms, lasting: 400ms } } }
damaged table: { weight: 4, spec: { damage: { files: table, every: 600ms, lasting: 600ms } } }
lost disk: { weight: 6, spec: { wipe: { every: 1200ms, lasting: 300ms } } }
swapped disks: { weight: 1, spec: { swap-disks: { at: 1s, lasting: 500ms } } }
restart with other weights: { weight: 1, spec: { reconfigure: { weights: { n1: 4 }, at: 1s, lasting: 100ms } } }
restart with an emptied node: { weight: 1, spec: { reconfigure: { weights: { n2: 0 }, at: 2s, lasting: 100ms } } }
join: { weight: 16, spec: { join: { at: 500ms, lasting: 6s } } }
leave: { weight: 12, spec: { leave: { at: 500ms, lasting: 6s } } }
remove: { weight: 12, spec: { remove: { at: 500ms, lasting: 8s } } }
replace: { weight: 12, spec: { replace: { at: 500ms, lasting: 6s } } }
reweigh: { weight: 12, spec: { reweigh: { weight: 3, at: 500ms, lasting: 6s } } }
