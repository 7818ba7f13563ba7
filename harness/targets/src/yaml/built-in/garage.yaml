# Garage: an S3 store of the Dynamo family, with up to three replicas and a zone for each node. Conda-forge: garage.
program: garage
version: ["{{program}}", --version]
port: 3900
other-ports: [3901]
# At the level `info`, the API logs every request.
environment: { RUST_LOG: "garage=info,garage_api=warn", NO_COLOR: "1" }
files:
  # A suite's own top-level settings, such as `consistency_mode = "degraded"`. They replace those of base.toml.
  more.toml: ""
  base.toml: |
    metadata_dir = "data/meta"
    data_dir = "data/blocks"
    # Unlike the default, LMDB, this engine is meant to survive an unclean shutdown.
    db_engine = "sqlite"
    replication_factor = {{[members|length, 3]|min}}
    rpc_bind_addr = "{{ip}}:3901"
    rpc_public_addr = "{{ip}}:3901"
    rpc_secret = "{{'1' * 64}}"
    s3_api = { s3_region = "us-east-1", api_bind_addr = "{{ip}}:{{port}}" }
  start.sh: |
    set -eu
    program=$(realpath "$(command -v {{program|quote}})")
    cd {{home|quote}}
    # TOML forbids a repeated key.
    awk -F ' *=' 'NF < 2 || !seen[$1]++' more.toml base.toml >garage.toml
    # Garage saves its peers only once a minute, so a node that restarts earlier would not find them.
    [ ! -e peers.toml ] || cat peers.toml >>garage.toml
    exec "$program" -c garage.toml server
  setup.sh: |
    set -eu
    program=$(realpath "$(command -v {{program|quote}})")
    cd {{home|quote}}
    admin() { RUST_LOG=warn "$program" -c garage.toml "$@"; }
    nodes='{% for m in members %}{{m.node}} {% endfor %}' peers=
    for node in $nodes; do
      peer=$(cd "../$node" && admin node id --quiet)
      peers="$peers'$peer', "
      [ "$node" = {{node}} ] || admin node connect "$peer"
      admin layout assign --zone "$node" --capacity 1G "${peer%@*}"
    done
    for node in $nodes; do echo "bootstrap_peers = [$peers]" >"../$node/peers.toml"; done
    admin layout apply --version 1
    admin key import --yes -n schism GK{{'0' * 24}} {{'0' * 64}}
    admin bucket create schism
    admin bucket allow --read --write --key schism schism
start: [sh, "{{home}}/start.sh"]
setup: [sh, "{{home}}/setup.sh"]
# By itself, anti-entropy runs every ten minutes. This only starts it.
repair: [sh, -c, 'program=$(realpath "$(command -v "$0")") && cd "$1" && RUST_LOG=warn "$program" -c garage.toml repair --yes tables', "{{program}}", "{{home}}"]
stop-signal: SIGTERM
stop-timeout: 1m
client: s3
connection:
  AWS_ENDPOINT_URL: "http://{{ip}}:{{port}}"
  AWS_ACCESS_KEY_ID: "GK{{'0' * 24}}"
  AWS_SECRET_ACCESS_KEY: "{{'0' * 64}}"
  AWS_DEFAULT_REGION: us-east-1
  AWS_REGION: us-east-1
  S3_BUCKET: schism
# Garage has no conditional writes.
operations:
  register: [read, write, delete, read-replica]
  set: [read, add, read-replica]
