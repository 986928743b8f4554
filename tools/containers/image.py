"""Builds the Dockerfile's last stage around a given binary. It needs Debian's packages, and no image registry."""

import json
import shutil
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from containers.common import REPOSITORY, Json, run


@dataclass(frozen=True)
class Image:
    root: Path
    config: Json

    @staticmethod
    def load(work: Path) -> "Image":
        return Image(work / "root", json.loads((work / "image.json").read_text())["Docker"]["config"])

    def command(self, entrypoint: list[str] | None, arguments: list[str] | None) -> list[str]:
        """For Docker and Kubernetes alike, another entry point drops the image's arguments."""
        if entrypoint:
            return entrypoint + (arguments or [])
        return [*self.config["Entrypoint"], *(arguments or self.config["Cmd"])]


def debian(work: Path, suite: str) -> Path:
    """It is kept between runs."""
    base, draft = work / suite, work / "debian"
    if not base.exists():
        run("debootstrap", "--variant=minbase", suite, draft)
        draft.rename(base)
    return base


def build(binary: Path, work: Path) -> None:
    dockerfile = (REPOSITORY / "Dockerfile").read_text()
    stage = dockerfile[dockerfile.rindex("\nFROM ") :]
    base = stage.split()[1]

    with TemporaryDirectory(dir=work) as scratch:
        buildah = partial(run, "buildah", f"--root={scratch}/store", f"--runroot={scratch}/run", "--storage-driver=vfs")
        empty = buildah("from", "scratch")
        buildah("add", empty, debian(work, base.removeprefix("debian:").removesuffix("-slim")), "/")
        buildah("config", "--env=PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", empty)
        buildah("commit", "--rm", empty, f"docker.io/library/{base}")

        context = Path(scratch, "context")
        (context / "out").mkdir(parents=True)
        shutil.copy(binary, context / "out/sharddb")
        (context / "out/copyright").write_text(run("python3", REPOSITORY / "dist/notices.py"))
        (context / "Dockerfile").write_text(stage)
        options = ["--isolation=chroot", "--pull-never", "--format=docker", f"--build-context=build={context}"]
        buildah("build", *options, "--tag=sharddb", context)

        (work / "image.json").write_text(buildah("inspect", "--type=image", "sharddb"))
        shutil.rmtree(work / "root", ignore_errors=True)
        Path(buildah("mount", buildah("from", "--pull-never", "sharddb"))).rename(work / "root")
