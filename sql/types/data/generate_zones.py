"""Writes the time zones that are compiled in. Its argument is `tzdata.zi` of Debian's package `tzdata`; it needs `zic`.

Debian compiles IANA's file `backzone` in, which has the history of each place before 1970, and its PostgreSQL uses that.

`zones.tzif` has the rules of all zones, one after the other. `zones.txt` has the release in its first line, and then a
line for each name, with the start and the end of its rules.
"""

import subprocess
import sys
import tempfile
from pathlib import Path


def main() -> None:
    source = Path(sys.argv[1])
    header = source.read_text().splitlines()[:5]
    if not any("backzone" in line for line in header):
        sys.exit(f"{source} was made without backzone")

    with tempfile.TemporaryDirectory() as folder:
        # Older versions of zic lose transitions in the slim form.
        subprocess.run(["zic", "-b", "fat", "-d", folder, source], check=True)
        files = (path for path in Path(folder).rglob("*") if path.is_file())
        zones = {str(path.relative_to(folder)): without_first_block(path.read_bytes()) for path in files}

    rules, lines = bytearray(), [header[0].split()[-1]]
    starts: dict[bytes, int] = {}
    for name, tzif in sorted(zones.items(), key=lambda zone: zone[0].lower()):
        if tzif not in starts:
            starts[tzif] = len(rules)
            rules += tzif
        lines.append(f"{name} {starts[tzif]} {starts[tzif] + len(tzif)}")

    Path(__file__).with_name("zones.tzif").write_bytes(rules)
    Path(__file__).with_name("zones.txt").write_text("\n".join(lines) + "\n")


def without_first_block(tzif: bytes) -> bytes:
    """A file repeats its data for readers of 32 bits. The shortest such block has one type and one empty name."""
    counts = bytes(16) + (1).to_bytes(4, "big") * 2
    return tzif[:20] + counts + bytes(7) + tzif[tzif.index(b"TZif", 4) :]


if __name__ == "__main__":
    main()
