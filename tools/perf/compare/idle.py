"""What an empty node costs."""

import time

import psutil

from compare.launch import Launcher
from compare.report import print_table


def measure(launcher: Launcher, seconds: int) -> None:
    start = time.perf_counter()
    with launcher.cluster(1) as (node,):
        ready = time.perf_counter() - start
        node.settle()
        share = node.cpu_share(seconds)
        resident = psutil.Process(node.pid).memory_info().rss

    row = [f"{ready * 1000:.0f} ms", f"{share * 100:.1f} % of a core", f"{resident >> 20} MiB"]
    print_table(["ready after", "processor", "resident memory"], [row])
