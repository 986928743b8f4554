"""Builds images with podman, which needs no container engine if it isolates the steps by chroot.

No image registry is asked. The Dockerfile's two base images are stand-ins: Debian's minimal system from debootstrap, and
the same with this machine's Rust. They have fewer programs than the real ones, so the Dockerfile cannot rely on one
that it does not install.
"""

import json
import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from containers.common import REPOSITORY, Failure, Json, expect, log, run

DOCKERFILE = REPOSITORY / "Dockerfile"
SEARCH_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
# podman allows 50 characters for this path, which rules out the build outputs.
RUN_ROOT = "/run/sharddb-podman"
# A mirror may have a certificate from one of this machine's own authorities.
AUTHORITIES = Path("/usr/local/share/ca-certificates")


@dataclass(frozen=True)
class Image:
    root: Path
    config: Json

    @staticmethod
    def load(folder: Path) -> "Image":
        [details] = json.loads((folder / "image.json").read_text())
        return Image(folder / "root", details["Config"] | {"Healthcheck": details.get("Healthcheck")})

    def command(self, entrypoint: list[str] | None, arguments: list[str] | None) -> list[str]:
        """For Docker and Kubernetes alike, another entry point drops the image's arguments."""
        if entrypoint:
            return entrypoint + (arguments or [])
        return [*self.config["Entrypoint"], *(arguments or self.config["Cmd"])]


def base_image(stage: str) -> str:
    [name] = re.findall(rf"^FROM (\S+) AS {stage}$", DOCKERFILE.read_text(), re.MULTILINE)
    return str(name)


