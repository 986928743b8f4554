"""One server process and its data directory."""

import os
import signal
import struct
import subprocess
from pathlib import Path

from torture.log import log


class Node:
    """It listens on `port` for SQL, and on the next two for RPC and HTTP. Other nodes reach it on `advertised`."""

    def __init__(self, binary: Path, folder: Path, port: int, advertised: int, founders: list[int]) -> None:
        self.binary, self.folder, self.founders = binary, folder, founders
        self.port, self.rpc_port, self.advertised = port, port + 1, advertised
        self.is_reader = False
        self.log = folder.with_suffix(".log")
        self.process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        command = [str(self.binary), "start", "--data-dir", str(self.folder)]
        for offset, kind in enumerate(["sql", "rpc", "http"]):
            command += [f"--{kind}-listen", f"127.0.0.1:{self.port + offset}"]
        command += ["--join", ",".join(f"127.0.0.1:{port}" for port in self.founders)]
        command += ["--advertise-rpc", f"127.0.0.1:{self.advertised}"]
        command += ["--roles", "reader"] if self.is_reader else []
        settings = {
            "MEMORY_BYTES": 768 << 20,
            "COLUMN_BLOCK_ROWS": 64,
            "PLACEMENT_EVERY_MS": 250,
        }
        env = {f"SHARDDB_{name}": str(value) for name, value in settings.items()} | dict(os.environ)
        with self.log.open("ab") as out:
            self.process = subprocess.Popen(command, stdout=out, stderr=out, env=env, start_new_session=True)

    def send(self, number: signal.Signals) -> None:
        if self.process:
            self.process.send_signal(number)

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
        self.process = None

    def has_exited(self) -> bool:
        return self.process is not None and self.process.poll() is not None

    def lose_unsynced_writes(self) -> None:
        """Cuts the log behind its last sync, as a power failure may. The format is in storage/src/rocks/log."""
        segments, mark = sorted(self.folder.glob("log/*.wal")), self.folder / "SYNCED"
        if not segments or not mark.exists() or mark.stat().st_size < 40:
            return
        (synced,) = struct.unpack_from("<Q", mark.read_bytes(), 32)
        data, end = segments[-1].read_bytes(), 0
        for _ in range(int(segments[-1].stem), synced + 1):
            end += 16 + struct.unpack_from("<I", data, end + 4)[0]
        os.truncate(segments[-1], end)
        if lost := len(data[end:].rstrip(bytes(1))):
            log(f"{self.folder.name} loses {lost} bytes")
