#!/usr/bin/env bash
# Names the directories and the artifact of a job. An artifact has the attempt in its name, so that a job that is run
# again adds its results to the earlier ones instead of replacing them.
set -euo pipefail

fail() { printf 'error: %s\n' "$*" >&2; exit 254; }

[[ $NAME =~ ^[A-Za-z0-9][A-Za-z0-9_-]*$ ]] || fail "the input \`name\` takes letters, digits, - and _"
[[ ${SHARD:=1/1} =~ ^[0-9]+/[0-9]+$ ]] || fail "the input \`shard\` takes two numbers, such as 2/4"
case $COMMAND in
    run) part=shard-${SHARD/\//-of-} ;;
    merge) part=merged ;;
    *) fail "the input \`command\` takes run or merge" ;;
esac

{
    echo "results=$PWD/$NAME-results"
    echo "shards=$PWD/$NAME-shards"
    echo "artifact=$NAME.$part.attempt-$GITHUB_RUN_ATTEMPT"
} >>"$GITHUB_OUTPUT"
