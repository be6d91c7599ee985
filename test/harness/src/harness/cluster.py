"""Runs etcd, Kafka, an S3 server, Elanus's roles and HAProxy as child processes, each on its own host of a network.

$ELANUS names the launcher. The stores are found as by `elanus cluster`; run that once to download Kafka.
"""
import base64
import contextlib
import json
import os
import secrets
import shutil
from collections import Counter
from pathlib import Path

from harness import ELANUS, ROOT, Failure, rest
from harness.process import STARTUP_SECONDS, Process, Workspace, is_listening, wait_for

# Small enough for 17 processes on two cores. $JAVA_OPTS is appended for the roles.
JVM_OPTIONS = ["-Xmx384m", "-XX:TieredStopAtLevel=1"]
PORT, PEER_PORT, MANAGEMENT_PORT, DEBUG_PORT = 25000, 25001, 25002, 25003
TWO_OF_EACH = {"coordinator": 2, "streamingnode": 2, "querynode": 2, "datanode": 2, "proxy": 2}


def find_program(*names):
    """Returns the first of `names` that its $ELANUS_NAME gives, or else the first on the PATH, with its path."""
    for name in sorted(names, key=lambda name: f"ELANUS_{name.upper()}" not in os.environ):
        if path := shutil.which(os.environ.get(f"ELANUS_{name.upper()}", name)):
            return name, path
    raise Failure(f"{' or '.join(names)} is not on the PATH")


def find_java():
    return Path(os.environ["JAVA_HOME"], "bin/java") if "JAVA_HOME" in os.environ else find_program("java")[1]


def kafka_command():
    cache = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache"), "elanus")
    libs = os.environ.get("ELANUS_KAFKA_LIBS") or max(cache.glob("kafka-*"), default=None)
    if not libs:
        raise Failure("Kafka's jars are missing: run `bin/elanus cluster` once, or set ELANUS_KAFKA_LIBS")
    return [find_java(), *JVM_OPTIONS, "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
            "-Dorg.slf4j.simpleLogger.showDateTime=true", "-cp", f"{libs}/*"]


def debug_option(port=DEBUG_PORT):
    """Returns the JVM option that `blocked_loop` needs."""
    return f"-agentlib:jdwp=transport=dt_socket,server=y,suspend=n,quiet=y,address=127.0.0.1:{port}"


@contextlib.contextmanager
def blocked_loop(process, pattern, port=DEBUG_PORT, enter=(), is_gone=lambda: False):
    """Blocks one event loop or network thread of `process` whose name matches the regular expression.

    Yields False instead if `is_gone` reports first that the process no longer has the loop.
    """
    command = [*enter, find_java(), "-XX:TieredStopAtLevel=1", Path(__file__).with_name("BlockLoop.java"), port, pattern]
    with Process(command, process.log.with_name("debugger.log")) as debugger:
        wait_for(f"{pattern} to run in {process.name}", lambda: debugger.require_alive() or "blocked" in debugger.output() or is_gone(), 60)
        yield "blocked" in debugger.output()


class Member(Process):
    """A store, a role or the load balancer."""

    def __init__(self, kind, name, host, directory):
        super().__init__([], directory / f"{name}.log")
        self.kind, self.host, self.address, self.data = kind, host, host.address, directory / name
        self.environment, self.is_role, self.management_uri = {}, False, f"http://{self.address}:{MANAGEMENT_PORT}"

    def start(self, command=None):
        self.options["env"] = os.environ | self.environment
        super().start([*self.host.enter, *(command or self.command)])

    def get(self, path, timeout=3):
        """Returns the body of a successful response from the management port, or None."""
        return rest.get(self.management_uri + path, timeout)

    def metric(self, name):
        """Returns the value of each series of a metric by its labels, and nothing if the process does not respond."""
        return {labels: value for (each, labels), value in rest.samples(self.get("/metrics") or b"").items() if each == name}

    def withdrawals(self):
        """Returns how often the role was evicted, drained or taken out of the load balancer since its start."""
        return int(sum(self.metric("elanus_health_withdrawals_total").values()))

    def is_ready(self):
        return self.get("/readyz") is not None if self.is_role else is_listening(PORT, self.address)


