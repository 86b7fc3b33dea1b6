services:
  site:
    build:
      context: site
      args:
        - VERSION=${VERSION:-1}
    restart: unless-stopped
    ports:
      - "8080:80"
    environment:
      DB_PASSWORD: ${DB_PASSWORD}
    volumes:
      - ./uploads:/var/lib/wordpress/wp-content/uploads
      - ./config/config-default.php:/etc/wordpress/config-default.php:ro
    depends_on:
      db:
        condition: service_healthy
    deploy:
      replicas: ${REPLICAS:-1}

  db:
    build: mariadb
    container_name: blog-mysql
    restart: unless-stopped
    mem_limit: 1g
    environment:
      DB_PASSWORD: ${DB_PASSWORD}
    volumes:
      - ./db:/var/lib/mysql
    healthcheck:
      test: ["CMD", "mariadb-admin", "ping"]
      interval: 2s
      start_period: 3m
