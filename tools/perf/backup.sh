#!/usr/bin/env bash
# Backup and restore beside pg_dump and pg_restore: backup.sh SHARDDB_URL POSTGRES_URL [SCALE]
# Both URLs end with /postgres, and both servers are on this machine. pgbench's scale 70 is 1 GB in PostgreSQL.
set -euo pipefail
ours="${1%postgres}" theirs="${2%postgres}" scale="${3:-70}"
dir="$(mktemp -d)"
trap 'rm -rf "$dir"' EXIT
chmod 777 "$dir"

timed() {
  local TIMEFORMAT="$1 %R s"
  shift
  time "$@" >/dev/null
}

for url in "$ours" "$theirs"; do
  psql -q "${url}postgres" -c 'CREATE DATABASE measured'
  pgbench -i -q -I dtpg -s "$scale" "${url}measured" 2>/dev/null
done

timed pg_dump pg_dump -Fd -j2 -f "$dir/dump" "${theirs}measured"
timed backup psql "${ours}postgres" -c "SELECT sharddb.backup('file://$dir/backup')"
psql -q "${theirs}postgres" -c 'CREATE DATABASE restored'
timed pg_restore pg_restore -j2 -d "${theirs}restored" "$dir/dump"
timed restore psql "${ours}postgres" -c "SELECT sharddb.restore('file://$dir/backup', database => 'measured', new_name => 'restored')"
du -sh "$dir"/*

for url in "$ours" "$theirs"; do
  psql -qAt "${url}restored" -c 'SELECT count(*) FROM pgbench_accounts'
  psql -q "${url}postgres" -c 'DROP DATABASE measured' -c 'DROP DATABASE restored'
done
