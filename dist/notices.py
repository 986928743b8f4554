"""Prints our licence, and the notices of all that is linked into the binary. Fails if a crate has none."""

import json
import re
import subprocess
import sys
from collections import defaultdict
from pathlib import Path
from typing import Any

REPOSITORY = Path(__file__).resolve().parent.parent
# For the crates that ship no licence file.
KEPT_NOTICES = REPOSITORY / "dist" / "licences"
NOTICE_FILE = re.compile(r"(un)?licen[cs]e|copying|copyright|notice", re.IGNORECASE)

# What a crate ships but we do not link; and the GPL, where a library offers it beside a permissive licence.
UNUSED = re.compile(r"(^|/)(contrib|examples|programs|tests|test_data|range_tree|snappy)/|^(rocksdb|zstd)/COPYING$")

Crate = dict[str, Any]


def output(*command: str) -> str:
    return subprocess.check_output(command, cwd=REPOSITORY, encoding="utf-8")


def linked_crates() -> list[Crate]:
    """`cargo tree` knows the features of the binary alone; `cargo metadata` knows where the sources are."""
    tree = output("cargo", "tree", "--locked", "--package=sharddb-server", "--edges=normal,no-proc-macro", "--prefix=none")
    linked = {tuple(line.split()[:2]) for line in tree.splitlines()}

    host = output("rustc", "--print=host-tuple").strip()
    crates = json.loads(output("cargo", "metadata", "--locked", "--format-version=1", f"--filter-platform={host}"))["packages"]
    return [crate for crate in crates if crate["source"] and (crate["name"], f"v{crate['version']}") in linked]


def notices(crate: Crate) -> dict[str, str]:
    """Texts by file name. Subfolders hold those of bundled C libraries."""
    root = Path(crate["manifest_path"]).parent
    names = sorted(str(path.relative_to(root)) for path in root.rglob("*") if NOTICE_FILE.match(path.name) and path.is_file())
    if texts := {name: (root / name).read_text("utf-8").strip() for name in names if not UNUSED.search(name)}:
        return texts

    if (kept := KEPT_NOTICES / f"{crate['name']}.txt").is_file():
        return {"Cargo.toml": kept.read_text("utf-8").strip()}

    # Unlike the others, this licence has a text that does not name the holder.
    if "Apache-2.0" in re.split("/| OR ", crate["license"] or ""):
        return {"Cargo.toml": f"By {', '.join(crate['authors']) or 'its authors'}. Used under the Apache License 2.0, above."}
    sys.exit(f"{crate['name']} {crate['version']} has no licence file: put its notice into dist/licences/{crate['name']}.txt")


def main() -> None:
    users = defaultdict(list)
    for crate in linked_crates():
        for name, text in notices(crate).items():
            users[text].append(f"{crate['name']} {crate['version']} ({crate['license']}): {name}\n")

    sections = [(REPOSITORY / name).read_text("utf-8") for name in ("LICENSE", "NOTICE", "server/console/dist/LICENSES.txt")]
    sections += [f"{''.join(crates)}\n{text}\n" for text, crates in users.items()]
    sys.stdout.buffer.write(f"\n{'=' * 80}\n".join(sections).encode())


if __name__ == "__main__":
    main()
