# Three nodes on one machine, for development: docker compose -f deploy/compose.yaml up --build
# See docs/deployment.md#docker-compose.
#
# Clients on the host use 127.0.0.1:9192, :9292 and :9392. Other containers use highwater-1:9092 and so on.
# No node depends on another, because a new cluster needs all three at once.

x-node: &node
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  restart: unless-stopped
  stop_grace_period: 60s
  ulimits:
    nofile: 100000

x-cluster: &cluster
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@highwater-1:9093,2@highwater-2:9093,3@highwater-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENERS: INTERNAL://:9092,HOST://:9094,CONTROLLER://:9093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_DEFAULT_REPLICATION_FACTOR: "3"
  KAFKA_MIN_INSYNC_REPLICAS: "2"

services:
  highwater-1:
    <<: *node
    environment:
      <<: *cluster
      KAFKA_NODE_ID: "1"
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://highwater-1:9092,HOST://127.0.0.1:9192
    ports:
      - "127.0.0.1:9192:9094"
      - "127.0.0.1:9194:9644"
    volumes:
      - data-1:/var/lib/highwater

  highwater-2:
    <<: *node
    environment:
      <<: *cluster
      KAFKA_NODE_ID: "2"
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://highwater-2:9092,HOST://127.0.0.1:9292
    ports:
      - "127.0.0.1:9292:9094"
      - "127.0.0.1:9294:9644"
    volumes:
      - data-2:/var/lib/highwater

  highwater-3:
    <<: *node
    environment:
      <<: *cluster
      KAFKA_NODE_ID: "3"
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://highwater-3:9092,HOST://127.0.0.1:9392
    ports:
      - "127.0.0.1:9392:9094"
      - "127.0.0.1:9394:9644"
    volumes:
      - data-3:/var/lib/highwater

volumes:
  data-1:
  data-2:
  data-3:
