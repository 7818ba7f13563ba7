#!/usr/bin/env bash
# Creates secrets/ with a CA, two random passwords, and each node's certificate and configuration.
set -euo pipefail
cd "$(dirname "$0")"
image=${SCHISM_IMAGE:-schism-store}
docker image inspect "$image" >/dev/null

# Only its owner can enter this directory. The nodes' directories in it are readable, for the user in the containers.
mkdir -m 700 secrets
cd secrets

new_certificate() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "$@"; }

# Writes a new password to the file $1, and prints its hash.
new_password() { openssl rand -hex 24 | tee "$1" | docker run --rm -i "$image" store hash-password; }

default_hash=$(new_password default.password)
admin_hash=$(new_password admin.password)
new_certificate -subj /CN=demo-ca -days 3650 -keyout ca.key -out ca.pem -addext keyUsage=critical,keyCertSign

for node in n1 n2 n3; do
    mkdir "$node"
    cp ca.pem "$node"
    new_certificate -subj "/CN=$node" -days 365 -CA ca.pem -CAkey ca.key -keyout "$node/node.key" -out "$node/node.pem" \
        -addext basicConstraints=CA:false \
        -addext "subjectAltName=DNS:$node.demo.schism,DNS:$node,DNS:localhost,IP:${SCHISM_IP:-127.0.0.1}"
    cat >"$node/node.yaml" <<END
cluster: demo
node: $node
data: /data
listen: { client: 0.0.0.0:6379, peer: 0.0.0.0:6380 }
metrics: 0.0.0.0:9100
members:
  - { node: n1, client: n1:6379, peer: n1:6380 }
  - { node: n2, client: n2:6379, peer: n2:6380 }
  - { node: n3, client: n3:6379, peer: n3:6380 }
default: { policy: register, n: 3, r: 2, w: 2 }
auth:
  users:
    default: { passwords: ["$default_hash"], rights: [read, write] }
    admin: { passwords: ["$admin_hash"], rights: [admin] }
tls:
  clients: { certificate: node.pem, key: node.key }
  peers: { certificate: node.pem, key: node.key, ca: ca.pem }
END
    chmod -R a+rX "$node"
done
