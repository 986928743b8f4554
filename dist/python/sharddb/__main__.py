"""The command `sharddb`."""

import os
import sys

from sharddb import BINARY


def main() -> None:
    os.execv(BINARY, ["sharddb", *sys.argv[1:]])


if __name__ == "__main__":
    main()
