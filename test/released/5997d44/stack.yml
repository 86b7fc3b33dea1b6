# Version 0.1.0 has deployed this file.
x-idle: &idle { image: unused, deploy: { replicas: 0 } }
x-routes: { home: "^/$" }
services:
  addresses:
    <<: *idle
    ports:
      - { host_ip: localhost, published: 9001, target: 80 }
      - "127.000.000.010:9002:80"
      - { host_ip: web.example.com, published: 9003, target: 80 }
      - "256.0.0.1:9004:80"
  own-keys:
    <<: *idle
    x-routes: [/api, { path: /shop }, "^/a$"]
    x-access-log: /var/log/access.log
    x-autoscaler: anything
