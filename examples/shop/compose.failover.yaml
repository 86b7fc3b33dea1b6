# The shop for three hosts or more, of which any one may fail. README.md explains it.
services:
  web:
    build: web
    x-routes: [shop.example.com:8000]
    secrets: [db_password]
    depends_on:
      migrate: { condition: service_completed_successfully }
    healthcheck:
      test: curl --fail --silent http://127.0.0.1:8000/health
      start_interval: 1s
    deploy:
      mode: global # Replicas would stay together on the hosts that have survived.
      update_config: { order: start-first }

  migrate:
    extends: { file: compose.yaml, service: migrate }

  redis:
    build: redis

  # Leads each connection to the primary, so the application needs no change.
  db:
    build: failover
    command: haproxy -db -f /etc/shop/haproxy.cfg
    init: true
    networks: [default, members]
    depends_on:
      postgres: { condition: service_healthy }
    healthcheck:
      test: pg_isready --host 127.0.0.1
      <<: &patience # A restart would not help while the members elect a leader.
        start_period: 1h
        start_interval: 1s
        interval: 10s
        retries: 60
    deploy:
      mode: global

  postgres:
    build: failover
    command: start-patroni
    hostname: "postgres-{{.Task.Slot}}"
    networks: [members]
    secrets: [db_password]
    volumes: [postgres:/data]
    depends_on:
      etcd: { condition: service_healthy }
    healthcheck:
      test: patroni-ready
      <<: *patience
    stop_grace_period: 1m
    deploy: &members
      replicas: 3
      placement: { max_replicas_per_node: 1 }

  etcd:
    build: failover
    command: etcd --logger zap --log-level warn
    hostname: "etcd-{{.Task.Slot}}"
    environment:
      ETCD_NAME: "etcd-{{.Task.Slot}}"
      ETCD_DATA_DIR: /data/etcd
      ETCD_INITIAL_CLUSTER: etcd-1=http://etcd-1:2380,etcd-2=http://etcd-2:2380,etcd-3=http://etcd-3:2380
      ETCD_INITIAL_ADVERTISE_PEER_URLS: "http://etcd-{{.Task.Slot}}:2380"
      ETCD_ADVERTISE_CLIENT_URLS: "http://etcd-{{.Task.Slot}}:2379"
      ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
      ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
      ETCD_PRE_VOTE: "true" # A member that returns then causes no election.
      ETCD_ENABLE_V2: "true" # failover/patroni.yaml says why.
    networks: [members]
    volumes: [etcd:/data]
    healthcheck:
      test: curl --fail --silent http://127.0.0.1:2379/health
      <<: *patience
    deploy: *members

networks:
  # The APIs of etcd and Patroni have no passwords here, so the web servers must not reach them.
  members:
    internal: true

volumes:
  postgres:
    name: "${COMPOSE_PROJECT_NAME}_postgres-{{.Task.Slot}}"
    labels:
      skep.backup: "@daily"
      skep.backup.keep: daily=7 weekly=4
  etcd:
    name: "${COMPOSE_PROJECT_NAME}_etcd-{{.Task.Slot}}"

secrets:
  db_password:
    external: true
