"""A TCP relay that stands for the network between two clusters."""
import contextlib
import socket
import struct
import threading
import time

from harness.process import free_port

SLOW_CHUNK_BYTES, SLOW_CHUNK_SECONDS = 256, 0.005


class Relay:
    """Forwards connections to a port on loopback. Its threads end with the process."""

    def __init__(self, target_port):
        self.target_port, self.listener = target_port, socket.create_server(("127.0.0.1", free_port()))
        self.uri = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        self.lock, self.sockets = threading.Lock(), set()
        self.requests_pass, self.responses_pass = threading.Event(), threading.Event()
        self.heal()
        threading.Thread(target=self.accept, daemon=True).start()

    def heal(self):
        self.is_refusing = self.is_slow = False
        self.requests_pass.set()
        self.responses_pass.set()

    def slow_down(self):
        """Lets data through in small pieces, so that a cut is likely to fall between the copies of a broadcast."""
        self.is_slow = True

    def black_hole(self, responses_only=False):
        """Holds back all data without closing anything."""
        self.responses_pass.clear()
        if not responses_only:
            self.requests_pass.clear()

    def reset(self):
        """Resets all connections, and new ones until `heal`. Data that was held back is lost."""
        with self.lock:
            self.is_refusing = True
            for each in self.sockets:
                abort(each)

    def accept(self):
        while True:
            threading.Thread(target=self.serve, args=[self.listener.accept()[0]], daemon=True).start()

    def serve(self, client):
        with client, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.target_port)) as server:
            with self.lock:
                if self.is_refusing:
                    return abort(client)
                self.sockets |= {client, server}
            responses = threading.Thread(target=self.pump, args=[server, client, self.responses_pass], daemon=True)
            responses.start()
            self.pump(client, server, self.requests_pass)
            responses.join()
            with self.lock:
                self.sockets -= {client, server}

    def pump(self, source, destination, passes):
        with contextlib.suppress(OSError):
            destination.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(SLOW_CHUNK_BYTES if self.is_slow else 1 << 16):
                passes.wait()
                destination.sendall(data)
                if self.is_slow:
                    time.sleep(SLOW_CHUNK_SECONDS)
        passes.wait()
        abort(source)
        abort(destination)


def abort(connection):
    """Wakes the threads that use a socket, and makes closing it send RST."""
    with contextlib.suppress(OSError):
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        connection.shutdown(socket.SHUT_RDWR)
