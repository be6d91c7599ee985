"""Clients that write to the primary of a pair, each with a model of what a cluster must contain as a result.

The models use only the responses to their own requests, so they are independent of `elanus replication verify`.
"""
import contextlib
import itertools
import json
import random
import threading
import time
from collections import Counter

from harness import CallFailed, Failure
from harness.client import DIMENSION, vector
from harness.replication.servers import retry_until

LEDGER, IMPORTED = "ledger", "imported"
SHARDS = 4
BATCH_ROWS = 8
KEYS_PER_WRITER = 1 << 22  # Keys must be exact as 32-bit floats.
QUERY_KEYS = 10_000
PATIENCE_SECONDS = 120
SCHEMA = {"autoId": False, "enableDynamicField": False, "fields": [
    {"fieldName": "id", "dataType": "Int64", "isPrimary": True}, {"fieldName": "version", "dataType": "Int64"},
    {"fieldName": "vector", "dataType": "FloatVector", "elementTypeParams": {"dim": DIMENSION}}]}
VECTOR_INDEX = [{"fieldName": "vector", "indexName": "vector", "indexType": "AUTOINDEX", "metricType": "L2"}]


class Abandoned(Exception):
    """A worker was told to give up the request that it was retrying."""


def entities(keys, version):
    return [{"id": key, "version": version, "vector": vector(key, version)} for key in keys]


def create_loaded(server, name):
    client = server.client()
    client.create(name, SHARDS)
    client.index_and_load(name, replicas=1)
    retry_until(f"{name} to load", lambda: client.is_loaded(name))


def read_rows(server, name, first, end):
    """Returns the version of each key in a range. Unlike a query for rows, count(*) reveals duplicates."""
    found = {}
    for start in range(first, end, QUERY_KEYS):
        keys = list(range(start, min(end, start + QUERY_KEYS)))
        part = server.client().query(name, keys)
        if (count := server.client().count(name, keys)) != len(dict(part)):
            raise CallFailed(f"{name} on {server.name} has {count} rows with {len(dict(part))} distinct keys")
        found.update(part)
    return found


def count_rows(server, **collection):
    return server.rest("entities/query", **collection, filter="", outputFields=["count(*)"], consistencyLevel="Strong")[0]["count(*)"]


def shard_facts(state):
    """Returns the facts of a script that stem from DDL in the logs of the collection's shards."""
    return {fact: value for fact, value in state.items() if fact.split()[0] not in ("rows", "loaded", "index", "alias")}


class Route:
    """Finds the primary as an application would: by trying the other cluster when one says that it is not."""

    def __init__(self, primary, secondary):
        self.server, self.other = primary, {primary: secondary, secondary: primary}

    def on_error(self, server, error):
        if "not primary" in str(error):
            self.server = self.other[server]


class Worker:
    """Repeats `step` in a thread, which can be paused between steps.

    A subclass has two checks. `check` raises CallFailed unless a server has everything that was acknowledged, and makes
    that the confirmed state. `adopt` raises Failure unless a promoted server has at least the confirmed state and nothing
    that was never requested, and continues from what it finds.
    """

    def __init__(self, name, route, seed, interval):
        self.name, self.route, self.rng, self.interval = name, route, random.Random(f"{seed}-{name}"), interval
        self.steps, self.failure, self.thread, self.is_hurried, self.is_abandoned = 0, None, None, False, False
        self.stopping = threading.Event()

    def start(self):
        self.stopping.clear()
        self.is_abandoned = False
        self.thread = threading.Thread(target=self.run, name=self.name, daemon=True)
        self.thread.start()

    def run(self):
        try:
            while not self.stopping.is_set():
                self.step()
                self.stopping.wait(min(self.interval, 0.02) if self.is_hurried else self.interval)
        except Abandoned:
            pass
        except Exception as error:
            self.failure = f"{self.name}: {error!r}"

    def retry(self, what, call):
        """Calls `call` with the presumed primary until it succeeds."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not self.is_abandoned:
            server = self.route.server
            try:
                return call(server)
            except CallFailed as error:
                if time.monotonic() > deadline:
                    raise Failure(f"{what} failed on {server.name} for {PATIENCE_SECONDS} s: {error}") from None
                self.route.on_error(server, error)
                time.sleep(0.1)
        raise Abandoned


class Writer(Worker):
    """Inserts, upserts and deletes its own keys of the ledger, in batches that span the shards.

    The keys of a failed write are never written again, since that write may still take effect.
    """

    def __init__(self, number, route, seed):
        super().__init__(f"writer-{number}", route, seed, interval=0.04)
        self.first = self.end = number * KEYS_PER_WRITER
        self.live, self.version, self.has_failed, self.acks = [], 0, False, []
        self.allowed = {}  # The versions that each key may have now; None stands for no row.
        self.earlier = {}  # The other versions that a key has had since the last check.

    def step(self):
        kind = self.rng.choices(["insert", "upsert", "delete"], [4, 3, 3])[0]
        if self.has_failed or len(self.live) < 10 * BATCH_ROWS:
            kind = "insert"
        if kind == "insert":
            keys = list(range(self.end, self.end + BATCH_ROWS))
            self.end += BATCH_ROWS
        else:
            keys = [self.live.pop(self.rng.randrange(len(self.live))) for _ in range(BATCH_ROWS)]
        self.version += 1
        server, version = self.route.server, None if kind == "delete" else self.version
        try:
            getattr(server.client(), kind)(LEDGER, keys, *([] if version is None else [version]))
            self.has_failed = False
            self.steps += 1
            self.acks.append(time.monotonic())
            self.live += [] if version is None else keys
        except CallFailed as error:
            self.has_failed = True
            self.route.on_error(server, error)
        for key in keys:
            before = self.allowed.get(key, {None})
            self.earlier.setdefault(key, set()).update(before)
            self.allowed[key] = {version} | (before if self.has_failed else set())

    def longest_pause(self, since):
        times = [since, *(each for each in self.acks if each > since)]
        return max(later - earlier for earlier, later in itertools.pairwise(times))

    def read(self, server):
        return read_rows(server, LEDGER, self.first, self.end)

    def check(self, server):
        found = self.read(server)
        if wrong := [(key, found.get(key), allowed) for key, allowed in self.allowed.items() if found.get(key) not in allowed]:
            raise CallFailed(f"{len(wrong)} wrong rows, as (key, found, allowed): {wrong[:5]}")
        self.earlier.clear()
        return found

    def adopt(self, server):
        found = self.read(server)
        if wrong := [(key, found.get(key), allowed) for key, allowed in self.allowed.items()
                     if found.get(key) not in allowed | self.earlier.get(key, set())]:
            raise Failure(f"the promoted {server.name} has {len(wrong)} wrong rows, as (key, found, allowed): {wrong[:5]}")
        lost = sum(found.get(key) not in allowed for key, allowed in self.allowed.items())
        self.allowed, self.earlier, self.live = {key: {found.get(key)} for key in self.allowed}, {}, list(found)
        return Counter({"row changes lost": lost})


class Script(Worker):
    """Runs `script` again and again with new names. Every request is retried with its idempotency key until it succeeds.

    The script yields each request with the facts that it adds, where None removes a fact. `observe` reads the facts.
    """

    def __init__(self, name, route, seed):
        super().__init__(name, route, seed, interval=0.5)
        self.generations, self.keys = itertools.count(), itertools.count()
        self.restart()

    def restart(self):
        self.history = [{}]  # The states since the last check.
        self.requests = (request for number in self.generations for request in self.script(f"{self.name}_{number}"))

    def step(self):
        path, body, changes = next(self.requests)
        state = self.history[-1] | changes if changes is not None else {}
        self.history.append({fact: value for fact, value in state.items() if value is not None})
        key = None if path.startswith("entities/") else f"{self.name}-{next(self.keys)}"
        self.retry(f"{path} {str(body)[:200]}", lambda server: server.rest(path, key, **body))
        self.steps += 1

    def mine(self, names):
        return sorted(name for name in names if name.startswith(self.name))

    def check(self, server):
        found = self.observe(server, with_rows=True)
        expected = {fact: value for fact, value in self.history[-1].items() if fact != "rows" or "loaded" in self.history[-1]}
        if found != expected:
            raise CallFailed(f"found {found}, expected {expected}")
        del self.history[:-1]
        return found

    def adopt(self, server):
        found = self.observe(server, with_rows=False)
        matches = [state for state in self.history if found == {fact: value for fact, value in state.items() if fact != "rows"}]
        if not matches:
            raise Failure(f"the promoted {server.name} has {found}, which is not the result of whole DDLs: {self.history}")
        lost = len(self.history) - 1 - max(i for i, state in enumerate(self.history) if state in matches)
        # A write can overtake DDL that only the control channel carries, but none that its own shard does.
        max_rows = max(state.get("rows", 0) for state in self.history if shard_facts(state) == shard_facts(found))
        self.use_and_drop(server, found, max_rows)
        if left := self.observe(server, with_rows=False):
            raise Failure(f"the promoted {server.name} still has {left} after it was dropped")
        self.restart()
        return Counter({"DDLs absent": lost})


class CollectionScript(Script):
    """Takes a collection through its life, optionally in a database of its own."""

    ROWS = 40

    def __init__(self, name, route, seed, has_database):
        self.has_database = has_database
        super().__init__(name, route, seed)

    def script(self, name):
        database = {"dbName": name if self.has_database else "default"}
        it, alias = database | {"collectionName": name}, {"aliasName": f"{name}_alias"}
        shards = self.rng.randint(1, SHARDS)
        if self.has_database:
            yield "databases/create", database, {"databases": [name]}
        yield "collections/create", it | {"schema": SCHEMA, "params": {"shardsNum": shards}}, {"collection": name, "shards": shards}
        yield "indexes/create", it | {"indexParams": VECTOR_INDEX}, {"index vector": True}
        yield "collections/load", it, {"loaded": True}
        yield "entities/upsert", it | {"data": entities(range(self.ROWS), 1)}, {"rows": self.ROWS}
        field = {"fieldName": "extra", "dataType": "Int64", "nullable": True}
        index = [{"fieldName": "version", "indexName": "version", "indexType": "INVERTED"}]
        yield from self.rng.sample([
            ("partitions/create", it | {"partitionName": "part"}, {"partition part": True}),
            ("collections/fields/add", it | {"schema": field}, {"field extra": True}),
            ("indexes/create", it | {"indexParams": index}, {"index version": True}),
            ("aliases/create", it | alias, {f"alias {name}_alias": True}),
            ("collections/truncate", it, {"rows": None})], 5)
        yield "collections/rename", it | {"newCollectionName": f"{name}_renamed"}, {"collection": f"{name}_renamed"}
        it = database | {"collectionName": f"{name}_renamed"}
        yield "entities/upsert", it | {"data": entities(range(self.ROWS // 2), 2)}, {"rows": self.ROWS // 2}
        yield "collections/release", it, {"loaded": None}
        yield "partitions/drop", it | {"partitionName": "part"}, {"partition part": None}
        yield "indexes/drop", it | {"indexName": "version"}, {"index version": None}
        yield "aliases/drop", database | alias, {f"alias {name}_alias": None}
        if self.has_database:
            yield "collections/drop", it, dict.fromkeys(set(self.history[-1]) - {"databases"})
            yield "databases/drop", database, None
        else:
            yield "collections/drop", it, None

    def observe(self, server, with_rows):
        databases = self.mine(server.rest("databases/list"))
        facts = {"databases": databases} if databases else {}
        for database in databases or ["default"]:
            for name in self.mine(server.rest("collections/list", dbName=database)):
                if "collection" in facts:
                    raise CallFailed(f"{server.name} has both {facts['collection']} and {name}")
                it = {"dbName": database, "collectionName": name}
                description = server.rest("collections/describe", **it)
                facts |= {"collection": name, "shards": description["shardsNum"]}
                facts |= {f"field {field['name']}": True for field in description["fields"][len(SCHEMA["fields"]):]}
                facts |= {f"partition {each}": True for each in server.rest("partitions/list", **it) if each != "_default"}
                facts |= {f"index {each}": True for each in server.rest("indexes/list", **it)}
                facts |= {f"alias {each}": True for each in server.rest("aliases/list", **it)}
                if description["load"] != "LoadStateNotLoad":
                    facts["loaded"] = True
                    if with_rows and (count := count_rows(server, **it)):
                        facts["rows"] = count
        return facts

    def use_and_drop(self, server, facts, max_rows):
        """Writes to every shard and partition with the current schema, and reads the rows back."""
        database = {"dbName": facts.get("databases", ["default"])[0]}
        if "collection" in facts:
            it = database | {"collectionName": facts["collection"]}
            if "index vector" not in facts:
                server.rest("indexes/create", **it, indexParams=VECTOR_INDEX)
            server.rest("collections/load", **it)
            retry_until(f"{it} to load", lambda: server.rest("collections/get_load_state", **it)["loadState"] == "LoadStateLoaded")
            if (count := count_rows(server, **it)) > max_rows:
                raise Failure(f"{it} on the promoted {server.name} has {count} rows, but at most {max_rows} fit {facts}")
            extra = {"extra": 7} if "field extra" in facts else {}
            for partition in server.rest("partitions/list", **it):
                data = [row | extra for row in entities(range(1000 + count, 1064 + count), 3)]
                server.rest("entities/insert", **it, partitionName=partition, data=data)
                count += len(data)
                if (found := count_rows(server, **it)) != count:
                    raise Failure(f"{it} on the promoted {server.name} has {found} rows after an insert, not {count}")
            for alias in server.rest("aliases/list", **it):
                server.rest("aliases/drop", **database, aliasName=alias)
            server.rest("collections/drop", **it)
        if "databases" in facts:
            server.rest("databases/drop", **database)


class AccessScript(Script):
    """Creates a user and a role, connects them, and removes them."""

    def script(self, name):
        user, role = {"userName": name}, {"roleName": name}
        grant = role | {"privilege": "Query", "dbName": "default", "collectionName": LEDGER}
        yield "users/create", user | {"password": "Replicated-1"}, {"users": [name]}
        yield "roles/create", role, {"roles": [name]}
        yield "roles/grant_privilege_v2", grant, {"privileges": ["Query"]}
        yield "users/grant_role", user | role, {"memberships": [name]}
        yield "users/revoke_role", user | role, {"memberships": None}
        yield "roles/revoke_privilege_v2", grant, {"privileges": None}
        yield "roles/drop", role, {"roles": None}
        yield "users/drop", user, {"users": None}

    def observe(self, server, with_rows):
        users, roles = self.mine(server.rest("users/list")), self.mine(server.rest("roles/list"))
        facts = {"users": users, "roles": roles,
                 "memberships": [role for user in users for role in server.rest("users/describe", userName=user)],
                 "privileges": [grant["privilege"] for role in roles for grant in server.rest("roles/describe", roleName=role)]}
        return {fact: value for fact, value in facts.items() if value}

    def use_and_drop(self, server, facts, max_rows):
        for user in facts.get("users", []):
            server.rest("users/drop", userName=user)
        for role in facts.get("roles", []):
            for privilege in facts.get("privileges", []):
                server.rest("roles/revoke_privilege_v2", roleName=role, privilege=privilege, dbName="default", collectionName=LEDGER)
            server.rest("roles/drop", roleName=role)


class Importer(Worker):
    """Imports one small file after another. Only the cluster that is asked to import a file has it."""

    ROWS = 50

    def __init__(self, route, seed):
        super().__init__("importer", route, seed, interval=6)
        self.jobs = []  # The job id of each import, or None while its request has no response.
        self.failed, self.confirmed = set(), 0

    def keys(self, number):
        return range(number * self.ROWS, (number + 1) * self.ROWS)

    def submit(self, server, number, with_file=True):
        file = f"{number}.json"
        if with_file and not (server.import_folder / file).exists():
            (server.import_folder / file).write_text(json.dumps(entities(self.keys(number), number)))
        return server.rest("jobs/import/create", f"import-{number}", collectionName=IMPORTED, files=[[file]])["jobId"]

    def outcome(self, server, number):
        job = server.rest("jobs/import/describe", jobId=self.jobs[number])
        if job["state"] not in ("Completed", "Failed"):
            raise CallFailed(f"import {number} is {job['state']}")
        return job

    def step(self):
        number = len(self.jobs)
        self.jobs.append(None)
        self.jobs[number] = self.retry(f"import {number}", lambda server: self.submit(server, number))
        if (job := self.retry(f"import {number}", lambda server: self.outcome(server, number)))["state"] != "Completed":
            raise Failure(f"import {number} failed: {job}")
        self.steps += 1

    def check(self, server):
        expected = {key: number for number in range(len(self.jobs)) if number not in self.failed for key in self.keys(number)}
        found = read_rows(server, IMPORTED, 0, len(self.jobs) * self.ROWS)
        if found != expected:
            imports = sorted({key // self.ROWS for key, _ in found.items() ^ expected.items()})
            raise CallFailed(f"the rows of the imports {imports} are wrong")
        self.confirmed = len(self.jobs)
        return found

    def adopt(self, server):
        """Retries the last confirmed import and all later ones. A job that the server knows must not start again."""
        result = Counter()
        known = {job["jobId"] for job in server.rest("jobs/import/list", collectionName=IMPORTED)["records"]}
        for number in range(self.confirmed - 1, len(self.jobs)):
            original = self.jobs[number]
            must_match = number < self.confirmed or original in known
            self.jobs[number] = self.submit(server, number, with_file=not must_match)
            if must_match and self.jobs[number] != original:
                raise Failure(f"the retry of import {number} on the promoted {server.name} "
                              f"returned job {self.jobs[number]}, not {original}")
            result["import retries with the original job"] += must_match
            if retry_until(f"import {number} to end", lambda: self.outcome(server, number))["state"] == "Failed":
                self.failed.add(number)
                result["imports failed"] += 1
        retry_until(f"the imported rows on {server.name}", lambda: self.check(server))
        return result


class Workload:
    """All workers. They run between `start` and `stop`."""

    def __init__(self, primary, secondary, seed):
        self.route = route = Route(primary, secondary)
        self.writers = [Writer(number, route, seed) for number in range(2)]
        self.scripts = [CollectionScript("plain", route, seed, has_database=False),
                        CollectionScript("nested", route, seed, has_database=True), AccessScript("access", route, seed)]
        self.importer = Importer(route, seed)
        self.workers = [*self.writers, *self.scripts, self.importer]
        for name in LEDGER, IMPORTED:
            create_loaded(primary, name)

    def start(self):
        for worker in self.workers:
            worker.start()

    def stop(self, abandon=False):
        for worker in self.workers:
            worker.is_abandoned = abandon
            worker.stopping.set()
        for worker in self.workers:
            worker.thread.join()
        self.raise_failure()

    @contextlib.contextmanager
    def paused(self):
        self.stop()
        yield
        self.start()

    def hurry(self, is_hurried):
        for worker in self.workers:
            worker.is_hurried = is_hurried

    def raise_failure(self):
        for worker in self.workers:
            if worker.failure:
                raise Failure(worker.failure)

    def await_progress(self, workers=None):
        """Waits until each worker, by default each writer and script, has had another request acknowledged."""
        before = {worker: worker.steps for worker in workers or self.writers + self.scripts}
        retry_until("the clients to make progress",
                    lambda: self.raise_failure() or all(worker.steps > steps for worker, steps in before.items()), PATIENCE_SECONDS + 10)

    def check(self, primary, secondary):
        """Requires that both clusters match the models, and agree on the outcome of failed writes. Call it while paused."""
        def agree(worker):
            found = []
            for server in primary, secondary:
                try:
                    found.append(worker.check(server))
                except CallFailed as error:
                    raise CallFailed(f"on {server.name}: {error}") from None
            return found[0] == found[1]

        for worker in self.workers:
            retry_until(f"both clusters to match the model of {worker.name}", lambda: agree(worker), 30)

    def adopt(self, promoted):
        self.route.server = promoted
        return sum((worker.adopt(promoted) for worker in self.workers), Counter())

    def totals(self):
        return (f"{sum(each.steps for each in self.writers)} writes, {sum(each.steps for each in self.scripts)} DDL steps, "
                f"{self.importer.steps} imports")
