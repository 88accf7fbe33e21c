# As written for confluentinc/cp-kafka, except for the image's name.
services:
  kafka:
    image: highwater
    ports: ["127.0.0.1:9092:9092"]
    volumes: ["data:/var/lib/kafka/data", "logs:/var/lib/kafka/log", "secrets:/etc/kafka/secrets"]
    command:
      - bash
      - -c
      - |
        cd /var/lib/kafka/data
        [ -s id ] || kafka-storage random-uuid >id
        CLUSTER_ID=$$(cat id) exec /etc/confluent/docker/run
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://kafka:29092,CONTROLLER://kafka:29093,PLAINTEXT_HOST://0.0.0.0:9092
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:29092,PLAINTEXT_HOST://127.0.0.1:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:29093
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
    healthcheck:
      test: nc -z localhost 9092 && echo >/dev/tcp/localhost/9092
      start_period: 1m
  setup:
    image: highwater
    depends_on: {kafka: {condition: service_healthy}}
    entrypoint: [/bin/bash, -ec]
    command:
      - |
        cub kafka-ready -b kafka:29092 1 30
        for topic in {orders,samples}; do
          /usr/bin/kafka-topics --bootstrap-server kafka:29092 --create --if-not-exists --topic $$topic --replication-factor 1
        done
        echo sample | kafka-console-producer --bootstrap-server kafka:29092 --topic samples
        highwater consume samples -b kafka:29092 | grep -x sample
volumes:
  data:
  logs:
  secrets:
