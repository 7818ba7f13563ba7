#!/bin/sh
# Builds `client`, `dynamic`, `static` and `image.tar` in the working directory.
set -eu
sources=$(dirname "$0")

compile() { cc -Wall -Wextra -pthread "$sources/socket.c" "$@"; }
server() { compile "$sources/server.c" "$sources/members.c" "$sources/storage.c" "$@"; }
digest() { sha256sum "$1" | cut -c -64; }

cp "$sources/compose.yaml" .
compile "$sources/client.c" -o client
server -o dynamic
server -static -o static

# The image has its own stop signal and two volumes. The server cannot start without the
# subdirectory that one of them is seeded with.
mkdir -p image root/backup root/var/lib/sets/wal
touch root/var/lib/sets/wal/log
server -DSTOP_SIGNAL=SIGUSR1 -o root/server
ldd root/server | grep -o '/[^ ]*' | xargs cp --parents -t root
tar -cf image/layer.tar -C root .
cd image
cat >config <<END
{
  "os": "linux",
  "architecture": "$(uname -m)",
  "rootfs": { "diff_ids": ["sha256:$(digest layer.tar)"] },
  "config": {
    "Entrypoint": ["/server", "/var/lib/sets/wal"],
    "Volumes": { "/backup": {}, "/var/lib/sets": {} },
    "StopSignal": "SIGUSR1"
  }
}
END
echo "[{ \"Config\": \"$(digest config).json\", \"Layers\": [\"layer.tar\"] }]" >manifest.json
mv config "$(digest config).json"
tar -cf ../image.tar .
