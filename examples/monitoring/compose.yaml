name: monitoring

services:
  prometheus:
    image: ${PROMETHEUS_IMAGE:-prom/prometheus:v2.53.0}
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=180d
      - --storage.tsdb.retention.size=5GB
    volumes:
      - ./prometheus:/etc/prometheus:ro
      - data:/prometheus
    networks: [default, metrics]
    deploy:
      resources:
        limits:
          memory: 512M

  # Its program does nothing. The label makes each node's skepd answer at this port of the task.
  skepd:
    image: ${BUSYBOX_IMAGE:-busybox:1.36}
    command: [sleep, "2147483647"]
    user: nobody
    stop_signal: SIGKILL
    labels:
      io.skep.metrics-port: "9323"
    networks: [metrics]
    deploy:
      mode: global

networks:
  metrics:
    internal: true

volumes:
  data:
