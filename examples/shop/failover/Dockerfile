FROM debian:12-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends curl etcd-server haproxy patroni postgresql-15 python3-etcd \
 && rm -rf /var/lib/apt/lists/* /var/lib/postgresql/15 \
 && install -d -o postgres -g postgres -m 700 /data /run/postgresql
ENV PATH=/usr/lib/postgresql/15/bin:$PATH LANG=C.UTF-8
COPY haproxy.cfg patroni.yaml /etc/shop/
COPY --chmod=755 patroni-ready start-patroni /usr/local/bin/
USER postgres
