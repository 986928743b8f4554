"""Builds the image, and runs it alone, by docker-compose.yml and by the Helm chart."""

import argparse
import os
import shutil
import sys
import threading
from pathlib import Path

from containers.chart import check_chart
from containers.common import Failure, log
from containers.compose import check_compose, check_image
from containers.image import Image, build
from containers.runtime import Runtime

CHECKS = {"image": check_image, "compose": check_compose, "chart": check_chart}


def abort(failure: threading.ExceptHookArgs) -> None:
    threading.__excepthook__(failure)
    os._exit(1)


def main() -> None:
    parser = argparse.ArgumentParser(prog="containers", description=__doc__)
    parser.add_argument("binary", type=Path)
    parser.add_argument("work", type=Path, help="a folder for the image, and for the logs of the last run")
    parser.add_argument("--only", choices=CHECKS, action="append")
    parser.add_argument("--keep-image", action="store_true", help="use the image of the last run")
    parser.add_argument("--isolated", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if os.geteuid() != 0:
        parser.error("namespaces and debootstrap need root")
    work = options.work.resolve()
    work.mkdir(parents=True, exist_ok=True)

    if not options.isolated:
        if not options.keep_image:
            build(options.binary, work)
            log("image: built")
        # No packet leaves these namespaces, and all their processes and mounts end with this one.
        unshare = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child"]
        os.execvp("unshare", [*unshare, sys.executable, "-m", "containers", *sys.argv[1:], "--isolated"])

    threading.excepthook = abort
    folder = work / "last-run"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(0o700)
    log(f"the logs are in {folder}")
    runtime = Runtime(Image.load(work), folder)
    for name in options.only or CHECKS:
        CHECKS[name](runtime)


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(str(failure))
