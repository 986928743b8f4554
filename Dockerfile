# Two stages: build with the compiler and RocksDB's needs, run with neither. The binary is built as by `make run`, with the
# stored profile.
#
# Clients of a published port do not come from loopback, so they need a password:
#   docker run -p 127.0.0.1:5433:5433 -e SHARDDB_SQL_AUTH=scram -e SHARDDB_FIRST_PASSWORD=… sharddb
# For TLS, mount certificates at /tls and set SHARDDB_TLS_DIR=/tls, as docker-compose.yml does.
# The stored profile fits exactly one compiler.
FROM rust:1.100.1-bookworm AS build
# The compiler is there already: `rust-toolchain.toml` would fetch another one.
ENV RUSTUP_TOOLCHAIN=$RUST_VERSION
RUN apt-get update \
 && apt-get install -y --no-install-recommends build-essential clang libclang-dev python3 \
 && rm -rf /var/lib/apt/lists/*
WORKDIR /build
COPY . .
# For `sharddb --version`: docker build --build-arg SOURCE_COMMIT=$(git rev-parse HEAD) .
ARG SOURCE_COMMIT
# The caches keep RocksDB and all objects between builds; the binary is copied out of them.
# The notices come first, so that a crate without one fails the build before the long compilation.
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/usr/local/lib/rocksdb-zstd-11.8.1 \
    --mount=type=cache,target=/build/target \
    mkdir /out \
 && python3 dist/notices.py >/out/copyright \
 && .ci/rocksdb \
 && dist/pgo build \
 && install target/release/sharddb /out/sharddb

FROM debian:bookworm-slim AS run
# curl, jq and openssl are for the health check and the Helm chart. The home has no files in it: a data directory begins empty.
RUN apt-get update \
 && apt-get install -y --no-install-recommends ca-certificates curl jq openssl \
 && rm -rf /var/lib/apt/lists/* \
 && useradd --no-create-home --home-dir /data --uid 7433 sharddb \
 && install --directory --owner sharddb --group sharddb /data /tls
COPY --from=build /out/sharddb /usr/local/bin/sharddb
COPY --from=build /out/copyright /usr/share/doc/sharddb/copyright
USER sharddb
WORKDIR /data
VOLUME /data
# SQL, other nodes, HTTP.
EXPOSE 5433 7433 8080
# The time to finish requests and hand leaders over is given by docker stop.
STOPSIGNAL SIGTERM
# The port speaks HTTPS if the node has certificates. Its own container need not verify them.
HEALTHCHECK --interval=5s --timeout=3s --start-period=30s --retries=3 \
  CMD curl --fail --silent http://127.0.0.1:8080/ready \
   || curl --fail --silent --insecure https://127.0.0.1:8080/ready
ENTRYPOINT ["sharddb"]
# RPC stays on loopback: without certificates, its traffic is in clear. Nodes of a cluster set
# SHARDDB_RPC_LISTEN.
CMD ["start", "--data-dir", "/data", "--sql-listen", "0.0.0.0:5433", "--http-listen", "0.0.0.0:8080"]
