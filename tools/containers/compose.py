"""Runs the image's default command, and the services that Docker Compose reads from docker-compose.yml."""

import json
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

        user, mounts = image.config["User"], [self.mount(volume) for volume in service["volumes"]]
        container = Container(self.runtime, name, self.runtime.new_address(), user, user, service.get("environment", {}), mounts)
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
    config = run("docker-compose", "--file", REPOSITORY / "docker-compose.yml", "config", "--format=json")
    project = Project(runtime, json.loads(config)["services"])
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
