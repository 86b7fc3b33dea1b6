# Version 0.4.0 has deployed this file.
x-skep-mounts: { ./data: volume }
services:
  ignored-keys:
    image: unused
    platform: any/thing
    build: { context: ./missing, platforms: [linux/arm64, linux/amd64] }
    hostname: "{{.Task.ID}}"
    volumes: [./data:/data, /anonymous, /anonymous/below]
    deploy: { replicas: 0 }
  job:
    image: unused
    deploy:
      mode: replicated-job
      labels: { skep.schedule: "0 0 29 2 *", skep.unknown: "" }
      restart_policy: { condition: any, max_attempts: 0 }
