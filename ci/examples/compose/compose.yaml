# Three nodes with TLS and passwords. Run ./setup.sh first; see docs/store/deployment.md.

x-node: &node
  image: ${SCHISM_IMAGE:-schism-store}
  init: true
  # Not `always`: a decommissioned node exits with 0, and must stay down.
  restart: on-failure
  stop_grace_period: 30s
  healthcheck:
    # The image has no HTTP client.
    test:
      - CMD
      - bash
      - -c
      - exec 3<>/dev/tcp/127.0.0.1/9100 && printf 'GET /ready HTTP/1.0\r\n\r\n' >&3 && grep -x ok <&3
    interval: 2s
    start_period: 1m

services:
  n1:
    <<: *node
    ports: ["${SCHISM_IP:-127.0.0.1}:7001:6379"]
    volumes: ["./secrets/n1:/etc/schism:ro", "n1:/data"]
  n2:
    <<: *node
    ports: ["${SCHISM_IP:-127.0.0.1}:7002:6379"]
    volumes: ["./secrets/n2:/etc/schism:ro", "n2:/data"]
  n3:
    <<: *node
    ports: ["${SCHISM_IP:-127.0.0.1}:7003:6379"]
    volumes: ["./secrets/n3:/etc/schism:ro", "n3:/data"]

volumes:
  n1:
  n2:
  n3:
