#!/usr/bin/env bash
# Times `schism up` of the bundled store until its command starts, and whole calls of `schism ctl partition`.
#
#   harness/benches/live.sh SCHISM [OPTION OF UP…]
set -euo pipefail
export LC_ALL=C

schism=$(realpath "$1")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

cat >session <<'END'
echo "$1 $EPOCHREALTIME" >>up
for _ in {1..10}; do
    start=$EPOCHREALTIME
    schism ctl partition n1,n2 n3,n4,n5
    echo "$start $EPOCHREALTIME" >>partition
    schism ctl heal
done
END

for _ in {1..10}; do
    "$schism" up "${@:2}" -- bash -e session "$EPOCHREALTIME" >output 2>&1 || { cat output >&2; exit 1; }
done

for call in up partition; do
    awk '{ print ($2 - $1) * 1000 }' $call | sort -n | awk -v call=$call '{ ms[NR] = $1 }
        END { printf "%-10s median %6.1f ms, maximum %6.1f ms, %d calls\n", call, ms[int((NR + 1) / 2)], ms[NR], NR }'
done
