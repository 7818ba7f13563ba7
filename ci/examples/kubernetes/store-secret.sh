#!/usr/bin/env bash
# Creates the Secret of store.yaml: two random passwords, and one certificate for all pods. Needs schism and OpenSSL 3.
# Arguments, such as --namespace, go to kubectl.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/secret"

(
    cd "$work/secret"
    certify=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650)
    "${certify[@]}" -subj /CN=demo-ca -keyout ../ca.key -out ca.pem -addext keyUsage=critical,keyCertSign
    "${certify[@]}" -subj /CN=store -keyout node.key -out node.pem -CA ca.pem -CAkey ../ca.key \
        -addext basicConstraints=CA:false -addext 'subjectAltName=DNS:*.demo.schism'

    printf 'auth:\n  users:\n' >auth.yaml
    for entry in default:read,write admin:admin; do
        user=${entry%:*}
        printf %s "$(openssl rand -hex 24)" >"$user.password"
        hash=$("${SCHISM:-schism}" store hash-password <"$user.password")
        echo "    $user: { passwords: ['$hash'], rights: [${entry#*:}] }" >>auth.yaml
    done
)
kubectl "$@" create secret generic store --from-file "$work/secret"
