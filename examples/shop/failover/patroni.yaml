scope: shop
# Do not change this to etcd3 with Patroni 3.0.2 of Debian 12. There, a primary that was cut off can take the lock back
# from its successor by an outdated cache, and confirmed orders are lost. With version 2 of the API, etcd refuses that.
etcd:
  hosts: [etcd-1:2379, etcd-2:2379, etcd-3:2379]
restapi:
  listen: 0.0.0.0:8008

# This part counts only for a new database. Later, "patronictl edit-config" changes what is below dcs.
bootstrap:
  initdb: [data-checksums]
  post_bootstrap: psql --command "CREATE DATABASE shop"
  dcs:
    # A standby takes over when the primary has been silent for ttl seconds. Patroni allows no less than 20.
    ttl: 20
    loop_wait: 2
    retry_timeout: 8
    # A commit is confirmed only when a second host has it, and only that host may take over.
    synchronous_mode: true
    synchronous_mode_strict: true
    postgresql:
      use_pg_rewind: true
      parameters:
        # Commits wait for a dead standby, and a standby for a dead primary, until these have passed.
        wal_sender_timeout: 10s
        wal_receiver_timeout: 10s
        wal_retrieve_retry_interval: 1s
        # A member that stays away must not fill the disks of the others.
        max_slot_wal_keep_size: 10GB

postgresql:
  listen: 0.0.0.0:5432
  data_dir: /data/15
  pgpass: /run/postgresql/pgpass
  use_unix_socket: true
  remove_data_directory_on_rewind_failure: true
  basebackup: { checkpoint: fast }
  authentication:
    superuser: { username: shop }
    replication: { username: replicator }
  parameters:
    unix_socket_directories: /run/postgresql
  pg_hba:
    - local all all trust
    - host all all all scram-sha-256
    - host replication replicator all scram-sha-256
