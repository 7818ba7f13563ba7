#!/bin/sh
# Runs four shards side by side, and joins them. The exit code is that of the merge.
results=schism-results
mkdir "$results" || exit 255
for shard in 1 2 3 4; do
    schism run suite.yaml --seeds 1..20 --time-limit 20m --jobs 1 \
        --shard "$shard/4" --results "$results/shards/$shard" >/dev/null &
done
wait
schism merge "$results/shards" --results "$results/merged"
