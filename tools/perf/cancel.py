#!/usr/bin/env python3
"""Measures how late a running statement ends when it is told to, on ShardDB or on PostgreSQL.

    tools/perf/cancel.py PORT [--by cancel|timeout|disconnect] [--moments N] [NAME ...]

Each statement runs first to find out how long it takes. Then it is ended at N moments that are spread over this time.
The script replaces the schema `cancel_perf`.
"""

import argparse
import select
import time

from client import Client

# Longer statements are ended within their first seconds.
SECONDS_MAX = 5

SETUP = """
DROP SCHEMA IF EXISTS cancel_perf CASCADE; CREATE SCHEMA cancel_perf;
CREATE TABLE k (id int PRIMARY KEY, v int); INSERT INTO k SELECT g, g FROM generate_series(1, 200000) g;
CREATE TABLE empty (id int PRIMARY KEY, v int); CREATE TABLE texts (id int PRIMARY KEY, t text); ANALYZE k
"""


def numbers(count, form="{}", between=","):
    return between.join(form.format(number) for number in range(count))


SERIES = "generate_series(1, 3000000)"
VALUES = "INSERT INTO empty VALUES " + numbers(600_000, "({},1)")
INSERT = "INSERT INTO empty SELECT g, g FROM generate_series(1, 600000) g"
HUGE = "x" * 200_000_000
MADE_HUGE = "repeat('x', 200000000)"
TWO_HUGE = f"(SELECT {MADE_HUGE} || g AS t, g FROM generate_series(1, 2) g OFFSET 0)"


def document(count, element):
    return f"('[' || repeat('{element},', {count}) || '0]')::jsonb"


# Name, what comes before in the same block, statement. A statement with $1 gets HUGE for it.
STATEMENTS = [
    ("sort", "", f"SELECT g FROM {SERIES} g ORDER BY md5(g::text) OFFSET 2999999"),
    ("group", "", f"SELECT count(*) FROM (SELECT md5(g::text), sum(g) FROM {SERIES} g GROUP BY 1) s"),
    ("hash_join", "", f"SELECT count(*) FROM {SERIES} a JOIN {SERIES} b ON a::text = b::text"),
    ("distinct", "", f"SELECT count(DISTINCT md5(g::text)) FROM {SERIES} g"),
    ("except", "", f"SELECT g::text FROM {SERIES} g EXCEPT SELECT g::text FROM {SERIES} g"),
    ("window", "", f"SELECT max(s) FROM (SELECT sum(g) OVER (ORDER BY g % 1000, g) s FROM {SERIES} g) w"),
    ("union", "", f"SELECT count(*) FROM (SELECT md5(g::text) FROM {SERIES} g UNION SELECT '') u"),
    ("ordered_aggregate", "", f"SELECT length(string_agg(g::text, ',' ORDER BY md5(g::text))) FROM {SERIES} g"),
    ("aggregates_of_groups", "", f"SELECT max(a) FROM (SELECT array_agg(g::text) a FROM {SERIES} g GROUP BY g / 4) s"),
    ("median", "", f"SELECT percentile_disc(0.5) WITHIN GROUP (ORDER BY md5(g::text)) FROM {SERIES} g"),
    ("not_in", "", f"SELECT count(*) FROM k WHERE v::text NOT IN (SELECT g::text FROM {SERIES} g)"),
    ("recursive", "", f"WITH RECURSIVE r AS (SELECT g FROM {SERIES} g UNION SELECT g + 1 FROM r WHERE g < 9) SELECT count(*) FROM r"),
    ("slow_filter", "", "SELECT count(*) FROM k WHERE md5(repeat(v::text, 40000)) = ''"),
    ("regex_of_constants", "", "SELECT length(regexp_replace(repeat('ab', 5000000), '(a|b)', 'c', 'g'))"),
    ("cross_join", "", "SELECT count(*) FROM k a, k b WHERE a.v + b.v < 0"),
    ("regex", "", "SELECT count(regexp_replace(repeat('ab', 5000000) || v, '(a|b)', 'c', 'g')) FROM k"),
    ("in_list", "", f"SELECT count(*) FROM k WHERE v IN ({numbers(100_000)})"),
    ("in_list_of_keys", "", f"SELECT sum(v) FROM k WHERE id IN ({numbers(100_000)})"),
    ("in_list_10_mb", "", f"SELECT count(*) FROM k WHERE v IN ({numbers(1_400_000)})"),
    ("or_list", "", "SELECT count(*) FROM k WHERE " + numbers(5_000, "v = {}", " OR ")),
    ("values", "", VALUES),
    ("insert", "", INSERT),
    ("insert_behind_savepoint", "SAVEPOINT s", INSERT),
    ("insert_200_mb", "", f"INSERT INTO texts VALUES (1, {MADE_HUGE})"),
    ("insert_30_mb_rows", "", "INSERT INTO texts SELECT g, repeat('x', 30000000 + g) FROM generate_series(1, 10) g"),
    ("literal_200_mb", "", f"INSERT INTO texts VALUES (1, '{HUGE}')"),
    ("parameter_200_mb", "", "INSERT INTO texts VALUES (1, $1)"),
    ("calls_200_mb", "", f"SELECT length(concat(upper({MADE_HUGE}), 1)::bytea)"),
    ("key_200_mb", "", f"SELECT count(*) FROM (SELECT DISTINCT t FROM {TWO_HUGE} s) s"),
    ("sort_200_mb", "", f"SELECT g FROM {TWO_HUGE} s ORDER BY t DESC"),
    ("join_200_mb", "", f"SELECT count(*) FROM {TWO_HUGE} a JOIN {TWO_HUGE} b USING (t)"),
    ("window_200_mb", "", f"SELECT rank() OVER (ORDER BY t) FROM {TWO_HUGE} s"),
    ("not_in_200_mb", "", f"SELECT g FROM {TWO_HUGE} s WHERE t NOT IN (SELECT t FROM {TWO_HUGE} u)"),
    ("kept_200_mb", "", f"WITH c AS MATERIALIZED {TWO_HUGE} SELECT count(*) FROM c a, c b WHERE a.t < b.t"),
    ("aggregate_200_mb", "", f"SELECT octet_length(string_agg(t, '' ORDER BY t)) FROM {TWO_HUGE} s WHERE g = 1"),
    ("copy_200_mb", "", f"COPY (SELECT {MADE_HUGE}) TO STDOUT"),
    ("send_200_mb", "", f"SELECT {MADE_HUGE}"),
    ("long_keys", "", "SELECT g FROM generate_series(1, 10000) g ORDER BY repeat('x', 20000) || g % 997 OFFSET 9999"),
    ("growing_text", "", "SELECT octet_length(string_agg(repeat('x', 1000), '')) FROM generate_series(1, 200000)"),
    ("any_of_large_array", "", "SELECT count(*) FROM k WHERE v::text = ANY (array_fill(1, ARRAY[3000000])::text[])"),
    ("large_array", "", "SELECT length(array_to_string(array_fill(1, ARRAY[10000000])::text[], ','))"),
    ("large_document", "", f"SELECT count(*) FROM jsonb_array_elements({document(8_000_000, 1)})"),
    ("containment", "", f"SELECT {document(30_000, 1)} @> {document(30_000, 0)}"),
    ("json_path", "", f"SELECT jsonb_path_query_array({document(30_000, 1)}, '$[*] ? (@ < $[*])')"),
    ("like", "", "SELECT repeat('a', 200000) LIKE '%' || repeat('_', 50000) || 'b'"),
    ("regex_with_bounds", "", "SELECT repeat('a', 10000) ~ '(a{1,200}){1,100}b'"),
    ("update", "", "UPDATE k SET v = v + 1"),
    ("many_statements", "", numbers(100_000, "SELECT {} WHERE false", ";")),
    ("long_code", "", "DO $$ DECLARE a int; BEGIN " + numbers(100_000, "a := {};", " ") + " END $$"),
]


