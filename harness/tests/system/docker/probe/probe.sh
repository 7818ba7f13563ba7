#!/bin/sh
# Records what this container sees, and then runs its arguments.
try() { if (eval "$1") >/dev/null 2>&1; then echo "works: $1"; else echo "fails: $1"; fi; }

umask 0
hostname >>/seen/order
{
    echo "== $(hostname) runs as $(id -u):$(id -g) in $PWD: $*"
    env | grep -v '^SCHISM_\|^ANTITHESIS_' | sort
    if [ "$(hostname)" != init ]; then
        for name in db primary store db.${IMAGE}_default $IMAGE-db; do
            echo "$name: $(getent ahostsv4 "$name" | head -1 | cut -d' ' -f1)"
        done
    fi
    find /data /mnt /scratch /run/secrets | sort
    # A secret itself would be masked in the log.
    cksum /run/secrets/key
    cat /mnt/settings
    ls /sys/class/net
    for habit in ': >/data/new' ': >/data/inner/new' 'cat /mnt/file && : >>/mnt/file' ': >/dev/shm/new' \
        ': >>/proc/1/fd/1' 'id app' 'hostname -i | grep ^10.213.7' 'grep outside /etc/hosts' 'cat /etc/resolv.conf' \
        'grep -E "^eth0\s00000000" /proc/net/route' 'ls /sys/fs/cgroup/*' 'test -w /proc/sys/vm/swappiness'; do
        try "$habit"
    done
} >/tmp/report 2>/dev/null
flock /seen cp /tmp/report "/seen/$(hostname)"
touch /tmp/done
exec "$@"
