"""Packs a binary as a wheel and as an npm package: pack.py BINARY NOTICES VERSION FOLDER"""

import base64
import hashlib
import io
import json
import os
import platform
import re
import stat
import subprocess
import sys
import tarfile
import zipfile
from functools import partial
from pathlib import Path

DIST = Path(__file__).resolve().parent
LEVEL = int(os.environ.get("COMPRESSION", "6"))

Files = dict[str, bytes]


# The tags from manylinux_2_N on promise these versions of GCC's libraries, as in auditwheel's policies.
PROMISED = {
    28: {"GLIBCXX": (3, 4, 24), "CXXABI": (1, 3, 11), "GCC": (7, 0, 0)},
    31: {"GLIBCXX": (3, 4, 28), "CXXABI": (1, 3, 12), "GCC": (7, 0, 0)},
    34: {"GLIBCXX": (3, 4, 29), "CXXABI": (1, 3, 13), "GCC": (7, 0, 0)},
    35: {"GLIBCXX": (3, 4, 30), "CXXABI": (1, 3, 13), "GCC": (12, 0, 0)},
}


def least_glibc(binary: str) -> int:
    """The N of the oldest manylinux_2_N that has all symbols of a binary; the builder's if they are newer than all known."""
    headers = subprocess.check_output(["objdump", "--private-headers", binary], text=True)
    found = re.findall(r" ([A-Z]+)_(\S+)$", headers.partition("required from")[2], re.MULTILINE)
    builder = int(platform.libc_ver()[1].split(".")[1])
    if not found or not all(re.fullmatch(r"[\d.]+", version) for _, version in found):
        return builder

    needs = [(library, tuple(map(int, version.split(".")))) for library, version in found]
    glibc = max(version[1] for library, version in needs if library == "GLIBC")
    for minor, promised in PROMISED.items():
        if all(version <= promised.get(library, ()) for library, version in needs if library != "GLIBC"):
            return max(glibc, minor)
    return builder


def mode(name: str) -> int:
    return 0o755 if Path(name).parent.name == "bin" else 0o644


def record(name: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode().rstrip("=")
    return f"{name},sha256={digest},{len(content)}\n"


def wheel(glibc: int, programs: Files, notices: bytes, version: str, folder: Path) -> None:
    # With this tag, pip refuses a machine on which the binary would not start.
    tag = f"py3-none-manylinux_2_{glibc}_{platform.machine()}"
    info = f"sharddb-{version}.dist-info"

    modules = {path.name: path.read_bytes() for path in sorted(DIST.glob("python/sharddb/*")) if path.is_file()}
    files = {f"sharddb/{name}": content for name, content in (modules | programs).items()} | {
        f"{info}/METADATA": (DIST / "python/METADATA").read_text().format(version=version).encode(),
        f"{info}/WHEEL": f"Wheel-Version: 1.0\nGenerator: sharddb\nRoot-Is-Purelib: false\nTag: {tag}\n".encode(),
        f"{info}/entry_points.txt": (DIST / "python/entry_points.txt").read_bytes(),
        f"{info}/licenses/LICENSE": notices,
    }
    files[f"{info}/RECORD"] = ("".join(record(*file) for file in files.items()) + f"{info}/RECORD,,\n").encode()

    with zipfile.ZipFile(folder / f"sharddb-{version}-{tag}.whl", "w") as archive:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name)
            entry.external_attr = (stat.S_IFREG | mode(name)) << 16
            archive.writestr(entry, content, zipfile.ZIP_DEFLATED, LEVEL)


def npm(programs: Files, notices: bytes, version: str, folder: Path) -> None:
    cpu = {"x86_64": "x64", "aarch64": "arm64"}[platform.machine()]
    manifest = json.loads((DIST / "npm/package.json").read_text()) | {"version": version, "cpu": [cpu]}
    modules = {name: (DIST / "npm" / name).read_bytes() for name in ("index.js", "types.d.ts")}
    files = {"package.json": json.dumps(manifest, indent=2).encode(), "LICENSE": notices} | modules | programs

    with tarfile.open(folder / f"sharddb-{version}-npm-linux-{cpu}.tgz", "w:gz", compresslevel=LEVEL) as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(f"package/{name}")
            entry.size, entry.mode = len(content), mode(name)
            archive.addfile(entry, io.BytesIO(content))


def main(binary: str, notices: str, version: str, folder: str) -> None:
    programs = {"bin/sharddb": Path(binary).read_bytes(), "bin/temporary-node": (DIST / "temporary-node").read_bytes()}
    for pack in (partial(wheel, least_glibc(binary)), npm):
        pack(programs, Path(notices).read_bytes(), version, Path(folder))


if __name__ == "__main__":
    main(*sys.argv[1:])
