# As written for wurstmeister/kafka, except for the image's name, KAFKA_LOG_DIRS, and the service of ZooKeeper.
services:
  kafka:
    image: highwater
    ports: ["127.0.0.1:9092:9094"]
    volumes: ["data:/kafka"]
    environment:
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_LISTENERS: INSIDE://:9092,OUTSIDE://:9094
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka:9092,OUTSIDE://127.0.0.1:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
      KAFKA_CREATE_TOPICS: orders:1:1,users:6:1:compact
      KAFKA_LOG_DIRS: /kafka
  setup:
    image: highwater
    depends_on: [kafka]
    command: bash -c "kafka-topics.sh --bootstrap-server kafka:9092 --describe --topic users | grep cleanup.policy=compact"
volumes:
  data:
