"""Partitions without privileges: each node advertises a relay on loopback, which can hold back what others send."""

import socket
import threading
from collections.abc import Callable
from contextlib import suppress
from functools import cache

import psutil

from torture.node import Node

Link = tuple[Node, Node]


class Network:
    """As with TCP, bytes on a cut link arrive after the partition, unless their receiver has hung up by then."""

    def __init__(self, nodes: list[Node]) -> None:
        self.nodes = nodes
        self.cut_links: set[Link] = set()
        self.changed = threading.Condition()
        self.stalls = 0
        self.callers: dict[bytes, Node] = {}
        self.searching = threading.Lock()
        for node in nodes:
            if node.advertised != node.rpc_port:
                listener = socket.create_server(("127.0.0.1", node.advertised))
                threading.Thread(target=self.accept, args=(listener, node), daemon=True).start()

    def cut(self, links: set[Link]) -> None:
        """Cuts these links, each from its first node to its second, and heals all others."""
        with self.changed:
            self.cut_links = links
            self.changed.notify_all()

    def accept(self, listener: socket.socket, node: Node) -> None:
        while True:
            inbound, _ = listener.accept()
            threading.Thread(target=self.relay, args=(inbound, node), daemon=True).start()

    def relay(self, inbound: socket.socket, node: Node) -> None:
        with suppress(OSError), inbound, socket.create_connection(("127.0.0.1", node.rpc_port)) as outbound:
            greeting, ends = inbound.recv(256, socket.MSG_PEEK), (inbound.getpeername(), inbound.getsockname())
            # The command line is no node, and is never cut off.
            caller = cache(lambda: self.caller_of(greeting, ends) or node)
            answers = threading.Thread(target=self.pump, args=(outbound, inbound, lambda: (node, caller())), daemon=True)
            answers.start()
            self.pump(inbound, outbound, lambda: (caller(), node))
            answers.join()

    def caller_of(self, greeting: bytes, ends: object) -> Node | None:
        """A search takes so long that handshakes would time out. But a node names itself alike in each greeting."""
        with self.searching:
            if greeting not in self.callers and (owner := self.owner_of(ends)):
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

    def pump(self, source: socket.socket, sink: socket.socket, link: Callable[[], Link]) -> None:
        with suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                self.await_link(link)
                sink.sendall(data)

        # The end of a connection does not cross a partition either.
        self.await_link(link)
        with suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def await_link(self, find_link: Callable[[], Link]) -> None:
        if not self.cut_links:
            return
        link = find_link()
        with self.changed:
            self.stalls += link in self.cut_links
            self.changed.wait_for(lambda: link not in self.cut_links)
