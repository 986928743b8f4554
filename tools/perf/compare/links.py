"""Network latency without privileges: relays in front of the nodes' RPC ports."""

import queue
import socket
import threading
import time
from contextlib import suppress

from compare.server import HOST


class Links:
    """Delays all bytes by `delay` seconds in each direction. The relays last as long as the process."""

    def __init__(self) -> None:
        self.delay = 0.0

    def add(self, front: int, back: int) -> None:
        listener = socket.create_server((HOST, front))
        threading.Thread(target=self.accept, args=(listener, back), daemon=True).start()

    def accept(self, listener: socket.socket, back: int) -> None:
        while True:
            inbound, _ = listener.accept()
            threading.Thread(target=self.relay, args=(inbound, back), daemon=True).start()

    def relay(self, inbound: socket.socket, back: int) -> None:
        with suppress(OSError), inbound, socket.create_connection((HOST, back)) as outbound:
            answers = threading.Thread(target=self.deliver, args=(outbound, inbound), daemon=True)
            answers.start()
            self.deliver(inbound, outbound)
            answers.join()

    def deliver(self, source: socket.socket, sink: socket.socket) -> None:
        in_flight: queue.SimpleQueue[tuple[float, bytes] | None] = queue.SimpleQueue()

        # On its own thread, so that the delays of consecutive messages overlap.
        def receive() -> None:
            with suppress(OSError):
                while data := source.recv(1 << 16):
                    in_flight.put((time.monotonic() + self.delay, data))
            in_flight.put(None)

        threading.Thread(target=receive, daemon=True).start()
        with suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while message := in_flight.get():
                due, data = message
                time.sleep(max(0, due - time.monotonic()))
                sink.sendall(data)
            sink.shutdown(socket.SHUT_RDWR)
