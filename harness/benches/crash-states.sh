#!/usr/bin/env bash
# Compares the crash states per CPU second on SQLite with those of a release that makes a live run for each.
#
#   harness/benches/crash-states.sh SCHISM OLD_SCHISM
#
# Needs a C compiler, SQLite's headers and python3. The CPU time includes the recording and all processes.
set -euo pipefail
new=$(realpath "$1") old=$(realpath "$2") examples=$(realpath "$(dirname "$0")/../../ci/examples")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
cp "$examples"/storage-engine/{server.py,client.py} .
cp "$examples/storage-engine/sqlite.yaml" server.yaml
cc -O2 -o sqlite "$examples/crash-commands/sqlite.c" -lsqlite3
cp "$examples/crash-commands/sqlite.yaml" write.yaml
sed '/^write:/d' write.yaml >short.yaml
sed 's/, 50]/, 500]/' short.yaml >long.yaml

# measure NAME SCHISM ARGUMENT…: prints the name, the distinct states, and the wall, user and system time.
measure() {
    local TIMEFORMAT='%R %U %S'
    { time "$2" crash-points "${@:3}" >output 2>&1; } 2>seconds || { cat output >&2; exit 1; }
    echo "$1 $(tr -s '\n ' ' ' <output | grep -oE '(; tried|Distinct states:) [0-9]+' | grep -oE '[0-9]+') $(<seconds)"
}

{
    measure old-server "$old" server.yaml --depth 2
    measure server "$new" server.yaml --depth 2
    measure check+write "$new" write.yaml --depth 1000
    measure check "$new" short.yaml --depth 1000
    measure check-10x "$new" long.yaml --depth 1000
} | awk '{ cpu = $4 + $5; if (NR == 1) base = $2 / cpu
    printf "%-12s %6d states %7.1f per CPU s %7.1f ms each %6.1f times %4.1f cores\n", $1, $2, $2 / cpu, 1000 * cpu / $2, $2 / cpu / base, cpu / $3 }'