def connect(port):
    client = Client(port)
    client.query("SET search_path = cancel_perf; SET work_mem = '256MB'")
    return client


def wait_for_answer(client, until):
    """True if the statement has ended by that time. Answers to earlier statements of its text are read."""
    while select.select([client.socket], [], [], max(0, until - time.monotonic()))[0]:
        if client.socket.recv(1 << 20)[-6:-1] == b"Z\0\0\0\5":
            return True
        if time.monotonic() >= until:
            break
    return False


def run(port, before, sql, moment, by):
    """Ends a statement after `moment` seconds. Returns the seconds until it has ended, and whether it was done before."""
    client, observer = connect(port), Client(port)
    timeout = round(moment * 1000) if by == "timeout" else 0
    client.query(f"BEGIN; {before}; SET LOCAL statement_timeout = {timeout}")

    # A plan of an earlier run would have its constants computed already.
    client.send(f"{sql} -- {time.time_ns()}" if len(sql) < 10_000 else sql, HUGE if "$1" in sql else None)
    begun = time.monotonic()
    is_done = wait_for_answer(client, begun + moment)

    if not is_done and by == "disconnect":
        client.close()
        active = f"SELECT 1 FROM pg_stat_activity WHERE pid = {client.pid} AND state = 'active'"
        while observer.query(active):
            time.sleep(0.005)
    elif not is_done:
        if by == "cancel":
            client.cancel()
        wait_for_answer(client, begun + 600)
    seconds = time.monotonic() - begun
    client.close()

    # The rollback may go on in the background, and should not disturb the next run.
    observer.query("BEGIN; LOCK cancel_perf.k, cancel_perf.empty, cancel_perf.texts; ROLLBACK")
    observer.close()
    time.sleep(0.5)
    return seconds, is_done


def duration(port, before, sql):
    """The seconds in which a statement is ended. Its first run may be much slower, because it touches new memory."""
    seconds, is_done = run(port, before, sql, SECONDS_MAX, "cancel")
    if is_done:
        seconds = min(seconds, run(port, before, sql, SECONDS_MAX, "cancel")[0])
    return min(seconds, SECONDS_MAX)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("port", type=int)
    parser.add_argument("--by", choices=["cancel", "timeout", "disconnect"], default="cancel")
    parser.add_argument("--moments", type=int, default=10)
    parser.add_argument("names", nargs="*")
    args = parser.parse_intermixed_args()
    connect(args.port).query(SETUP)

    print(f"{'statement':24} seconds  latest  milliseconds late at each moment (-: done before)")
    for name, before, sql in STATEMENTS:
        if args.names and name not in args.names:
            continue
        whole = duration(args.port, before, sql)

        late = []
        for step in range(args.moments):
            moment = whole * (step + 0.5) / args.moments
            seconds, is_done = run(args.port, before, sql, moment, args.by)
            late.append(None if is_done else round((seconds - moment) * 1000))

        latest = max((ms for ms in late if ms is not None), default=0)
        each = " ".join("-" if ms is None else str(ms) for ms in late)
        print(f"{name:24} {whole:7.2f} {latest:7}  {each}", flush=True)


if __name__ == "__main__":
    main()
