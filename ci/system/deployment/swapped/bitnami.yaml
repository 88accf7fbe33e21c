# As written for bitnami/kafka, except for the image's name.
services:
  kafka:
    image: highwater
    user: "1001"
    command: bash -c "/opt/bitnami/scripts/kafka/setup.sh && exec /opt/bitnami/scripts/kafka/run.sh"
    ports: ["127.0.0.1:9092:9094"]
    volumes: ["data:/bitnami"]
    environment:
      ALLOW_PLAINTEXT_LISTENER: "yes"
      KAFKA_CFG_NODE_ID: 0
      KAFKA_CFG_PROCESS_ROLES: controller,broker
      KAFKA_CFG_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093,EXTERNAL://:9094
      KAFKA_CFG_ADVERTISED_LISTENERS: PLAINTEXT://:9092,EXTERNAL://127.0.0.1:9092
      KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,EXTERNAL:PLAINTEXT,PLAINTEXT:PLAINTEXT
      KAFKA_CFG_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: 0@kafka:9093
      KAFKA_CFG_AUTO_CREATE_TOPICS_ENABLE: "false"
    healthcheck:
      test: kafka-topics.sh --list --bootstrap-server :9092
      start_period: 1m
  setup:
    image: highwater
    depends_on: {kafka: {condition: service_healthy}}
    working_dir: /opt/bitnami/kafka/bin
    command: sh -c "./kafka-topics.sh --bootstrap-server kafka:9092 --create --if-not-exists --topic orders --partitions 2"
volumes:
  data:
