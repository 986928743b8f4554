#!/usr/bin/env python3
"""Records the built-in rows of PostgreSQL's catalog, one file a relation.

Usage: record.py [psql arguments]     (a running PostgreSQL 15 with a fresh database)

With PostgreSQL 18 it writes only `*_18.txt`: the functions that 15 lacks, or has without the names of their arguments,
and their aggregates, casts and comments.

The first line of a file names the columns, separated by tabs; `name=value` gives the value that
most rows have. A row leaves such a value empty and ends after its last other value. `\\N` is NULL,
`\\E` the empty string; tabs, line ends and backslashes are written as COPY writes them.
"""

import collections
import pathlib
import subprocess
import sys

# OIDs below are PostgreSQL's own; collations from here on come from the operating system.
FIRST_OF_USERS = 16384
FIRST_OF_INITDB = 12000

# The relations, and which of their rows are built in.
RELATIONS = {
    "pg_proc": f"oid < {FIRST_OF_USERS}",
    "pg_operator": f"oid < {FIRST_OF_USERS}",
    "pg_aggregate": f"aggfnoid < {FIRST_OF_USERS}",
    "pg_cast": f"oid < {FIRST_OF_USERS}",
    # The catalog's relations bring the types of their rows along.
    "pg_type": f"oid < {FIRST_OF_INITDB} and typtype <> 'c' "
    "and typelem not in (select oid from pg_type where typtype = 'c')",
    "pg_range": f"rngtypid < {FIRST_OF_USERS}",
    "pg_language": f"oid < {FIRST_OF_USERS}",
    "pg_am": f"oid < {FIRST_OF_USERS}",
    "pg_opclass": f"oid < {FIRST_OF_USERS}",
    "pg_opfamily": f"oid < {FIRST_OF_USERS}",
    "pg_amop": f"oid < {FIRST_OF_USERS}",
    "pg_amproc": f"oid < {FIRST_OF_USERS}",
    "pg_conversion": f"oid < {FIRST_OF_USERS}",
    "pg_ts_config": f"oid < {FIRST_OF_USERS}",
    "pg_ts_config_map": f"mapcfg < {FIRST_OF_USERS}",
    "pg_ts_dict": f"oid < {FIRST_OF_USERS}",
    "pg_ts_parser": f"oid < {FIRST_OF_USERS}",
    "pg_ts_template": f"oid < {FIRST_OF_USERS}",
    # The schema `public` has its comment itself, as COMMENT ON may change it.
    "pg_description": f"objoid < {FIRST_OF_USERS} and objoid <> 2200 and not (classoid = 'pg_collation'::regclass "
    f"and objoid >= {FIRST_OF_INITDB})",
}

# Columns that say something else than their plain text. Function bodies and defaults are SQL.
EXPRESSIONS = {
    "proargdefaults": "pg_get_expr(proargdefaults, 0)",
    "prosqlbody": "pg_get_function_sqlbody(oid)",
}


def psql(command):
    call = ["psql", "-X", "-q", "-A", "-t", "-v", "ON_ERROR_STOP=1", *sys.argv[1:], "-c", command]
    return subprocess.run(call, check=True, capture_output=True, text=True).stdout


def expression(column, type_name):
    if column in EXPRESSIONS:
        return EXPRESSIONS[column]
    if column.endswith("namespace"):
        # The OID of `information_schema` is another one in each installation; here it is 13000.
        return f"case {column}::regnamespace::text when 'information_schema' then 13000 else {column} end"
    return f"{column}::oid" if type_name == "regproc" else column


def record(relation: str, condition: str, suffix: str = "", oid: str = "oid") -> None:
    attributes = f"select attname, format_type(atttypid, -1) from pg_attribute where attrelid = '{relation}'::regclass and attnum > 0 order by attnum"
    columns = [line.split("|") for line in psql(attributes).splitlines()]
    wanted = ", ".join(oid if name == "oid" else expression(name, ty) for name, ty in columns)
    text = psql(f"copy (select {wanted} from {relation} where {condition} order by {columns[0][0]}) to stdout")
    rows = [[value or "\\E" for value in line.split("\t")] for line in text.splitlines()]

    # The most frequent value of a column is written once.
    usual = [collections.Counter(values).most_common(1)[0] for values in zip(*rows)]
    usual = [value if count > 1 else None for value, count in usual]
    with open(f"{relation}{suffix}.txt", "w", encoding="utf-8") as out:
        names = (name if value is None else f"{name}={value}" for (name, _), value in zip(columns, usual))
        out.write("\t".join(names) + "\n")
        for row in rows:
            short = ["" if value == common else value for value, common in zip(row, usual)]
            out.write("\t".join(short).rstrip("\t") + "\n")


def record_newer_functions() -> None:
    header, *lines = pathlib.Path("pg_proc.txt").read_text(encoding="utf-8").splitlines()
    usual = dict(column.partition("=")[::2] for column in header.split("\t"))
    rows = [usual | {name: value for name, value in zip(usual, line.split("\t")) if value} for line in lines]
    has_names = {(row["proname"], row["proargtypes"].replace("\\E", "")): row["proargnames"] != "\\N" for row in rows}

    # SQL cannot call a function that takes `internal`, nor an aggregate with named arguments. But `pg_aggregate` names some.
    callable_ones = psql(
        "select oid, proname, proargtypes, proargnames is not null and prokind = 'f' from pg_proc "
        f"where oid < {FIRST_OF_INITDB} and ('internal'::regtype <> all (proargtypes) "
        "or oid in (select aggtransfn from pg_aggregate where aggfnoid::text like '%json%'))"
    )
    wanted = [
        oid
        for oid, name, types, is_named in (line.split("|") for line in callable_ones.splitlines())
        if (name, types) not in has_names or (is_named == "t" and not has_names[name, types])
    ]
    oids = ", ".join(wanted)
    record("pg_proc", f"oid in ({oids})", "_18")
    record("pg_aggregate", f"aggfnoid::oid in ({oids})", "_18")
    record("pg_description", f"classoid = 'pg_proc'::regclass and objoid in ({oids})", "_18")

    # Each version numbers its casts anew, so these move behind those of 15.
    record("pg_cast", f"castfunc in ({oids})", "_18", oid="oid::int + 1000 as oid")


def record_unaccent():
    """The rules of the extension `unaccent`: in each line a text, and the characters that it replaces."""
    psql("create extension if not exists unaccent")
    rules = psql(
        "select unaccent(chr(i)) || chr(9) || string_agg(chr(i), '' order by i) "
        "from generate_series(1, 200000) i "
        "where i not between 55296 and 57343 and unaccent(chr(i)) <> chr(i) "
        'group by unaccent(chr(i)) order by unaccent(chr(i)) collate "C"'
    )
    with open("unaccent.txt", "w", encoding="utf-8") as out:
        out.write(rules)


def record_stop_words():
    """The stop words of the Snowball project (BSD licence), as PostgreSQL brings them: in each line a language and its words."""
    folder = pathlib.Path(psql("select setting from pg_config where name = 'SHAREDIR'").strip(), "tsearch_data")
    with open("stop_words.txt", "w", encoding="utf-8") as out:
        for path in sorted(folder.glob("*.stop")):
            out.write(f"{path.stem}\t{' '.join(path.read_text(encoding='utf-8').split())}\n")


if __name__ == "__main__":
    import os

    os.chdir(pathlib.Path(__file__).parent)
    if psql("show server_version").startswith("18."):
        record_newer_functions()
        sys.exit()
    for relation, condition in RELATIONS.items():
        record(relation, condition)
    record_unaccent()
    record_stop_words()
