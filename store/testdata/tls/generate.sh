#!/usr/bin/env bash
# Replaces the test certificates. Their common private key is public, so use them only in tests.
set -euo pipefail
out=$(realpath "$(dirname "$0")")
scratch=$(mktemp -d)
trap 'rm -r "$scratch"' EXIT
cd "$scratch"
touch index
printf '%s\n' '[ca]' default_ca=ca database=index new_certs_dir=. default_md=sha256 unique_subject=no \
    rand_serial=yes copy_extensions=copy policy=names '[names]' commonName=supplied >config

new_key() { openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$1"; }

# sign NAME KEY EXTENSION END_YEAR OPTION…
sign() {
    openssl req -new -subj "/CN=$1" -key "$2" -addext "$3" -out request
    openssl ca -batch -notext -config config -in request -keyfile ca.key -out "$out/$1.pem" \
        -startdate 20200101000000Z -enddate "${4}0101000000Z" "${@:5}"
}

# issue NAME DNS_NAME END_YEAR
issue() { sign "$1" "$out/key.pem" "subjectAltName=DNS:$2,DNS:localhost" "$3" -cert "$out/$ca-ca.pem"; }

new_key "$out/key.pem"
for ca in b a; do
    new_key ca.key
    sign "$ca-ca" ca.key basicConstraints=critical,CA:true 2130 -selfsign
    for node in n1 n2 n3; do issue "$ca-$node" "$node.test.schism" 2130; done
done
issue a-expired n2.test.schism 2021
issue a-client n2 2130
sign a-intermediate "$out/key.pem" basicConstraints=critical,CA:true 2130 -cert "$out/a-ca.pem"
cat "$out/a-ca.pem" "$out/b-ca.pem" >"$out/ab-ca.pem"
