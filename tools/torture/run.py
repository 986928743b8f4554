"""The state that all threads of a run share."""

import enum
import itertools
import math
import tempfile
import threading
from collections import Counter, defaultdict
from pathlib import Path

from torture.log import log
from torture.node import Node
from torture.options import Options


class Outcome(enum.Enum):
    OK = "ok"
    FAILED = "failed"
    UNKNOWN = "unknown"


class Run:
    def __init__(self, options: Options) -> None:
        self.options = options
        self.folder = Path(tempfile.mkdtemp(prefix="torture-"))
        ports = [options.port + 10 * place for place in range(options.nodes)]
        has_relays = options.lasting or {"partition", "isolate"} & set(options.faults)
        advertised = [port + (3 if has_relays else 1) for port in ports]
        binary = options.upgrade_from or options.binary
        self.nodes = [
            Node(binary, self.folder / f"n{place + 1}", port, advertised[place], advertised[:3])
            for place, port in enumerate(ports)
        ]

        self.is_over = threading.Event()
        self.violations: Counter[str] = Counter()
        self.errors: Counter[str] = Counter()
        self.outcomes: defaultdict[str, Counter[Outcome]] = defaultdict(Counter)
        self.abandoned: set[str] = set()  # Names whose PREPARE failed, and may have taken effect.
        self.isolated: list[Node] = []
        self.reads: Counter[str] = Counter()  # Of registers, by the state of their node.
        self.numbers = itertools.count(1)
        self.calm_from = math.inf  # No fault touches a transaction that begins later.
        self.rejoined: dict[Node, float] = {}  # The same for the sessions of a node that was killed alone.
        self.last_build = "none"

    def check(self, holds: object, checker: str, text: str) -> None:
        if not holds:
            self.violations[checker] += 1
            if self.violations[checker] <= 3:
                log(f"VIOLATION ({checker}): {text[:600]}")

    def watch(self, nodes: list[Node]) -> None:
        """Reports and restarts those that have ended by themselves. An outgoing connection may have had their port."""
        for node in filter(Node.has_exited, nodes):
            last = node.log.read_text(errors="replace")[-300:]
            self.check("in use" in last, "process", f"{node.folder.name} has ended: {last}")
            node.start()
