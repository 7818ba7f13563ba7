#!/usr/bin/env bash
# Compares the CPU time of a recording and its replay with that of a native run, and times the guest's boot.
#
#   harness/benches/recording.sh SCHISM SUITE…
#
# Needs QEMU, a kernel and the suites' servers. The CPU time includes all processes and the checkers.
set -euo pipefail
schism=$1
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

stamp_lines() {
    while read -r line; do echo "$EPOCHREALTIME $line"; done
}

# measure ARGUMENT…: prints the CPU seconds of a run that has a verdict, and the seconds until its nodes start.
measure() {
    local TIMEFORMAT='%U %S' code=0
    { time "$schism" "$@" 2>&1 | stamp_lines >"$work/output"; } 2>"$work/seconds" || code=$?
    [ $code -le 2 ] || { cat "$work/output" >&2; return 1; }
    awk '{ printf "%f ", $1 + $2 }' "$work/seconds"
    awk 'NR == 1 { first = $1 } / starting / { print $1 - first; exit }' "$work/output"
}

printf '%8s %8s %8s %6s %6s  %s\n' native record replay ratio boot suite
for suite in "${@:2}"; do
    rm -rf "$work/runs"
    native=$(measure run "$suite" --seed 1 --runs "$work/runs")
    record=$(measure run "$suite" --seed 1 --runs "$work/runs" --record)
    replay=$(measure replay --exact "$work"/runs/*/latest --runs "$work/runs")
    awk '{ printf "%8.1f %8.1f %8.1f %6.1f %6.1f  %s\n", $1, $3, $5, $3 / $1, $4, $7 }' <<<"$native $record $replay $suite"
done
