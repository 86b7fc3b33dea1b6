# Version 0.8.0 has deployed this file.
services:
  data-directory-by-flag:
    image: postgres
    command: [postgres, -D, /rows/main]
    volumes: [rows:/rows, scratch:/scratch]
    deploy: { replicas: 0, labels: { skep.host-paths: free } }
  misplaced-keys:
    image: unused
    dns: ["fe80::1%eth0"]
    deploy: { replicas: 0, x-routes: ["odd.test:80"], restart_policy: { delay: 1s } }
volumes:
  rows:
    labels: { skep.backup.restore-after: "off" }
  scratch:
    labels: { skep.backup.max-loss: 5m }
