# Version 0.3.0 has deployed this file.
x-backup: { target: nas }
x-mounts: [./data]
services:
  ignored-keys:
    image: unused
    container_name: not a name
    network_mode: service:own-keys
    links: [missing]
    profiles: tools
    pull_policy: sometimes
    memswap_limit: much
    volumes: [./data:/data, ../outside:/outside:ro]
    deploy: { replicas: 0 }
  own-keys:
    image: unused
    ports: ["127.0.0.1:9021:80", { host_ip: 10.0.0.0/24, published: 9022, target: 80 }]
    x-backup: true
    deploy: { replicas: 0, update_config: { x-canary: "off" } }
