"""Packs a binary as a wheel and as an npm package: pack.py BINARY NOTICES VERSION FOLDER"""

import base64
import hashlib
import io
import json
import os
import platform
import stat
import sys
import tarfile
import zipfile
from pathlib import Path

DIST = Path(__file__).resolve().parent
LEVEL = int(os.environ.get("COMPRESSION", "6"))

Files = dict[str, bytes]


def mode(name: str) -> int:
    return 0o755 if Path(name).parent.name == "bin" else 0o644


def record(name: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode().rstrip("=")
    return f"{name},sha256={digest},{len(content)}\n"


def wheel(programs: Files, notices: bytes, version: str, folder: Path) -> None:
    # With this tag, pip refuses a machine whose C library is older than the builder's.
    major, minor = platform.libc_ver()[1].split(".")[:2]
    tag = f"py3-none-manylinux_{major}_{minor}_{platform.machine()}"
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
    for pack in (wheel, npm):
        pack(programs, Path(notices).read_bytes(), version, Path(folder))


if __name__ == "__main__":
    main(*sys.argv[1:])
