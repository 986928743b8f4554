"""TPC-C through `sharddb bench`, which also loads the data and checks the consistency conditions."""

from compare.launch import Launcher
from compare.report import Result, counted, print_table, progress
from compare.server import BenchmarkError, Server, number_after, run


def measure(launcher: Launcher, sizes: list[int], warehouses: int, clients: int, seconds: int) -> None:
    def new_orders(server: Server, duration: int) -> float:
        flags = ["--workload", "tpcc", "--warehouses", warehouses, "--concurrency", clients, "--duration", duration]
        output = run(launcher.binary, "bench", "--url", server.url(), *flags)
        if number_after("errors:", output):
            raise BenchmarkError(output)
        return number_after("new orders/min:", output)

    rows = []
    for size in sizes:
        with launcher.pair(size) as servers:
            progress(f"{counted(size, 'node')}: loading")
            for server in servers:
                server.reset_database()
                new_orders(server, 1)
                server.settle()

            progress("measuring")
            result = Result("/min", *(new_orders(server, seconds) for server in servers))
        rows.append([counted(size, "node"), *result.cells()])
    print_table(["new orders", "ShardDB", "PostgreSQL", "ratio"], rows)