class Builder:
    """Keeps the stand-ins, the layers and the compiler's outputs below one folder, so that a second build resumes."""

    def __init__(self, work: Path) -> None:
        self.work = work
        run("mount", "--mkdir", "-t", "tmpfs", "tmpfs", RUN_ROOT)
        self.podman = ["podman", f"--root={work}/store", f"--runroot={RUN_ROOT}/store", f"--tmpdir={RUN_ROOT}/tmp"]
        self.podman += ["--cgroup-manager=cgroupfs", "--events-backend=none"]

        # The Dockerfile's cache mounts lie in TMPDIR. All else there is left from a build that was killed.
        temporary = work / "tmp"
        temporary.mkdir(exist_ok=True)
        os.environ["TMPDIR"] = str(temporary)
        run("rm", "-rf", *(path for path in temporary.iterdir() if not path.name.startswith("buildah-cache")))

    def has(self, name: str) -> bool:
        return subprocess.run([*self.podman, "image", "exists", name]).returncode == 0

    def build(self, tag: str, context: Path, *options: str) -> None:
        """Its output is shown, since it may take an hour."""
        command = [*self.podman, "build", "--isolation=chroot", "--pull-never", "--format=docker", f"--tag={tag}", *options]
        if status := subprocess.run([*command, context], stdin=subprocess.DEVNULL).returncode:
            raise Failure(f"the build of {tag} ended with {status}")

    @contextmanager
    def context(self, dockerfile: str) -> Iterator[Path]:
        with TemporaryDirectory() as folder:
            Path(folder, "Dockerfile").write_text(dockerfile)
            yield Path(folder)

    def debian(self) -> str:
        name = base_image("run")
        if self.has(name):
            return name

        log(f"making a stand-in for {name}")
        suite = name.removeprefix("debian:").removesuffix("-slim")
        mirrors = run("apt-get", "indextargets", "--format=$(REPO_URI)", "Origin: Debian", f"Codename: {suite}").split()
        with TemporaryDirectory() as scratch:
            root, archive = Path(scratch, "root"), Path(scratch, "root.tar")
            (root / "etc/dpkg/dpkg.cfg.d").mkdir(parents=True)
            (root / "etc/dpkg/dpkg.cfg.d/no-sync").write_text("force-unsafe-io\n")
            run("debootstrap", "--variant=minbase", suite, root, *mirrors[:1])
            if AUTHORITIES.exists():
                shutil.copytree(AUTHORITIES, f"{root}{AUTHORITIES}", dirs_exist_ok=True)

            run("tar", "-C", root, "--exclude=./var/cache/apt/*", "--exclude=./var/lib/apt/lists/*", "-cf", archive, ".")
            run(*self.podman, "import", "--quiet", f"--change=ENV=PATH={SEARCH_PATH}", archive, f"docker.io/library/{name}")
        return name

    def rust(self) -> None:
        """It has the folders and variables of the official image, and this machine's settings of Cargo, such as a mirror."""
        name, version = base_image("build"), run("rustc", "--version").split()[1]
        expect("the Dockerfile's compiler", name.split("-")[0], f"rust:{version}")
        if self.has(name):
            return

        dockerfile = f"""FROM {self.debian()}
            ENV RUSTUP_HOME=/usr/local/rustup CARGO_HOME=/usr/local/cargo PATH=/usr/local/cargo/bin:$PATH RUST_VERSION={version}
            RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates && rm -rf /var/lib/apt/lists/*
            COPY local /usr/local
        """
        with self.context(dockerfile) as context:
            cargo = context / "local/cargo"
            (cargo / "bin").mkdir(parents=True)
            shutil.copy(run("sh", "-c", "command -v rustup"), cargo / "bin/rustup")
            for proxy in ("cargo", "rustc"):
                (cargo / "bin" / proxy).symlink_to("rustup")
            for settings in Path(os.environ.get("CARGO_HOME", Path.home() / ".cargo")).glob("config*"):
                shutil.copy(settings, cargo)

            toolchain = context / "local/rustup/toolchains" / f"{version}-{run('rustc', '--print=host-tuple')}"
            shutil.copytree(run("rustc", "--print=sysroot"), toolchain, symlinks=True, ignore=shutil.ignore_patterns("share"))
            self.build(f"docker.io/library/{name}", context, "--layers=false")

    def compile(self, folder: Path) -> None:
        """Builds the Dockerfile as it is."""
        self.rust()
        commit = f"--build-arg=SOURCE_COMMIT={run('git', '-C', REPOSITORY, 'rev-parse', 'HEAD')}"

        # Without a tag of its own, the first stage would be pruned.
        self.build("build-stage", REPOSITORY, commit, "--target=build")
        self.build("compiled", REPOSITORY, commit)
        self.unpack("compiled", folder)

    def wrap(self, binary: Path, folder: Path) -> None:
        """Builds the Dockerfile's last stage around a given binary."""
        self.debian()
        dockerfile = DOCKERFILE.read_text()
        with self.context(dockerfile[dockerfile.rindex("\nFROM ") :]) as context:
            (context / "out").mkdir()
            run("install", "--strip", binary, context / "out/sharddb")
            (context / "out/copyright").write_text(run("python3", REPOSITORY / "dist/notices.py"))
            self.build("prebuilt", context, "--quiet", f"--build-context=build={context}")
        self.unpack("prebuilt", folder)

    def install(self, package: Path, folder: Path) -> None:
        """Installs a .deb on Debian's minimal system."""
        dockerfile = f"""FROM {self.debian()}
            RUN --mount=target=/mnt apt-get install -y --no-install-recommends /mnt/sharddb.deb
            WORKDIR /
        """
        with self.context(dockerfile) as context:
            shutil.copy(package, context / "sharddb.deb")
            self.build("installed", context, "--quiet", "--no-cache")
        self.unpack("installed", folder)

    def unpack(self, tag: str, folder: Path) -> None:
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        run("cp", "--archive", run(*self.podman, "image", "mount", tag), folder / "root")
        run(*self.podman, "image", "unmount", tag)
        (folder / "image.json").write_text(run(*self.podman, "image", "inspect", tag))

        # Each build leaves the layers of its predecessor behind.
        run(*self.podman, "image", "prune", "--force", "--external")
