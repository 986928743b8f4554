"""Runs the image's default command, the services that Docker Compose reads from docker-compose.yml, and the .deb's service."""

import configparser
import json
import shlex
import subprocess
from functools import partial
from graphlib import TopologicalSorter

import psycopg

from containers.common import REPOSITORY, Failure, Json, eventually, expect, log, run
from containers.ledger import Ledger
from containers.runtime import Container, Mount, Runtime


class Project:
    def __init__(self, runtime: Runtime, services: Json) -> None:
        self.runtime, self.services = runtime, services
        self.containers: dict[str, Container] = {}

    def mount(self, volume: Json) -> Mount:
        """A new volume is a copy of what the image has there."""
        folder = self.runtime.folder / f"volume-{volume['source']}"
        if not folder.exists():
            run("cp", "--archive", f"{self.runtime.image.root}{volume['target']}", folder)
        return Mount(folder, volume["target"], volume.get("read_only", False))

    def start(self, name: str) -> None:
        service, image = self.services[name], self.runtime.image
        for other, need in service.get("depends_on", {}).items():
            if need["condition"] == "service_completed_successfully":
                expect(f"the exit code of {other}", self.containers[other].process.wait(), 0)
            else:
                self.await_health(other)

        # There is no control group here, from whose limit a node would take this budget. `down` checks the limit.
        environment = dict(service.get("environment", {}))
        if limit := service.get("mem_limit"):
            environment.setdefault("SHARDDB_MEMORY_BYTES", str(int(limit) * 3 // 4))

        user, mounts = service.get("user") or image.config["User"], [self.mount(volume) for volume in service["volumes"]]
        container = Container(self.runtime, name, self.runtime.new_address(), user, user, environment, mounts)
        self.containers[name] = container
        self.runtime.publish({own.name: own.address for own in self.containers.values()})
        container.start(image.command(service.get("entrypoint"), service.get("command")))

    def is_healthy(self, name: str) -> bool:
        expect(f"the exit code of {name}", self.containers[name].process.poll(), None)
        kind, *test = self.services[name].get("healthcheck", {}).get("test") or self.runtime.image.config["Healthcheck"]["Test"]
        try:
            self.containers[name].execute(*(["sh", "-c", *test] if kind == "CMD-SHELL" else test))
        except Failure:
            return False
        return True

    def await_health(self, name: str) -> None:
        eventually(f"{name} is healthy", partial(self.is_healthy, name))

    def up(self) -> None:
        order = list(TopologicalSorter({name: own.get("depends_on", {}) for name, own in self.services.items()}).static_order())
        for name in order:
            self.start(name)
        self.await_health(order[-1])

    def down(self) -> None:
        for name, container in reversed(self.containers.items()):
            if (limit := self.services[name].get("mem_limit")) and (peak := container.peak_bytes()) > int(limit):
                raise Failure(f"{name} has used {peak} bytes of memory, and its limit is {limit}")
            grace_s = int(self.services[name].get("stop_grace_period", "10s").removesuffix("s"))
            expect(f"the exit code of {name}", container.stop(grace_s), 0)
            self.runtime.release(container.address)


def check_image(runtime: Runtime) -> None:
    environment = {"SHARDDB_SQL_AUTH": "scram", "SHARDDB_FIRST_PASSWORD": "secret"}
    volumes = [{"source": "single", "target": target} for target in runtime.image.config["Volumes"]]
    project = Project(runtime, {"single": {"environment": environment, "volumes": volumes}})
    project.up()
    with psycopg.connect(host=project.containers["single"].address, port=5433, user="postgres", password="secret") as connection:
        expect("an answer", connection.execute("SELECT 1").fetchall(), [(1,)])
    project.down()
    log("image: the default command serves, is healthy and stops")


def check_compose(runtime: Runtime) -> None:
    config = subprocess.run(["docker-compose", "config", "--format=json"], cwd=REPOSITORY, capture_output=True, text=True)
    expect("the exit code and complaints of Docker Compose", (config.returncode, config.stderr), (0, ""))
    project = Project(runtime, json.loads(config.stdout)["services"])
    project.up()
    password = project.containers["proxy"].execute("cat", "/tls/password")
    ledger = Ledger(
        "127.0.0.1", lambda: [(project.containers["proxy"].address, 5433)], runtime.folder / "volume-tls/ca.crt", password
    )
    project.containers["proxy"].execute("sharddb", "status")

    with ledger.during("compose: down, and up at new addresses", is_outage=True):
        project.down()
        project.up()
    project.down()


def check_deb(runtime: Runtime) -> None:
    """Runs the command of the installed systemd unit as its user, with the package's settings and data directory."""
    unit = configparser.ConfigParser(interpolation=None)
    unit.read_string((runtime.image.root / "lib/systemd/system/sharddb.service").read_text())
    service = {
        "entrypoint": shlex.split(unit["Service"]["ExecStart"]),
        "user": unit["Service"]["User"],
        "volumes": [{"source": "state", "target": f"/var/lib/{unit['Service']['StateDirectory']}"}],
        "healthcheck": {"test": ["CMD", "sharddb", "status"]},
        "stop_grace_period": f"{unit['Service']['TimeoutStopSec']}s",
    }
    project = Project(runtime, {"deb": service})
    project.up()
    project.down()
    log("deb: it installs, and its service starts, is healthy and stops")