def configure_s3(server, secret):
    (name, path), address = find_program("versitygw", "minio"), f"{server.address}:{PORT}"
    server.data.mkdir()
    if name == "versitygw":
        server.command = [path, "--port", address, "--quiet", "posix", server.data]
        server.environment = {"ROOT_ACCESS_KEY": "elanus", "ROOT_SECRET_KEY": secret}
    else:
        server.command = [path, "server", server.data, "--address", address]
        server.environment = {"MINIO_ROOT_USER": "elanus", "MINIO_ROOT_PASSWORD": secret, "MINIO_BROWSER": "off",
                              "MINIO_UPDATE": "off", "HOME": str(server.data.parent)}


class Cluster(Workspace):
    def __init__(self, network, roles, store_replicas, settings=(), keep=False):
        super().__init__("cluster", keep)
        self.network = network
        self.secret = secrets.token_hex(16)
        self.add_etcd(store_replicas)
        self.add_kafka(0 if ("node" in roles and "mq.type=kafka" not in settings) or "mq.type=object" in settings else store_replicas)
        configure_s3(self.add("s3", 1)[0], self.secret)
        for role, count in roles.items():
            for process in self.add(role, count):
                self.configure_role(process, settings)
        self.balancer = self.add_balancer()

    def add(self, kind, count):
        self.processes += [Member(kind, f"{kind}-{i + 1}", self.network.add_host(), self.directory) for i in range(count)]
        return self.of(kind)

    def of(self, kind):
        """Returns the processes of a kind. Those of `elanus node` have every role."""
        return [process for process in self.processes if process.kind == kind or (process.kind == "node" and kind in TWO_OF_EACH)]

    def roles(self):
        return [process for process in self.processes if process.is_role]

    def hosts(self, kind, except_for):
        """Returns the hosts of a kind of process, of all `roles` or of `all` processes."""
        return [each.host for each in {"all": self.processes, "roles": self.roles()}.get(kind) or self.of(kind) if each != except_for]

    def endpoints(self, kind):
        return ",".join(f"{process.address}:{PORT}" for process in self.of(kind))

    def add_etcd(self, count):
        members = self.add("etcd", count)
        for member in members:
            clients, peers = f"http://{member.address}:{PORT}", f"http://{member.address}:{PEER_PORT}"
            member.command = [
                find_program("etcd")[1], f"--name={member.name}", f"--data-dir={member.data}", "--logger=zap", "--pre-vote",
                f"--listen-client-urls={clients}", f"--advertise-client-urls={clients}",
                f"--listen-peer-urls={peers}", f"--initial-advertise-peer-urls={peers}",
                "--initial-cluster=" + ",".join(f"{each.name}=http://{each.address}:{PEER_PORT}" for each in members),
                "--auto-compaction-mode=periodic", "--auto-compaction-retention=5m"]

    def add_kafka(self, count):
        brokers = self.add("kafka", count)
        for number, broker in enumerate(brokers):
            settings = {
                "process.roles": "broker,controller", "node.id": number, "log.dirs": broker.data,
                "controller.quorum.voters": ",".join(f"{i}@{each.address}:{PEER_PORT}" for i, each in enumerate(brokers)),
                "controller.listener.names": "CONTROLLER",
                "listeners": f"PLAINTEXT://{broker.address}:{PORT},CONTROLLER://{broker.address}:{PEER_PORT}",
                "auto.create.topics.enable": "false", "log.cleaner.dedupe.buffer.size": 1 << 23,
                "default.replication.factor": count, "min.insync.replicas": min(count, 2),
                "offsets.topic.replication.factor": count, "transaction.state.log.num.partitions": 4,
                "transaction.state.log.replication.factor": count, "transaction.state.log.min.isr": min(count, 2)}
            file = broker.data.with_suffix(".properties")
            file.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
            broker.command = [*kafka_command(), "kafka.Kafka", file]

    def configure_role(self, process, settings):
        process.is_role = True
        process.command = [ELANUS, process.kind, *(f"--set={setting}" for setting in settings)]
        process.environment = {
            "JAVA_OPTS": " ".join([*JVM_OPTIONS, os.environ.get("JAVA_OPTS", "")]),
            "ELANUS_ETCD_ENDPOINTS": self.endpoints("etcd"),
            "ELANUS_MINIO_ADDRESS": self.endpoints("s3"), "ELANUS_LOCALSTORAGE_PATH": str(process.data),
            "ELANUS_MINIO_ACCESSKEYID": "elanus", "ELANUS_MINIO_SECRETACCESSKEY": self.secret,
            "ELANUS_CLUSTER_BIND": process.address, "ELANUS_CLUSTER_PORT": str(PEER_PORT), "ELANUS_CLUSTER_SECRET": self.secret,
            "ELANUS_PROXY_BIND": process.address, "ELANUS_PROXY_PORT": str(PORT),
            "ELANUS_MANAGEMENT_BIND": process.address, "ELANUS_COMMON_HTTP_MANAGEMENTPORT": str(MANAGEMENT_PORT)}
        if not process.address.startswith("127."):  # The network namespaces cannot be reached from outside.
            process.environment["ELANUS_SECURITY_ALLOWUNPROTECTED"] = "true"
        if self.of("kafka"):
            process.environment["ELANUS_KAFKA_BROKERLIST"] = self.endpoints("kafka")

    def add_balancer(self):
        [balancer], proxies = self.add("haproxy", 1), self.of("proxy")
        balancer.command = [find_program("haproxy")[1], "-db", "-f", ROOT / "deploy/haproxy.cfg"]
        balancer.environment = {"LISTEN": self.endpoints("haproxy"), "CLIENT_PORT": str(PORT), "MANAGEMENT_PORT": str(MANAGEMENT_PORT)}
        balancer.environment |= {f"PROXY_{number}": proxy.address for number, proxy in enumerate(proxies, 1)}
        return balancer

    def start(self, except_for=()):
        for broker in self.of("kafka"):
            broker.start([*kafka_command(), "kafka.tools.StorageTool", "format", "--cluster-id", "ZWxhbnVzLXRlc3RzLTAwMQ",
                          "--config", broker.command[-1]])
        for broker in self.of("kafka"):
            if broker.child.wait() != 0:
                raise Failure(f"cannot format {broker.name}; see {broker.log}")
        stores = self.of("etcd") + self.of("kafka") + self.of("s3")
        for group in stores, [role for role in self.roles() if role not in except_for], [self.balancer]:
            print("starting", ", ".join(process.name for process in group), flush=True)
            for process in group:
                process.start()
            for process in group:
                process.await_ready()

    def await_ready(self):
        """Raises a Failure if a process has exited or stays unready."""
        for process in self.processes:
            process.await_ready()

    def await_healthy(self):
        """Waits until every role is a member without problems, and every streaming node has channels."""
        def is_healthy():
            reports = json.loads(self.of("proxy")[-1].get("/api/v1/_cluster/nodes") or "[]")
            return (len(reports) == len(self.roles()) and not any(each["problems"] or each["clusterProblems"] for each in reports)
                    and len(counts := self.channel_counts()) == len(self.of("streamingnode")) and counts[-1] - counts[0] <= 2)

        wait_for("the cluster to be healthy", is_healthy, STARTUP_SECONDS, interval=1)

    def active_coordinator(self):
        def find():
            return next((each for each in self.of("coordinator") if each.get("/api/v1/_cluster/channels")), None)

        return wait_for("an active coordinator", find, STARTUP_SECONDS)

    def node_ids(self):
        """Returns the node id of each role that has a session in etcd. An evicted process gets a new one."""
        first, end = (base64.b64encode(b"by-dev/meta/session/node" + last).decode() for last in (b"/", b"0"))
        query = json.dumps({"key": first, "range_end": end}).encode()
        with rest.HTTP.open(f"http://{self.of('etcd')[0].address}:{PORT}/v3/kv/range", query, STARTUP_SECONDS) as response:
            sessions = {each["key"]: base64.b64decode(each.get("value", "")) for each in json.load(response).get("kvs", [])}
        return {process: int(base64.b64decode(key).split(b"/")[-1]) for key, member in sessions.items() for process in self.roles()
                if f'"{process.address}:{PEER_PORT}"'.encode() in member}

    def channels(self):
        return json.loads(self.active_coordinator().get("/api/v1/_cluster/channels") or "[]")

    def channel_counts(self):
        """Returns the number of open channels of each streaming node that has any, in ascending order."""
        return sorted(Counter(channel["node"] for channel in self.channels() if channel["open"]).values())
