#!/usr/bin/env bash
# Turns the inputs of the action into a call of `schism run`. Their variables have a prefix, because the servers under
# test inherit them.
set -euo pipefail

fail() { printf 'error: %s\n' "$*" >&2; exit 254; }

# A line is a file, whose name may have spaces, or words and patterns. A pattern without a match is left as it is, so
# that schism refuses it.
suites=()
while read -r line; do
    if [ -f "$line" ]; then
        suites+=("$line")
    else
        # shellcheck disable=SC2206 # Words are to be split, and patterns expanded.
        suites+=($line)
    fi
done <<<"${SCHISM_INPUT_SUITES//$'\r'/}"
[ "${#suites[@]}" -gt 0 ] || fail "the input \`suites\` names no suite"

read -r -a options <<<"${SCHISM_INPUT_ARGUMENTS//$'\n'/ }"
add() { if [ -n "$2" ]; then options+=("$1=$2"); fi; }
add --results "$SCHISM_INPUT_NAME-results"
add --seeds "$SCHISM_INPUT_SEEDS"
add --shard "$SCHISM_INPUT_SHARD"
add --time-limit "$SCHISM_INPUT_TIME_LIMIT"
add --jobs "$SCHISM_INPUT_JOBS"
add --keep "$SCHISM_INPUT_KEEP"
case $SCHISM_INPUT_FAIL_FAST in
    true) options+=(--fail-fast) ;;
    false | "") ;;
    *) fail "the input \`fail-fast\` takes true or false" ;;
esac

exec schism run "${options[@]}" -- "${suites[@]}"
