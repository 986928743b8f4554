"""Partitions without privileges: each node advertises a relay on loopback, which can hold back what others send."""

import math
import socket
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import psutil

from torture.node import Node

Link = tuple[Node, Node]


class Network:
    """As with TCP, bytes on a cut link arrive after the partition, unless their receiver has hung up by then."""

    def __init__(self, nodes: list[Node]) -> None:
        self.nodes = nodes
        self.cut_links: set[Link] = set()
        self.barred: set[Link] = set()
        # Seconds for each piece, and bytes a second.
        self.latencies: dict[Link, float] = {}
        self.bandwidths: dict[Link, int] = {}
        self.changed = threading.Condition()
        self.stalls = 0
        self.callers: dict[bytes, Node] = {}
        self.searches = ThreadPoolExecutor(max_workers=1)
        for node in nodes:
            if node.advertised != node.rpc_port:
                listener = socket.create_server(("127.0.0.1", node.advertised))
                threading.Thread(target=self.accept, args=(listener, node), daemon=True).start()

    def await_callers(self) -> None:
        """Ahead of any fault: else healthy links wait for a search too, and a connection that timed out has no owner."""
        self.searches.submit(lambda: None).result()

    def cut(self, links: set[Link]) -> None:
        """Cuts these links, each from its first node to its second, and heals all others."""
        with self.changed:
            self.cut_links = links
            self.changed.notify_all()

    def bar(self, links: set[Link]) -> None:
        """Silences the connections that the first node of a link makes to its second, as a firewall does, and no others."""
        with self.changed:
            self.barred = links
            self.changed.notify_all()

    def accept(self, listener: socket.socket, node: Node) -> None:
        while True:
            inbound, _ = listener.accept()
            threading.Thread(target=self.relay, args=(inbound, node), daemon=True).start()

    def relay(self, inbound: socket.socket, node: Node) -> None:
        with suppress(OSError), inbound, socket.create_connection(("127.0.0.1", node.rpc_port)) as outbound:
            greeting, ends = inbound.recv(256, socket.MSG_PEEK), (inbound.getpeername(), inbound.getsockname())
            search = self.searches.submit(self.caller_of, greeting, ends, inbound)

            def caller() -> Node:
                # The command line is no node, and is never cut off.
                return self.callers.get(greeting) or search.result() or node

            answers = threading.Thread(target=self.pump, args=(outbound, inbound, lambda: (node, caller()), False), daemon=True)
            answers.start()
            self.pump(inbound, outbound, lambda: (caller(), node), True)
            answers.join()

    def caller_of(self, greeting: bytes, ends: object, inbound: socket.socket) -> Node | None:
        """A search takes so long that handshakes would time out. But a node names itself alike in each greeting."""
        # A closed connection has no owner, and searches for such would pile up ahead of the next fault.
        is_open = inbound.fileno() >= 0
        if is_open and greeting not in self.callers and (owner := self.owner_of(ends)):
            self.callers[greeting] = owner
        return self.callers.get(greeting)

    def owner_of(self, ends: object) -> Node | None:
        """All nodes have the same host address, so only their open sockets tell them apart."""
        for node in self.nodes:
            with suppress(psutil.Error):
                process = node.process
                sockets = psutil.Process(process.pid).net_connections("tcp4") if process else []
                if any((own.laddr, own.raddr) == ends for own in sockets):
                    return node
        return None

    def pump(self, source: socket.socket, sink: socket.socket, link: Callable[[], Link], is_caller: bool) -> None:
        with suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                self.await_link(link, is_caller)
                if self.latencies or self.bandwidths:
                    time.sleep(self.latencies.get(link(), 0) + len(data) / self.bandwidths.get(link(), math.inf))
                sink.sendall(data)

        # The end of a connection does not cross a partition either.
        self.await_link(link, is_caller)
        with suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def await_link(self, find_link: Callable[[], Link], is_caller: bool) -> None:
        if not self.cut_links and not self.barred:
            return
        link = find_link()
        with self.changed:
            self.stalls += link in self.cut_links
            self.changed.wait_for(lambda: link not in self.cut_links and not (is_caller and link in self.barred))
