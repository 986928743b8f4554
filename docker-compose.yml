# Three nodes with the roles shard and meta, and one proxy for SQL clients. All ports have TLS.
#   docker compose up --build --detach
#   docker compose exec proxy cat /tls/password
#   psql -h 127.0.0.1 -p 5433 -U postgres
name: sharddb

x-node: &node
  # The first service builds it. Several builds of one tag would collide.
  image: sharddb:latest
  pull_policy: never
  restart: unless-stopped
  # Leaders are handed over before a node goes.
  stop_grace_period: 30s
  # A node takes three quarters of this limit as its memory budget. Without one, each would take that much of the machine.
  mem_limit: ${NODE_MEMORY:-2g}
  ulimits:
    nofile: 65536
  environment:
    SHARDDB_TLS_DIR: /tls
    SHARDDB_HBA_FILE: /tls/pg_hba.conf
    SHARDDB_FIRST_PASSWORD_FILE: /tls/password
  depends_on:
    setup:
      condition: service_completed_successfully
  healthcheck:
    test: ["CMD", "curl", "--fail", "--silent", "--cacert", "/tls/ca.crt", "https://127.0.0.1:8080/ready"]
    interval: 5s
    timeout: 3s
    retries: 3
    start_period: 30s

services:
  # Makes the certificates, the rules and a random password for postgres, unless they are there.
  # The authority's key stays on a volume that no node sees.
  setup:
    image: sharddb:latest
    build:
      context: .
      target: run
    pull_policy: build
    entrypoint: ["sh", "-euc"]
    command:
      - |
        umask 077
        sharddb cert create --dir /data --out /tls --host shard1,shard2,shard3,proxy
        test -s /tls/pg_hba.conf || echo 'hostssl all all all scram-sha-256' >/tls/pg_hba.conf
        test -s /tls/password || head -c 18 /dev/urandom | base64 | tr +/ _- >/tls/password
    volumes:
      - authority:/data
      - tls:/tls

  shard1:
    <<: *node
    command:
      - start
      - --data-dir=/data
      - --roles=meta,shard
      - --rpc-listen=0.0.0.0:7433
      - --http-listen=0.0.0.0:8080
      - --advertise-rpc=shard1:7433
      - --join=shard1:7433,shard2:7433,shard3:7433
    volumes:
      - shard1:/data
      - tls:/tls:ro
    ports:
      - "127.0.0.1:8081:8080"

  shard2:
    <<: *node
    command:
      - start
      - --data-dir=/data
      - --roles=meta,shard
      - --rpc-listen=0.0.0.0:7433
      - --http-listen=0.0.0.0:8080
      - --advertise-rpc=shard2:7433
      - --join=shard1:7433,shard2:7433,shard3:7433
    volumes:
      - shard2:/data
      - tls:/tls:ro
    ports:
      - "127.0.0.1:8082:8080"

  shard3:
    <<: *node
    command:
      - start
      - --data-dir=/data
      - --roles=meta,shard
      - --rpc-listen=0.0.0.0:7433
      - --http-listen=0.0.0.0:8080
      - --advertise-rpc=shard3:7433
      - --join=shard1:7433,shard2:7433,shard3:7433
    volumes:
      - shard3:/data
      - tls:/tls:ro
    ports:
      - "127.0.0.1:8083:8080"

  proxy:
    <<: *node
    command:
      - start
      - --data-dir=/data
      - --roles=proxy
      - --sql-listen=0.0.0.0:5433
      - --rpc-listen=0.0.0.0:7433
      - --http-listen=0.0.0.0:8080
      - --advertise-rpc=proxy:7433
      - --join=shard1:7433,shard2:7433,shard3:7433
    depends_on:
      shard1:
        condition: service_healthy
      shard2:
        condition: service_healthy
      shard3:
        condition: service_healthy
    volumes:
      - proxy:/data
      - tls:/tls:ro
    ports:
      - "127.0.0.1:5433:5433"
      - "127.0.0.1:8080:8080"

volumes:
  authority:
  tls:
  shard1:
  shard2:
  shard3:
  proxy:
