"""The faults."""

import itertools
import math
import random
import shutil
import signal
import time

from torture.log import log
from torture.network import Link, Network
from torture.node import Node
from torture.options import FAULTS
from torture.run import Run

# Seconds after a fault in which leases, elections and repairs may still fail a transaction.
AFTERMATH = 30
# Seconds after which a restarted node has caught up, so that the next kill leaves a majority.
REJOIN = 8
# The part of a run before the first fault.
CALM_SHARE = 0.1


class Nemesis:
    def __init__(self, run: Run) -> None:
        self.run, self.random = run, random.Random(run.options.seed)
        self.kinds: list[str] = list(run.options.faults)
        self.struck: dict[Node, tuple[str, float]] = {}  # The fault, and when it ends.
        self.count = 0
        self.network = Network(run.nodes)
        self.partition_ends = 0.0
        # Nodes are isolated and paused in turn, so that each range loses its followers as well as its leader.
        self.turns = {kind: itertools.cycle(self.random.sample(run.nodes, len(run.nodes))) for kind in ("isolate", "pause")}

    def rage(self) -> None:
        begun, options = time.monotonic(), self.run.options
        end, due = begun + options.time, begun + max(5, CALM_SHARE * options.time)
        self.run.calm_from = begun + (AFTERMATH if options.upgrade_from else 0)

        while (now := time.monotonic()) < end or self.struck or self.network.cut_links:
            if self.kinds and max([due, *self.run.rejoined.values()]) <= now < end:
                if not options.lone_kills:
                    self.run.calm_from = math.inf
                self.strike()
                due = now + self.random.choice([0.1, 0.3, 1, 1, 2.6]) * self.run.options.gap
            for node, (kind, until) in list(self.struck.items()):
                if until <= now:
                    self.heal(node, kind, now - until)
            if self.partition_ends <= now:
                self.run.isolated = []
                self.network.cut(set())
            if not self.struck and not self.network.cut_links:
                self.run.calm_from = min(self.run.calm_from, now + AFTERMATH)
            self.run.watch([node for node in self.run.nodes if node not in self.struck])
            time.sleep(0.1)

    def strike(self) -> None:
        [kind] = self.random.choices(self.kinds, [FAULTS[kind] for kind in self.kinds])
        chosen, seconds = self.random.choice(self.run.nodes), self.random.choice([0.2, 1, 3, 7, 12])
        if kind in self.turns:
            chosen = next(self.turns[kind])
        if kind == "isolate":
            self.cut([chosen], "<->", [node for node in self.run.nodes if node != chosen], max(seconds, 7))
            self.run.isolated = [chosen]
            return
        if kind == "partition":
            self.partition(seconds)
            return
        if kind.endswith("-all"):
            nodes, seconds = self.run.nodes, min(seconds, 1)
        elif chosen in self.struck:
            return
        else:
            nodes = [chosen]

        self.count += 1
        log(f"{kind} {' '.join(node.folder.name for node in nodes)} for {seconds} s")
        for node in nodes:
            if self.run.options.lone_kills:
                self.run.rejoined[node] = math.inf
            node.send({"pause": signal.SIGSTOP, "restart": signal.SIGTERM}.get(kind, signal.SIGKILL))
            self.struck[node] = (kind, time.monotonic() + seconds)
        for node in nodes if kind.startswith("power") else []:
            node.kill()
            node.lose_unsynced_writes()
        if kind == "wipe":
            self.kinds.remove(kind)  # A second one could take a majority.
            chosen.kill()
            shutil.rmtree(chosen.folder)

    def partition(self, seconds: float) -> None:
        """Cuts off one node, half of them or a single pair; in one direction or in both. Clients reach all nodes."""
        nodes = self.random.sample(self.run.nodes, len(self.run.nodes))
        some, others = self.random.choice([(nodes[:1], nodes[1:]), (nodes[:2], nodes[2:]), (nodes[:1], nodes[1:2])])
        self.cut(some, self.random.choice(["<->", "<->", "->", "<-"]), others, seconds)

    def cut(self, some: list[Node], arrow: str, others: list[Node], seconds: float) -> None:
        self.run.isolated = []
        links: set[Link] = set()
        if arrow.endswith(">"):
            links.update(itertools.product(some, others))
        if arrow.startswith("<"):
            links.update(itertools.product(others, some))

        left, right = (" ".join(node.folder.name for node in side) for side in (some, others))
        log(f"partition {left} {arrow} {right} for {seconds} s")
        self.count += 1
        self.network.await_callers()
        self.network.cut(links)
        self.partition_ends = time.monotonic() + seconds

    def heal(self, node: Node, kind: str, overdue: float) -> None:
        if kind == "restart" and not node.has_exited():
            if overdue < 45:
                return
            self.run.check(False, "process", f"{node.folder.name} does not end after SIGTERM")
        if kind == "pause":
            node.send(signal.SIGCONT)
        else:
            node.kill()
            node.start()
        if node in self.run.rejoined:
            self.run.rejoined[node] = time.monotonic() + REJOIN
        del self.struck[node]
