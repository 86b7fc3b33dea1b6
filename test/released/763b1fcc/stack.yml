# Version 0.7.0 has deployed this file.
services:
  database-by-label:
    image: unused
    environment: { PGDATA: /scratch/pg }
    volumes: [rows:/rows, { type: tmpfs, target: /scratch }]
    deploy: { replicas: 0, labels: { skep.database: "true", skep.host-paths: free } }
  swap:
    image: unused
    memswap_limit: -1
    mem_swappiness: 0
    deploy:
      replicas: 0
      resources: { limits: { memory: 64m } }
      update_config: { order: start-first, failure_action: continue }
volumes:
  rows:
