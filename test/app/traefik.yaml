# Puts Traefik in front of the shop, as the recipe in docs/reference/proxies.md does. It comes after prebuilt.yaml.
services:
  proxy:
    image: traefik:v3.7.1
    command:
      - --providers.swarm.exposedByDefault=false
      - --entryPoints.web.address=:80
    ports: ["80:80"]
    volumes:
      # On a host without Docker, this is Skep's socket.
      - /var/run/docker.sock:/var/run/docker.sock:ro
    deploy:
      placement:
        constraints: [node.role == manager]
      update_config: { order: start-first }

  web:
    ports: !reset []
    deploy:
      labels:
        traefik.enable: "true"
        traefik.http.routers.shop.rule: Host(`shop.example.com`)
        traefik.http.services.shop.loadbalancer.server.port: "8000"
