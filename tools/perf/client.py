"""As much of PostgreSQL's protocol as the scripts of this folder need. They run without any package."""

import socket
import struct

PROTOCOL_3 = 196608
CANCEL_REQUEST = 80877102


def message(kind, body):
    return kind + struct.pack("!I", len(body) + 4) + body


class Client:
    """A session of the user postgres on this machine, without a password."""

    def __init__(self, port):
        self.port = port
        self.socket = socket.create_connection(("127.0.0.1", port))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")

        names = b"user\0postgres\0database\0postgres\0\0"
        self.socket.sendall(message(b"", struct.pack("!I", PROTOCOL_3) + names))
        self.expect_rows()

    def send(self, sql, parameter=None):
        """Sends a simple query, or a statement with one parameter in the extended protocol."""
        if parameter is None:
            return self.socket.sendall(message(b"Q", sql.encode() + b"\0"))

        value = parameter.encode()
        self.socket.sendall(
            message(b"P", b"\0" + sql.encode() + b"\0\0\0")
            + message(b"B", b"\0\0" + struct.pack("!HHI", 0, 1, len(value)) + value + b"\0\0")
            + message(b"E", b"\0\0\0\0\0")
            + message(b"S", b"")
        )

    def answer(self):
        """Reads up to ReadyForQuery. Returns the rows, and the error or None."""
        rows, error = [], None
        while True:
            head = self.input.read(5)
            if len(head) < 5:
                raise ConnectionError(error or "the server has closed the connection")
            kind, length = struct.unpack("!cI", head)
            body = self.input.read(length - 4)

            if kind == b"D":
                rows.append(values(body))
            elif kind == b"E":
                fields = {field[:1]: field[1:].decode() for field in body.split(b"\0")}
                error = f"{fields[b'C']}: {fields[b'M']}"
            elif kind == b"K":
                self.pid, self.key = struct.unpack("!II", body)
            elif kind == b"Z":
                return rows, error

    def expect_rows(self):
        rows, error = self.answer()
        if error:
            raise RuntimeError(error)
        return rows

    def query(self, sql):
        self.send(sql)
        return self.expect_rows()

    def copy(self, sql, lines):
        self.send(sql)
        for start in range(0, len(lines), 64):
            self.socket.sendall(message(b"d", "".join(lines[start : start + 64]).encode()))
        self.socket.sendall(message(b"c", b""))
        self.expect_rows()

    def cancel(self):
        with socket.create_connection(("127.0.0.1", self.port)) as other:
            other.sendall(struct.pack("!IIII", 16, CANCEL_REQUEST, self.pid, self.key))

    def close(self):
        self.input.close()
        self.socket.close()


def values(row):
    """The values of a DataRow as texts."""
    found, at = [], 2
    while at < len(row):
        (length,) = struct.unpack_from("!i", row, at)
        at += 4
        found.append(row[at : at + length].decode() if length >= 0 else None)
        at += max(length, 0)
    return found
