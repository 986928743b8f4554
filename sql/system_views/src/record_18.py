#!/usr/bin/env python3
"""Writes shapes_18.txt and definitions_18.txt: the system relations that PostgreSQL 18 has added or changed.

Usage: record_18.py [psql arguments]     (a running PostgreSQL 18 with a fresh database)

Each version numbers most of its objects anew. Here a relation keeps the OID that it has in 15, and one with other columns
gets other row types. Descriptors of users store these numbers, so they must never change.
"""

import pathlib
import re
import subprocess
import sys

FOLDER = pathlib.Path(__file__).parent

# PostgreSQL 15 has no relation or type from here to 11999. Each relation takes four: itself, two types and a rule.
FIRST_OID = 11400


def psql(script: str) -> str:
    call = ["psql", "-AtX", "-v", "ON_ERROR_STOP=1", *sys.argv[1:], "-f", str(FOLDER / script)]
    return subprocess.run(call, check=True, capture_output=True, text=True).stdout


def shapes(text: str) -> dict[str, list[str]]:
    """By schema and name: OID, kind, row type, array type, and the columns with the lines of the indexes."""
    entries = (entry.split(" ", 6) for entry in re.split(r"\n(?!\+)", text.strip()))
    return {f"{schema} {name}": rest for schema, name, *rest in entries}


def changed_shapes() -> str:
    old, new = shapes((FOLDER / "shapes.txt").read_text()), shapes(psql("shapes.sql"))

    # This view has columns of all domains of its schema.
    now, before = (re.findall(r":\d+", own["information_schema routines"][4]) for own in (new, old))
    domains = dict(zip(now, before))

    lines: list[str] = []
    for name, (_, kind, _, _, columns) in new.items():
        columns = re.sub(r":\d+", lambda found: domains.get(found[0], found[0]), columns)
        if name not in old or old[name][4] != columns:
            free = FIRST_OID + 4 * len(lines)
            lines.append(f"{name} {old[name][0] if name in old else free} {kind} {free + 2} {free + 1} {columns}\n")
    return "".join(lines)


def changed_definitions() -> str:
    def views(text: str) -> list[str]:
        return re.split(r"(?m)^(?== )", text)

    def unqualified(view: str) -> str:
        return re.sub(r'\b\w+\.(?=[\w"])', "", view)

    known = {unqualified(view) for view in views((FOLDER / "definitions.txt").read_text())}
    return "".join(view for view in views(psql("definitions.sql")) if unqualified(view) not in known)


if __name__ == "__main__":
    (FOLDER / "shapes_18.txt").write_text(changed_shapes())
    (FOLDER / "definitions_18.txt").write_text(changed_definitions())
