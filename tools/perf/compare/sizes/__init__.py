"""What grows with size and age: each axis runs at N and at 10 N, on nodes of its own. Linux only.

"ms" is the processor time of the servers, not the wait.
"""

import random
import resource
from contextlib import closing

from compare.launch import Launcher
from compare.nodes import Nodes
from compare.report import print_table, progress
from compare.server import BenchmarkError
from compare.sizes import catalog, cluster, data
from compare.sizes.axis import Axis, Figure
from compare.sizes.systems import Cluster, Postgres, System

AXES = {name: each for module in (data, catalog, cluster) for name, each in vars(module).items() if isinstance(each, Axis)}
SETTINGS = {"memory_bytes": "1GB", "max_connections": 5000, "analyze_every_s": 1}


def collect(axis: Axis, system: System, n: int) -> list[Figure]:
    random.seed(1)
    figures = []
    for figure in axis.measure(system, n):
        progress(f"{type(system).__name__} at {n}: {figure.name}: {figure.value:.2f}")
        figures.append(figure)
    return figures


def compare(launcher: Launcher, name: str, n: int, *, with_postgres: bool) -> list[str]:
    """Returns the figures that exceed their bounds."""
    axis, runs, peer = AXES[name], [], {}
    for size in (n, 10 * n):
        with launcher.folder() as folder, closing(Nodes(launcher, folder, axis.nodes, **SETTINGS)) as nodes:
            nodes.start(*range(1, axis.nodes + 1))
            runs.append(collect(axis, Cluster(nodes), size))
    if with_postgres and axis.runs_on_postgres():
        with launcher.postgres(replicated=False) as server:
            peer = {figure.name: f"{figure.value:,.2f}" for figure in collect(axis, Postgres(server), 10 * n)}

    rows, over = [], []
    for small, large in zip(*runs, strict=True):
        bound = max(large.growth * small.value, large.allowed)
        rows.append([large.name, *(f"{value:,.2f}" for value in (small.value, large.value, bound)), peer.get(large.name, "")])
        if large.value > bound:
            over.append(f"{name}: {large.name}")
    print(f"\n{axis.measure.__doc__}\n")
    print_table([name, f"{n:,}", f"{10 * n:,}", "bound", "PostgreSQL"], rows)
    return over


def measure(launcher: Launcher, names: list[str], n: int | None, *, with_postgres: bool) -> None:
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    over = [figure for name in names for figure in compare(launcher, name, n or AXES[name].n, with_postgres=with_postgres)]
    if over:
        raise BenchmarkError("\n".join(["over their bounds:", *over]))
