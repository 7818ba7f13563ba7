# Causes each kind of repair, and leaves the events and the counters of all processes in two files.
counters() { for node; do on "$node" info | grep -E '^(hints_taken|hints_replayed|read_repairs|merkle_repairs):'; done; }

# Alone, n1 can only store hints, so its counters are final before the kill.
ctl kill n2,n3
on 1 <<<'set "l:\xff\n0 sibling  panicked at" 1'
eventually reports 1 hints_taken:2
on 1 mset $(seq -f 'l:%g 1' 600)
eventually reports 1 hints_taken:1202
# This write is durable after the hints. Its own may be lost in the kill, and those of its key were listed.
on 1 <<<'set "l:\xff\n0 sibling  panicked at" 2'
eventually reports 1 hints_taken:1204
counters 1 >counters
ctl kill n1
ctl heal
ctl await convergence

# n3 gets the writes of n1 only from n2.
ctl partition n1 n3
round=0
read_repair() { on 1 kv.put "l:read$((++round))" 1 W 2 && on 2 kv.get "l:read$round" R ALL && reports 2 'read_repairs:[1-9]'; }
eventually read_repair
for node in 2 3; do
    on 1 kv.put "l:merkle$node" 1 W 2
    on "$node" kv.repair "n$((5 - node))"
done
ctl heal
ctl await convergence

snapshot() {
    counters 1 2 3 >before
    schism logs "$SCHISM_RUN_DIRECTORY" --json >events
    counters 1 2 3 | cmp before
}
eventually snapshot
cat before >>counters
