# Version 0.2.0 has deployed this file.
services:
  own-keys:
    image: unused
    x-routes: { api: "${UNSET:?}" }
    x-access-log: { format: json }
    deploy: { replicas: 0, update_config: { x-canary: { steps: [10, 50] } } }
  ignored-keys:
    image: unused
    build: { context: ., args: [{ A: b }], labels: [{ a: b }], ssh: [default] }
    volumes: [{ type: bind, source: /tmp, target: /host, bind: { recursive: true } }]
    ports: [{ host_ip: "*", published: 9011, target: 80 }]
    shm_size: much
    pid: service:own-keys
    security_opt: ["label:type:web_t"]
    deploy: { replicas: 0 }
