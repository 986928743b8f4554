"""Builds the image, runs it alone, by docker-compose.yml and by the Helm chart, and installs and runs the .deb."""

import argparse
import fcntl
import os
import shutil
import signal
import sys
import threading
from pathlib import Path

from containers.chart import check_chart
from containers.common import Failure, log
from containers.compose import check_compose, check_deb, check_image
from containers.image import Builder, Image
from containers.runtime import Runtime

CHECKS = {"image": check_image, "compose": check_compose, "chart": check_chart, "deb": check_deb}


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="containers", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)

    build = commands.add_parser("build", help="builds the Dockerfile, and unpacks the image")
    build.add_argument("folder", type=Path, help="gets the image's files; its parent keeps what later builds use again")
    instead = build.add_mutually_exclusive_group()
    instead.add_argument("--binary", type=Path, help="takes the place of the compile stage")
    instead.add_argument("--deb", type=Path, help="is installed on Debian, instead of building the Dockerfile")

    check = commands.add_parser("check", help="runs an unpacked image")
    check.add_argument("folder", type=Path, help="has the image's files, and gets the logs")
    check.add_argument("checks", choices=CHECKS, nargs="+")

    options = parser.parse_args()
    if os.geteuid() != 0:
        parser.error("namespaces and debootstrap need root")
    return options


def isolate(*namespaces: str) -> None:
    """Starts this program again as the first process of new namespaces. All their processes and mounts end with it."""
    if os.getpid() != 1:
        unshare = ["unshare", *namespaces, "--pid", "--mount-proc", "--kill-child"]
        os.execvp("unshare", [*unshare, sys.executable, "-m", "containers", *sys.argv[1:]])

    # The first process ignores a signal for which it has no handler.
    signal.signal(signal.SIGTERM, lambda *_: os._exit(1))


def abort(failure: threading.ExceptHookArgs) -> None:
    threading.__excepthook__(failure)
    os._exit(1)


def build(folder: Path, binary: Path | None, deb: Path | None) -> None:
    isolate()
    folder.parent.mkdir(parents=True, exist_ok=True)

    # Two builds in different namespaces would not see each other's mounts of the store.
    with (folder.parent / "build.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        builder = Builder(folder.parent)
        if binary:
            builder.wrap(binary, folder)
        elif deb:
            builder.install(deb, folder)
        else:
            builder.compile(folder)
    log(f"the image's files are in {folder / 'root'}")


def check(folder: Path, names: list[str]) -> None:
    # No packet leaves this network namespace.
    isolate("--net")
    threading.excepthook = abort

    logs = folder / "last-run"
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(0o700)
    log(f"the logs are in {logs}")
    runtime = Runtime(Image.load(folder), logs)
    for name in names:
        CHECKS[name](runtime)


def main() -> None:
    options = parse_options()
    if options.command == "build":
        build(options.folder.resolve(), options.binary, options.deb)
    else:
        check(options.folder.resolve(), options.checks)


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(str(failure))
