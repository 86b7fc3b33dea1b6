# Version 0.6.0 has deployed this file.
services:
  own-keys:
    image: unused
    x-routes: ["odd.test:80,errors=off"]
    labels: { skep.overwrite: /never/mounted }
    environment: { NESTED: "${UNSET:-${ALSO_UNSET:-last}}" }
    ports: [{ target: 80, mode: host }]
    deploy: { replicas: 0, restart_policy: { window: 2d } }
  two-names-for-one-folder:
    image: unused
    volumes: [bound:/one, /srv/odd:/two]
    deploy: { replicas: 0, update_config: { monitor: 0s, parallelism: 0 } }
volumes:
  bound:
    driver_opts: { type: none, o: bind, device: /srv/odd }
