"""The command line."""

import argparse
import shutil
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

# With their weights.
FAULTS = {"kill": 3, "power": 3, "pause": 4, "restart": 2, "kill-all": 1, "power-all": 1, "wipe": 1, "partition": 6, "isolate": 4}
LASTING_FAULTS = ["slow", "stuttering", "no-way-in", "no-way-out", "catching-up"]
ROLES = ["leader", "follower", "reader"]

DESCRIPTION = """Runs checked workloads on a cluster of its own, whose tiny ranges split, merge and move while faults overlap.
The seed fixes the faults and what each client chooses, but not the timing. The exit status is 1 after a violation,
and 2 if the run could not be set up or a workload committed nothing."""


@dataclass
class Options:
    binary: Path
    upgrade_from: Path | None
    seed: int
    time: float
    nodes: int
    port: int
    faults: list[str]
    lasting: list[str]
    lone_kills: bool
    workloads: list[str]
    gap: float
    pace: float
    patience: int
    keep: bool
    sabotage: bool


def program(text: str) -> Path:
    if found := shutil.which(text):
        return Path(found).absolute()
    raise argparse.ArgumentTypeError(f"{text} is no program")


def some_of(known: list[str]) -> Callable[[str], list[str]]:
    def parse(text: str) -> list[str]:
        names = [name for name in text.split(",") if name]
        if not set(names) <= set(known):
            raise argparse.ArgumentTypeError(f"choose from {','.join(known)}")
        return names

    return parse


def parse_options(workloads: list[str]) -> Options:
    parser = argparse.ArgumentParser(prog="torture", description=DESCRIPTION)
    parser.add_argument("binary", type=program, help="the program under test")
    parser.add_argument("--upgrade-from", type=program, help="start with this one; upgrade before the faults")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--time", type=float, default=120, help="seconds of faults")
    parser.add_argument("--nodes", type=int, default=4, choices=[3, 4, 5])
    parser.add_argument("--port", type=int, default=25400, help="the first of ten ports for each node")
    parser.add_argument("--faults", type=some_of(list(FAULTS)), default=list(FAULTS), help=",".join(FAULTS))
    lasting = f"instead one node keeps one of these for the whole run: {','.join(LASTING_FAULTS)}"
    parser.add_argument("--lasting", type=some_of(LASTING_FAULTS), nargs="?", const=LASTING_FAULTS, default=[], help=lasting)
    lone = "instead kill one node at a time, which is no cause of an error on the others"
    parser.add_argument("--lone-kills", action="store_true", help=lone)
    parser.add_argument("--workloads", type=some_of(workloads), default=workloads, help=",".join(workloads))
    parser.add_argument("--gap", type=float, default=10, help="mean seconds between two faults")
    parser.add_argument("--pace", type=float, default=1, help="divides the clients' pauses")
    parser.add_argument("--patience", type=int, default=90, help="seconds for an answer once all is healed")
    parser.add_argument("--keep", action="store_true", help="keep the nodes' folders and the clients' errors in any case")
    parser.add_argument("--sabotage", action="store_true", help="break the promises, so that every checker complains")

    options = Options(**vars(parser.parse_args()))
    if "indexes" in options.workloads and not {"bank", "ledger", "cold"} & set(options.workloads):
        parser.error("indexes needs the table of bank, ledger or cold")
    if options.lone_kills:
        options.faults = ["kill"]
    if options.lasting and options.nodes < 4:
        parser.error("--lasting needs a fourth node, which may be a reader")
    return options
