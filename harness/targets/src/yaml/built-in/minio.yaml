# MinIO: an erasure-coded S3 store, with one drive on each node. Conda-forge: minio-server.
program: minio
version: ["{{program}}", --version]
port: 9000
environment:
  MINIO_ROOT_USER: "GK{{'0' * 24}}"
  MINIO_ROOT_PASSWORD: "{{'0' * 64}}"
  # The update check, diagnostics and the web console would contact MinIO's servers.
  MINIO_UPDATE: "off"
  MINIO_CALLHOME_ENABLE: "off"
  MINIO_BROWSER: "off"
  # Accepts drives on the root file system, and preallocates less memory.
  MINIO_CI_CD: "1"
  HOME: "{{home}}"
files:
  start.sh: |
    {%- if members|length > 1 %}
    # All nodes must list the same drives.
    nodes=$(dirname {{home|quote}})
    set --{% for m in members %} "http://{{m.ip}}:{{port}}$nodes/{{m.node}}/data"{% endfor %}
    {%- else %}
    set -- {{data|quote}}
    {%- endif %}
    exec {{program|quote}} server --address {{ip}}:{{port}} "$@"
start: [sh, "{{home}}/start.sh"]
# Passes once the node reaches a write quorum of drives.
ready: { http: "http://{{ip}}:{{port}}/minio/health/cluster" }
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
