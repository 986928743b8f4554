#!/usr/bin/env python3
"""Compares two builds of ShardDB with pgbench, in pairs of short runs.

    tools/perf/pair.py NEW_BINARY OLD_BINARY [--starts 8] [--dir /dev/shm]

The speed of a shared machine changes within seconds, and two starts of the same build differ too. So
both builds are started afresh several times, and take turns after each start. The script prints the
new build's transactions per second divided by the old one's: the median of all pairs, and the lowest
and highest median of one start. The same binary twice shows the noise.
"""

import argparse
import contextlib
import re
import statistics
import subprocess
import tempfile
import time

SCRIPTS = ["select-only", "simple-update", "tpcb-like"]
CLIENTS = [1, 16]
PORTS = [5641, 5642]
SCALE = 4


def pgbench(port, *options):
    command = ["pgbench", "-h", "127.0.0.1", "-p", str(port), "-U", "postgres", *map(str, options), "postgres"]
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def wait_until_ready(port, process):
    while subprocess.run(["pg_isready", "-q", "-h", "127.0.0.1", "-p", str(port)]).returncode != 0:
        if process.poll() is not None:
            raise SystemExit(f"the node for port {port} has ended")
        time.sleep(0.1)


@contextlib.contextmanager
def loaded_node(binary, port, parent):
    """One node with pgbench's tables, in a new directory."""
    with tempfile.TemporaryDirectory(dir=parent) as directory:
        command = [binary, "start", "--data-dir", directory]
        for offset, option in enumerate(["--sql-listen", "--rpc-listen", "--http-listen"]):
            command += [option, f"127.0.0.1:{port + 100 * offset}"]

        process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            wait_until_ready(port, process)
            pgbench(port, "-i", "-q", "-s", SCALE)
            yield
        finally:
            process.kill()
            process.wait()


def tps(port, script, clients, args):
    output = pgbench(port, "-n", "-M", args.protocol, "-b", script, "-c", clients, "-j", 2, "-T", args.seconds)
    return float(re.search(r"tps = ([\d.]+)", output)[1])


def ratio(script, clients, is_new_first, args):
    order = PORTS if is_new_first else reversed(PORTS)
    rates = {port: tps(port, script, clients, args) for port in order}
    return rates[PORTS[0]] / rates[PORTS[1]]


def one_start(number, args):
    """The ratios of all pairs after one start of both builds, by script and number of clients."""
    builds = list(zip([args.new, args.old], PORTS))
    with contextlib.ExitStack() as nodes:
        # Neither build is always the one that was loaded last, or that runs first.
        for binary, port in builds if number % 2 else reversed(builds):
            nodes.enter_context(loaded_node(binary, port, args.dir))

        # A load leaves work in the background.
        time.sleep(5)
        return {
            (script, clients): [ratio(script, clients, (number + pair) % 2, args) for pair in range(args.pairs)]
            for script in SCRIPTS
            for clients in CLIENTS
        }


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("new")
    parser.add_argument("old")
    parser.add_argument("--starts", type=int, default=8)
    parser.add_argument("--pairs", type=int, default=4, help="for each script, after each start")
    parser.add_argument("--seconds", type=int, default=1, help="of one run")
    parser.add_argument("--protocol", default="prepared", choices=["simple", "extended", "prepared"])
    parser.add_argument("--dir", default="/dev/shm", help="where the data lie; in memory the disk adds no noise")
    args = parser.parse_args()

    starts = [one_start(number, args) for number in range(args.starts)]
    for script, clients in starts[0]:
        by_start = [start[script, clients] for start in starts]
        medians = [statistics.median(ratios) for ratios in by_start]
        overall = statistics.median(each for ratios in by_start for each in ratios)
        print(f"{script}, {clients} clients: {overall:.2f} ({min(medians):.2f} to {max(medians):.2f})")


if __name__ == "__main__":
    main()
