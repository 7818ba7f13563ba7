#!/bin/sh
# Prints what this container resolves, and then what all containers have recorded.
until [ -e /seen/always ] && [ -e /seen/on-failure ] && [ -e /seen/unless-stopped ]; do sleep 0.1; done
for name in worker WORKER "$IMAGE-worker-2" always on-failure unless-stopped init hidden back-alias unknown; do
    echo "$name has $(getent ahostsv4 "$name" | grep -c STREAM) addresses"
done
echo "over TCP: $(RES_OPTIONS=use-vc getent ahostsv4 store | head -1)"
echo "reverse: $(getent hosts 10.213.7.9)"
echo "come first: $(for _ in $(seq 40); do getent ahosts worker | head -1; done | sort -u | wc -l)"
cat /seen/*
