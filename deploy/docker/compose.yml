# A three-node cluster for trying out Arion, with a meta server and a replica server on each node.
#
#   docker compose -f deploy/docker/compose.yml up --build
#   docker compose -f deploy/docker/compose.yml exec meta1 arion shell --meta 172.30.34.11:34601
#
# The console is at http://localhost:34601/console/, and read-only: make changes with the shell.
# Servers advertise their container IP addresses. On Linux these are reachable from the host;
# on other systems, run clients in a container on the same network.
name: arion

x-server: &server
  image: arion
  # meta1 builds the image for all.
  pull_policy: never
  restart: unless-stopped
  # Leaders move to other servers before one stops.
  stop_grace_period: 1m

x-settings: &settings
  ARION_NODE_DIR: /data
  # There are no logins: anyone who can reach a container has full access. Remove this if you add certificates.
  ARION_TLS_MODE: accept
  # Without this, each server would size its caches for half of the machine's memory.
  ARION_SERVERS_PER_MACHINE: 6
  ARION_META_SERVERS: 172.30.34.11:34601,172.30.34.12:34601,172.30.34.13:34601

services:
  meta1:
    <<: *server
    build: {context: ../.., dockerfile: deploy/docker/Dockerfile}
    command: [meta]
    environment: {<<: *settings, ARION_RPC_LISTEN: "172.30.34.11:34601"}
    networks: {arion: {ipv4_address: 172.30.34.11}}
    volumes: ["meta1:/data"]
    ports: ["127.0.0.1:34601:34601"]
  meta2:
    <<: *server
    command: [meta]
    environment: {<<: *settings, ARION_RPC_LISTEN: "172.30.34.12:34601"}
    networks: {arion: {ipv4_address: 172.30.34.12}}
    volumes: ["meta2:/data"]
  meta3:
    <<: *server
    command: [meta]
    environment: {<<: *settings, ARION_RPC_LISTEN: "172.30.34.13:34601"}
    networks: {arion: {ipv4_address: 172.30.34.13}}
    volumes: ["meta3:/data"]
  replica1:
    <<: *server
    command: [replica]
    environment: {<<: *settings, ARION_RPC_LISTEN: "172.30.34.21:34801"}
    networks: {arion: {ipv4_address: 172.30.34.21}}
    volumes: ["replica1:/data"]
  replica2:
    <<: *server
    command: [replica]
    environment: {<<: *settings, ARION_RPC_LISTEN: "172.30.34.22:34801"}
    networks: {arion: {ipv4_address: 172.30.34.22}}
    volumes: ["replica2:/data"]
  replica3:
    <<: *server
    command: [replica]
    environment: {<<: *settings, ARION_RPC_LISTEN: "172.30.34.23:34801"}
    networks: {arion: {ipv4_address: 172.30.34.23}}
    volumes: ["replica3:/data"]

networks:
  arion:
    ipam: {config: [{subnet: 172.30.34.0/24}]}

volumes: {meta1: , meta2: , meta3: , replica1: , replica2: , replica3: }
