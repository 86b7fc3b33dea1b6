services:
  db:
    image: shop-db:1
    secrets: [db_password]
    volumes:
      - data:/var/lib/postgresql/data
    healthcheck:
      test: [CMD, pg_isready, --username, shop]
      interval: 10s
      # After a crash, PostgreSQL first replays its log.
      start_period: 5m
      start_interval: 1s
    stop_grace_period: 1m

  redis:
    image: shop-redis:1

  migrate:
    image: shop-web:${SHOP_VERSION:-1}
    command: [python3, migrate.py]
    secrets: [db_password]
    depends_on:
      db: { condition: service_healthy }
    deploy:
      mode: replicated-job
      restart_policy: { condition: on-failure, delay: 2s, max_attempts: 3 }

  web:
    image: shop-web:${SHOP_VERSION:-1}
    secrets: [db_password]
    ports: ["8080:8000"]
    depends_on:
      migrate: { condition: service_completed_successfully }
      redis: { condition: service_started }
    healthcheck:
      test: [CMD, curl, --fail, --silent, "http://127.0.0.1:8000/health"]
      interval: 10s
      start_period: 1m
      start_interval: 1s
    deploy:
      replicas: 2
      update_config: { order: start-first, failure_action: rollback }

volumes:
  data:

secrets:
  db_password:
    file: ./db-password.txt
