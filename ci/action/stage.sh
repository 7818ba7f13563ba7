#!/usr/bin/env bash
# Copies the results to the directory that is uploaded. Whatever fails, that gets a record, so that a merge fails too.
set -euo pipefail

record_problem() {
    mkdir -p "$UPLOAD/problem"
    printf '{"format": 5, "calls": [], "unread": ["%s %s; see the log of its job."]}\n' "${RESULTS##*/}" "$1" \
        >"$UPLOAD/problem/batch.json"
}

# Data directories of nodes are large, and no artifact can hold a name with one of these characters.
copy() (
    cd "$RESULTS" &&
        find . -regextype posix-extended \( \
            -name $'*[":<>|*?\r\n]*' -o -regex '\./(crash-points|explore)/scratch[^/]*' -o \
            -regex '\./.+/(volumes|nodes/[^/]+/[^/]+)' ! -name '*.log' ! -regex '\./.+/(cause-[0-9]+/data|recording)/.*' \
            \) -prune -o -type f -exec cp --parents -t "$UPLOAD" {} +
)

mkdir -p "$UPLOAD"
printf '%s\n' "${ARTIFACT:-}" >"$UPLOAD/artifact-name"

# A command that was killed has not withheld its secrets.
options=()
if [ "$INCLUDE_ALL" = true ]; then options+=(--include-secrets); fi

if [ ! -f "$RESULTS/batch.json" ]; then
    record_problem "was not written"
elif ! schism withhold "${options[@]}" "$RESULTS" || ! copy; then
    record_problem "could not be copied for the upload"
    exit 255
fi
