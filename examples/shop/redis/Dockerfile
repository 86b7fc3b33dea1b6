FROM debian:12-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends redis-server \
 && rm -rf /var/lib/apt/lists/*
USER redis
# Redis only passes messages on, so it saves nothing. Only the stack's own network reaches it.
CMD ["redis-server", "--save", "", "--protected-mode", "no"]
