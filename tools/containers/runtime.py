"""Containers by bubblewrap, on a bridge that leads nowhere else. A shared hosts file stands in for DNS."""

import itertools
import subprocess
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

import psutil

from containers.common import expect, run, spawn
from containers.image import Image

GATEWAY = "10.77.0.1"


class Runtime:
    def __init__(self, image: Image, folder: Path) -> None:
        expect("the interfaces with an address in a new network namespace", run("ip", "-oneline", "address"), "")
        self.image, self.folder = image, folder
        self.numbers = itertools.count(2)

        run("mount", "--mkdir", "-t", "tmpfs", "tmpfs", "/run/netns")
        run("ip", "link", "set", "lo", "up")
        # Without an address of its own, a bridge changes it as ports come and go.
        run("ip", "link", "add", "bridge0", "address", "02:00:00:00:00:01", "up", "type", "bridge")
        run("ip", "address", "add", f"{GATEWAY}/24", "dev", "bridge0")
        (folder / "nsswitch.conf").write_text("passwd: files\ngroup: files\nhosts: files\n")
        (folder / "hosts").touch()

    def new_address(self) -> str:
        """Makes a network namespace that is named after its address. No address is used twice."""
        number = next(self.numbers)
        address, link = f"10.77.0.{number}", f"veth{number}"
        run("ip", "netns", "add", address)
        run("ip", "link", "add", link, "master", "bridge0", "up", "type", "veth", "peer", "eth0", "netns", address)
        run("ip", "-netns", address, "address", "add", f"{address}/24", "dev", "eth0")
        for device in ("lo", "eth0"):
            run("ip", "-netns", address, "link", "set", device, "up")
        return address

    def release(self, address: str) -> None:
        run("ip", "netns", "delete", address)

    def publish(self, names: dict[str, str]) -> None:
        """The file is mounted, so it is overwritten in place, and is never empty in between."""
        lines = "".join(f"{address} {name}\n" for name, address in {"localhost": "127.0.0.1", **names}.items())
        with (self.folder / "hosts").open("r+") as file:
            file.write(lines.ljust(4096, "\n"))


@dataclass(frozen=True)
class Mount:
    source: Path
    target: str
    is_read_only: bool


@dataclass
class Container:
    runtime: Runtime
    name: str
    address: str
    user: str
    group: str
    environment: dict[str, str]
    mounts: list[Mount]
    process: subprocess.Popen[bytes] = field(init=False)

    def start(self, command: list[str]) -> None:
        self.process = spawn(self.runtime.folder / f"{self.name}.log", *self.wrapper(), *command)

    def execute(self, *command: str) -> str:
        return run(*self.wrapper(), *command)

    def peak_bytes(self) -> int:
        """The most memory that its first process has had resident."""
        [child] = psutil.Process(self.process.pid).children()
        return 1024 * int(Path(f"/proc/{child.pid}/status").read_text().partition("VmHWM:")[2].split()[0])

    def stop(self, grace_s: float) -> int:
        """SIGTERM, and SIGKILL after the grace period. Returns the exit code."""
        # bubblewrap does not pass signals on.
        with suppress(psutil.NoSuchProcess):
            for child in psutil.Process(self.process.pid).children():
                child.terminate()
                try:
                    self.process.wait(grace_s)
                except subprocess.TimeoutExpired:
                    child.kill()
        return self.process.wait()

    def wrapper(self) -> list[str | Path]:
        image = self.runtime.image
        words: list[str | Path] = ["nsenter", f"--net=/run/netns/{self.address}", "bwrap", "--unshare-pid", "--as-pid-1"]
        words += ["--bind", image.root, "/", "--proc", "/proc", "--dev", "/dev"]
        for name in ("hosts", "nsswitch.conf"):
            words += ["--ro-bind", self.runtime.folder / name, f"/etc/{name}"]
        for mount in self.mounts:
            words += ["--ro-bind" if mount.is_read_only else "--bind", mount.source, mount.target]

        words += ["--remount-ro", "/", "--chdir", image.config["WorkingDir"], "--clearenv"]
        for name, value in (dict(pair.split("=", 1) for pair in image.config["Env"]) | self.environment).items():
            words += ["--setenv", name, value]
        return [*words, "setpriv", f"--reuid={self.user}", f"--regid={self.group}", "--clear-groups", "--inh-caps=-all"]
