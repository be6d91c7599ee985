"""Gives each process of a test cluster its own address, on loopback or in its own network namespace."""
import collections
import contextlib
import fcntl
import itertools
import os
import select
import socket
import struct
import subprocess
import sys
import threading
import time
from typing import NamedTuple

from harness.process import BOUND_TO_PARENT, wait_for

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000


class Host(NamedTuple):
    address: str
    enter: tuple = ()  # The command prefix that runs a program on this host.
    pid: int = 0  # A process in its network namespace.


class Loopback:
    """Hosts are addresses in 127.0.0.0/8, which Linux routes without any setup."""

    def __init__(self):
        self.subnet, self.numbers = f"127.{1 + os.getpid() // 256 % 254}.{os.getpid() % 256}", itertools.count(2)

    def add_host(self):
        return Host(f"{self.subnet}.{next(self.numbers)}")


class Namespaces:
    """Hosts are network namespaces on a bridge, which can be partitioned with nftables and delayed.

    The bridge is in a namespace too, and no namespace has a name. The machine's own interfaces and rules are therefore
    never touched, and everything disappears with the processes.
    """

    SUBNET = "10.77.0"

    @staticmethod
    def is_isolated():
        return os.environ.get("ISOLATED_PID") == str(os.getpid())

    @staticmethod
    def isolated(command):
        """Returns a command that runs `command` in a new network namespace."""
        as_root = [] if os.geteuid() == 0 else ["--map-root-user"]
        return ["unshare", "--net", *as_root, "sh", "-c", 'export ISOLATED_PID=$$ && exec "$@"', "sh", *command]

    @staticmethod
    def isolate_this_process():
        """Restarts the script in a new network namespace, unless that has happened."""
        if not Namespaces.is_isolated():
            os.execvp("unshare", Namespaces.isolated(sys.orig_argv))

    def __init__(self):
        assert self.is_isolated(), "call isolate_this_process first"
        self.numbers, self.holders, self.partitioned = itertools.count(2), [], set()
        ip((), "link set lo up", "link add hub type bridge", f"address add {self.SUBNET}.1/24 dev hub", "link set hub up")

    def add_host(self):
        number = next(self.numbers)
        holder = subprocess.Popen([*BOUND_TO_PARENT, "unshare", "--net", "sleep", "infinity"], start_new_session=True)
        self.holders.append(holder)
        namespace = f"/proc/{holder.pid}/ns/net"
        wait_for("a new namespace", lambda: os.readlink(namespace) != os.readlink("/proc/self/ns/net"), interval=0.01)
        host = Host(f"{self.SUBNET}.{number}", ("nsenter", f"--net={namespace}"), holder.pid)
        ip((), f"link add host{number} type veth peer name eth0 netns {holder.pid}", f"link set host{number} master hub up")
        ip(host.enter, "link set lo up", f"address add {host.address}/24 dev eth0", "link set eth0 up")
        return host

    def drop(self, senders, receivers, except_from_port=0):
        """Silently drops the packets from `senders` to `receivers`, until `heal`."""
        addresses = ", ".join(sender.address for sender in senders)
        for receiver in receivers:
            # On input, because a drop on output would be reported to the sender.
            nft(receiver, "add table ip faults", "add chain ip faults input { type filter hook input priority 0; }",
                f"add rule ip faults input ip saddr {{ {addresses} }} tcp sport != {except_from_port} drop")
            self.partitioned.add(receiver)

    def partition(self, host, others):
        self.drop([host], others)
        self.drop(others, [host])

    def heal(self):
        while self.partitioned:
            nft(self.partitioned.pop(), "delete table ip faults")

    @contextlib.contextmanager
    def delayed(self, host, seconds):
        """Delays every packet that `host` sends. Many kernels lack netem, so a thread relays them from a TUN device."""
        def relay():
            packets = collections.deque()
            while not ended.is_set():
                if select.select([device], [], [], max(0, packets[0][0] - time.monotonic()) if packets else 0.1)[0]:
                    packets.append((time.monotonic() + seconds, device.read(1 << 16)))
                while packets and (packets[0][0] <= time.monotonic() or ended.is_set()):
                    if (packet := packets.popleft()[1])[0] >> 4 == 4:  # The kernel also sends IPv6 solicitations.
                        bridge.sendto(packet, (socket.inet_ntoa(packet[16:20]), 0))

        ended, thread = threading.Event(), threading.Thread(target=relay, daemon=True)
        with open("/dev/net/tun", "r+b", 0) as device, socket.socket(type=socket.SOCK_RAW, proto=socket.IPPROTO_RAW) as bridge:
            fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"delay", IFF_TUN | IFF_NO_PI))
            ip((), f"link set delay netns {host.pid}")
            # The responses still arrive on eth0, which a reverse path filter would reject.
            subprocess.run([*host.enter, "sh", "-c", "echo 0 | tee /proc/sys/net/ipv4/conf/*/rp_filter >/dev/null"], check=True)
            ip(host.enter, "link set delay txqueuelen 10000 up", f"route prepend {self.SUBNET}.0/24 dev delay src {host.address}")
            thread.start()
            try:
                yield
            finally:
                ended.set()
                thread.join()


def ip(enter, *commands):
    subprocess.run([*enter, "ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


def nft(host, *commands):
    subprocess.run([*host.enter, "nft", "-f", "-"], input="\n".join(commands) + "\n", text=True, check=True)


@contextlib.contextmanager
def lossy_proxy(address, is_lost, spared=11, edit=bytes):
    """Yields the URI of a TCP proxy that breaks a connection instead of passing on a response whenever `is_lost(data)`.

    It passes on `edit(data)` for the data of a request.
    """
    def forward(source, target, should_break, convert):
        with contextlib.suppress(OSError), source:
            for count in itertools.count():
                # The first messages are spared, because pymilvus does not retry a failed reconnect.
                if not (data := source.recv(1 << 16)) or (count >= spared and should_break(data)):
                    break
                target.sendall(convert(data))
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)

    def accept():
        with contextlib.suppress(OSError):
            while True:
                front = listener.accept()[0]
                try:
                    back = socket.create_connection(address)
                except ConnectionError:
                    front.close()
                    continue
                for arguments in (front, back, lambda _: False, edit), (back, front, is_lost, bytes):
                    arguments[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=forward, args=arguments, daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        yield f"http://127.0.0.1:{listener.getsockname()[1]}"
