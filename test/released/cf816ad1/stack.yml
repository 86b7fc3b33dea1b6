# Version 0.5.0 has deployed this file.
services:
  own-keys:
    image: unused
    x-routes: ["odd.test:80,compress,deny=192.0.2.0/24"]
    environment: { COLOUR: "#fff", EMPTY: "", PRICE: "$$5" }
    volumes: [shared:/one, shared:/two:ro, /anonymous]
    deploy: { replicas: 0, restart_policy: { condition: none, delay: 0s, window: 0s } }
  second-writer:
    image: unused
    volumes: [shared:/data]
    deploy: { replicas: 0, endpoint_mode: dnsrr, update_config: { order: start-first } }
volumes:
  shared:
