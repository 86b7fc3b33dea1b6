FROM debian:12-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends curl python3 python3-aiohttp python3-asyncpg python3-redis \
 && rm -rf /var/lib/apt/lists/*
WORKDIR /app
COPY . .
ARG VERSION=1
ENV SHOP_VERSION=$VERSION PYTHONUNBUFFERED=1
USER nobody
CMD ["python3", "server.py"]
