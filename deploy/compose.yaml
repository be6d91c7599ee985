# Elanus on one Docker host. There is a single copy of the data, so this is not highly available.
# Choose `--profile standalone` for one container, `--profile nodes` for a cluster of three processes with all roles, or
# `--profile roles` for one process per role and Kafka.
# Define CLUSTER_SECRET, ROOT_PASSWORD and S3_SECRET_KEY in the environment or in deploy/.env. Compose requires all three with any profile.
name: elanus

x-server: &server
  image: elanus:0.1.0
  pull_policy: never
  environment: &server-environment
    ELANUS_PROXY_BIND: 0.0.0.0
    ELANUS_MANAGEMENT_BIND: 0.0.0.0
    ELANUS_COMMON_SECURITY_AUTHORIZATIONENABLED: "true"
    ELANUS_COMMON_SECURITY_DEFAULTROOTPASSWORD: ${ROOT_PASSWORD:?set it to the password of the user root}
    ELANUS_COMMON_GRACEFULSTOPTIMEOUT: 30s
    ELANUS_MEMORY_BUDGETMB: ${MEMORY_BUDGET_MB:-1024}
    # For the download of models. Each is passed on only if it is set.
    HF_ENDPOINT:
    HTTPS_PROXY:
    NO_PROXY:
  stop_grace_period: 45s
  restart: unless-stopped
  read_only: true
  # Compression libraries and models unpack their native code here.
  tmpfs: ["/tmp:exec"]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-role: &role
  <<: *server
  profiles: [roles]
  # Each container advertises its own host name, so that `--scale querynode=3` works.
  entrypoint: [bash, -c, 'ELANUS_CLUSTER_ADDRESS=$$HOSTNAME exec elanus "$$@"', elanus]
  environment: &environment
    <<: *server-environment
    ELANUS_ETCD_ENDPOINTS: etcd:2379
    ELANUS_KAFKA_BROKERLIST: kafka:9092
    ELANUS_MINIO_ADDRESS: s3:9000
    ELANUS_MINIO_ACCESSKEYID: elanus
    ELANUS_MINIO_SECRETACCESSKEY: ${S3_SECRET_KEY:?set it to a random string}
    ELANUS_MINIO_BUCKETNAME: elanus
    ELANUS_CLUSTER_BIND: 0.0.0.0
    ELANUS_CLUSTER_SECRET: ${CLUSTER_SECRET:?set it to at least 16 random characters}
  depends_on:
    etcd: {condition: service_healthy}
    kafka: {condition: service_healthy}
    s3: {condition: service_started}

x-node: &node
  <<: *role
  profiles: [nodes]
  command: [node]
  environment:
    <<: *environment
    ELANUS_MQ_TYPE: object
  depends_on:
    etcd: {condition: service_healthy}
    s3: {condition: service_started}

services:
  standalone:
    <<: *server
    profiles: [standalone]
    command: [standalone, --data, /var/lib/elanus/data]
    build: {context: .., dockerfile: deploy/Dockerfile}
    ports: ["127.0.0.1:19530:19530", "127.0.0.1:9091:9091"]
    volumes: ["standalone:/var/lib/elanus"]

  node-1:
    <<: *node
    build: {context: .., dockerfile: deploy/Dockerfile}
    ports: ["127.0.0.1:19530:19530", "127.0.0.1:9091:9091"]
  node-2:
    <<: *node
    ports: ["127.0.0.1:19531:19530"]
  node-3:
    <<: *node
    ports: ["127.0.0.1:19532:19530"]

  coordinator:
    <<: *role
    command: [coordinator]
    # Builds the image of all roles.
    build: {context: .., dockerfile: deploy/Dockerfile}
  proxy:
    <<: *role
    command: [proxy]
    ports: ["127.0.0.1:19530:19530", "127.0.0.1:9091:9091"]
  streamingnode:
    <<: *role
    command: [streamingnode]
  querynode:
    <<: *role
    command: [querynode]
  datanode:
    <<: *role
    command: [datanode]

  etcd:
    profiles: [nodes, roles]
    build:
      dockerfile_inline: |
        FROM debian:bookworm-slim
        RUN apt-get update && apt-get install -y --no-install-recommends etcd-server etcd-client
    command:
      - etcd
      - --data-dir=/data/etcd
      - --listen-client-urls=http://0.0.0.0:2379
      - --advertise-client-urls=http://etcd:2379
      - --auto-compaction-mode=periodic
      - --auto-compaction-retention=10m
    volumes: ["etcd:/data"]
    restart: unless-stopped
    healthcheck:
      test: [CMD, etcdctl, endpoint, health]
      interval: 5s
      start_period: 30s

  kafka:
    profiles: [roles]
    image: apache/kafka:4.3.1
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://localhost:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      # The only broker must sync every record, also of existing topics, to survive a power failure.
      KAFKA_LOG_FLUSH_INTERVAL_MESSAGES: 1
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
      KAFKA_SOCKET_REQUEST_MAX_BYTES: 209715200
    volumes: ["kafka:/var/lib/kafka/data"]
    restart: unless-stopped
    healthcheck:
      test: [CMD, bash, -c, ": </dev/tcp/127.0.0.1/9092"]
      interval: 5s
      start_period: 60s

  s3:
    profiles: [nodes, roles]
    image: versity/versitygw:v1.8.0
    command: [--port, ":9000", --quiet, posix, /data]
    environment:
      ROOT_ACCESS_KEY: elanus
      ROOT_SECRET_KEY: ${S3_SECRET_KEY:?set it to a random string}
    volumes: ["s3:/data"]
    restart: unless-stopped

volumes:
  standalone:
  etcd:
  kafka:
  s3:
