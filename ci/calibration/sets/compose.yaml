# The image that build.sh makes, with fixed addresses and a named volume for each node.
x-server: &server
  image: image.tar
  expose: ["7000"]

services:
  n1:
    <<: *server
    command: 172.30.0.11 "${MEMBERS}" ${DEFECT:+--defect=$DEFECT}
    networks: { default: { ipv4_address: 172.30.0.11 } }
    volumes: ["n1:/var/lib/sets"]
  n2:
    <<: *server
    command: 172.30.0.12 "${MEMBERS}" ${DEFECT:+--defect=$DEFECT}
    networks: { default: { ipv4_address: 172.30.0.12 } }
    volumes: ["n2:/var/lib/sets"]
  n3:
    <<: *server
    command: 172.30.0.13 "${MEMBERS}" ${DEFECT:+--defect=$DEFECT}
    networks: { default: { ipv4_address: 172.30.0.13 } }
    volumes: ["n3:/var/lib/sets"]

networks:
  default: { ipam: { config: [{ subnet: 172.30.0.0/16 }] } }
volumes: { n1: {}, n2: {}, n3: {} }
