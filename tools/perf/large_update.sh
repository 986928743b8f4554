#!/usr/bin/env bash
# One UPDATE of many rows under a memory budget, and the node's peak: large_update.sh BINARY [ROWS] [BYTES]
set -euo pipefail
rows="${2:-20000000}" dir="$(mktemp -d)"
SHARDDB_MEMORY_BYTES="${3:-750000000}" "$1" start --data-dir "$dir/data" \
  --sql-listen 127.0.0.1:5599 --rpc-listen 127.0.0.1:7599 --http-listen 127.0.0.1:8599 >"$dir/log" 2>&1 &
node=$!
trap 'kill -9 "$node"; rm -rf "$dir"' EXIT
until pg_isready -q -h 127.0.0.1 -p 5599; do sleep 0.1; done

for sql in \
  "CREATE TABLE t (id bigint PRIMARY KEY, n int); COMMIT; TRUNCATE t; COPY t FROM STDIN" \
  "BEGIN; UPDATE t SET n = n + 1; COMMIT" \
  "SELECT count(*), sum(n) FROM t"; do
  echo "$sql"
  psql -qAt -h 127.0.0.1 -p 5599 -U postgres -v ON_ERROR_STOP=1 -c '\timing' -c "$sql" < <(seq -f $'%.0f\t0' "$rows")
  grep VmHWM "/proc/$node/status"
done
