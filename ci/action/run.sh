#!/usr/bin/env bash
# Turns the inputs of the action into a call of schism. Their variables have a prefix, because the servers under
# test inherit them.
set -euo pipefail
shopt -s extglob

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

read -r -a arguments <<<"${SCHISM_INPUT_ARGUMENTS//[$'\r\n']/ }"
options=()
add() { if [ -n "$2" ]; then options+=("$1=$2"); fi; }
flag() {
    case $2 in
        true) options+=("--$1") ;;
        false | "") ;;
        *) fail "the input \`$1\` takes true or false" ;;
    esac
}
add --results "${SCHISM_INPUT_RESULTS:-$SCHISM_INPUT_NAME-results}"
flag include-secrets "${SCHISM_INPUT_INCLUDE_ALL:-}"

command=${SCHISM_INPUT_COMMAND:-run}
if [ "$command" = merge ]; then
    shards=$SCHISM_INPUT_NAME-shards
    read -r -d '' -a parts <<<"${SCHISM_INPUT_PARTS:-}" || true
    # The only artifact of a download gets no directory with its name, so `stage.sh` has stored that in it.
    only=
    if [ -f "$shards/artifact-name" ]; then only=$(<"$shards/artifact-name"); fi
    directories=("$shards")
    for part in "${parts[@]}"; do
        if [ "$part" = run ]; then infix=; else infix=.$part; fi
        found=("$shards"/*-of-+([0-9])"$infix".attempt-*)
        # The merge reports a directory that does not exist as a missing result.
        [[ -d ${found[0]} || $only == *-of-+([0-9])"$infix".attempt-* ]] || directories+=("$shards/$part")
    done
    exec schism merge "${arguments[@]}" "${options[@]}" -- "${directories[@]}"
fi

add --seeds "$SCHISM_INPUT_SEEDS"
add --shard "$SCHISM_INPUT_SHARD"
add --time-limit "$SCHISM_INPUT_TIME_LIMIT"
add --jobs "$SCHISM_INPUT_JOBS"
add --keep "$SCHISM_INPUT_KEEP"
flag fail-fast "$SCHISM_INPUT_FAIL_FAST"
if [ "$command" = run ]; then
    [ "${#suites[@]}" -gt 0 ] || fail "the input \`suites\` names no suite"
    exec schism run "${arguments[@]}" "${options[@]}" -- "${suites[@]}"
fi
# The arguments come last, because `crash-points` and `up` take a command after `--`.
exec schism "$command" "${options[@]}" "${suites[@]/#-/./-}" "${arguments[@]}"
