FROM debian:12-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends postgresql-15 \
 && rm -rf /var/lib/apt/lists/* /var/lib/postgresql/15 \
 && install -d -o postgres -g postgres -m 700 /var/lib/postgresql/data /run/postgresql
ENV PATH=/usr/lib/postgresql/15/bin:$PATH PGDATA=/var/lib/postgresql/data/15 LANG=C.UTF-8
COPY --chmod=755 start-postgres /usr/local/bin/
USER postgres
VOLUME /var/lib/postgresql/data
# SIGINT closes the connections and writes a checkpoint. After SIGTERM, PostgreSQL would wait for its clients to leave.
STOPSIGNAL SIGINT
CMD ["start-postgres"]
