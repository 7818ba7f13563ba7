# shellcheck shell=bash
# Injects each kind of fault into the bundled store, until its evidence shows an effect.

inject() {
    local operations
    for operations in 20 80 320 1280; do
        ctl "$@"
        ctl await operations $operations
        if prints '"took_effect":true' ctl heal --json; then return; fi
    done
    false
}

inject partition 'shapes=[halves]'
inject impair n1 how.delay=5ms
inject hold n1
inject reset n1
inject port-partition n1 port=7001
inject client-partition n1
inject clock n1 'skews=[{offset: {by: -2s}}]'
inject start '{ kill: { nodes: n1 } }'
inject pause n2
inject crash-loop n2
inject slow-start n2
inject out-of-files n2
inject power-loss n3
inject crash-at n3 'points=[log-written]'
inject disk n3 error.slow-syncs=5ms
inject corruption n4
inject wipe n4
inject rollback n1
inject foreign-disk n2
inject leftover-node n1
inject swap-disks n3,n4

# These end by themselves, and fail without an effect.
ctl restart n1,n2
exits 1 'had no effect' ctl command n1 'run=[no-such-program]'
prints 'no active faults' ctl status

ctl command n1 'run=[touch, applied]' 'undo=[rm, applied]'
test -e applied
ctl heal
test ! -e applied

exits 254 'needs a target with' ctl crash-point n1
exits 254 'cannot be a step' ctl scenario
exits 254 'changes neither' ctl reconfigure
exits 254 'no data centres' ctl lose-datacentre
exits 254 'cannot be combined' ctl file-corruption n1
