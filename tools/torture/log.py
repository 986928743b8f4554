"""Progress lines with the seconds since the start."""

import time

BEGUN = time.monotonic()


def log(text: str) -> None:
    print(f"[{time.monotonic() - BEGUN:6.1f}] {text}", flush=True)
