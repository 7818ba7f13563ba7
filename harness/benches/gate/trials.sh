#!/usr/bin/env bash
# Shows what a gate of 10 % on p99 says of a server with known delays: unchanged, 30 % slower, and with 3 % slow requests.
# Usage: trials.sh SCHISM [TRIALS]
set -eu
schism=$(realpath "$1")
here=$(dirname "$(realpath "$0")")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
cp "$here/known_delay.py" "$here/bench.yaml" .
cp known_delay.py unchanged.py
sed 's/^FACTOR = .*/FACTOR = 1.3/' known_delay.py >slower.py
sed 's/^SLOW_SHARE = .*/SLOW_SHARE = 0.03/' known_delay.py >slow-tail.py
for candidate in unchanged slower slow-tail; do
    for _ in $(seq "${2:-5}"); do
        "$schism" bench bench.yaml --baseline known_delay.py --candidate $candidate.py --tolerance p99=10% >out 2>&1 || true
        printf '%-10s %s\n' $candidate "$(grep '^700/s p99  ' out || cat out)"
    done
done
