# Three nodes with the roles shard and meta, and one proxy for SQL clients:
#   docker compose up --build
#   psql -h 127.0.0.1 -p 5433 -U postgres
name: sharddb

x-node: &node
  # The first service builds it. Several builds of one tag would collide.
  image: sharddb:latest
  pull_policy: never
  restart: unless-stopped
  # Leaders are handed over before a node goes.
  stop_grace_period: 30s
  ulimits:
    nofile: 65536
  healthcheck:
    test: ["CMD", "curl", "--fail", "--silent", "--output", "/dev/null", "http://127.0.0.1:8080/ready"]
    interval: 5s
    timeout: 3s
    retries: 3
    start_period: 30s

services:
  shard1:
    <<: *node
    build:
      context: .
      target: run
    pull_policy: build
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
    # Clients come through the network of the containers. They are trusted: keep the port on this
    # machine.
    environment:
      SHARDDB_SQL_TRUST: private
    ports:
      - "127.0.0.1:5433:5433"
      - "127.0.0.1:8080:8080"

volumes:
  shard1:
  shard2:
  shard3:
  proxy:
