# The commands of store.yaml: `write COUNT`, and `check` with the acknowledged keys as input.
set -eu

# With so small a memtable, a few writes cause flushes and a compaction.
schism node --config /dev/stdin <<END &
cluster: test
node: n1
data: $DATA
members: [{ node: n1, client: 127.0.0.1:6379, peer: 127.0.0.1:6380 }]
limits: { memtable-bytes: 4000, deadline-ms: 30000 }
END
node=$!
until redis-cli -e get 0 >/dev/null 2>&1; do kill -0 $node; sleep 0.05; done

value() { printf '%01500d\n' "$1"; }

if [ "$1" = write ]; then
    last=$(redis-cli dbsize)
    for key in $(seq $((last + 1)) $((last + $2))); do
        redis-cli -e set "$key" "$(value "$key")" >/dev/null
        echo "$key"
    done
else
    keys=$(cat)
    expected=$(for key in $keys; do value "$key"; done)
    found=$(for key in $keys; do echo get "$key"; done | redis-cli)
    [ "$found" = "$expected" ] || { echo "an acknowledged write is lost or changed" >&2; exit 1; }
fi
kill $node
wait $node
