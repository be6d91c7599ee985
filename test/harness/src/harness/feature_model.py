"""A collection that uses a seeded combination of features, and a model of the rows that it must have."""
import http.server
import itertools
import json
import random
import threading
from dataclasses import dataclass

from pymilvus import MilvusClient

from harness import CallFailed, Failure
from harness.process import wait_for

PARTITIONS = ["_default", "a", "b"]
KEYS = range(24)
ADDED_FIELDS = ["x", "y"]
POLLING = {"seconds": 120, "interval": 0.1}


def embedding(text):
    return [len(text), sum(text.encode())] if text else None


class Embedder(http.server.ThreadingHTTPServer):
    """An embedding service that records its texts. One that ends with "held" waits for `gate`, which keeps its import running."""

    request_queue_size = 128

    def __init__(self):
        self.texts, self.gate = [], threading.Event()
        self.gate.set()
        super().__init__(("127.0.0.1", 0), self.Handler)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_):
        """Ignores the connections of killed servers."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            texts = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["inputs"]
            self.server.texts += texts
            if any(text.endswith("held") for text in texts):
                self.server.gate.wait()
            body = json.dumps([embedding(text) for text in texts]).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass


@dataclass
class Version:
    partition: str
    row: dict


class ModeledCollection:
    """`versions` has the rows that have not been deleted, oldest first. A key has several if it was inserted repeatedly.

    The field `serial` numbers the inserted rows. `e` is supplied by the client until a function embeds `text` into it.
    """

    def __init__(self, seed, server, embedder, directory):
        self.seed, self.server, self.embedder, self.directory = seed, server, embedder, directory
        self.random, self.serial, self.trace = random.Random(seed), 0, []
        self.name, self.versions, self.defaults = self.new_name(), [], {}
        self.on_conflict = self.random.choice(["allow", "allow", "allow", "replace", "skip"])
        self.has_function, self.sent_before = False, 0
        self.import_job = self.restore_job = None

    def new_name(self):
        self.serial += 1
        return f"s{self.seed}_{self.serial}"

    def call(self, route, **body):
        return self.server.rest(route, **{"collectionName": self.name} | body)

    def create(self):
        vector = {"dataType": "FloatVector", "nullable": True, "elementTypeParams": {"dim": 2}}
        text = {"max_length": 99, "enable_analyzer": True, "enable_match": True}
        fields = [{"fieldName": "id", "dataType": "Int64", "isPrimary": True}, {"fieldName": "serial", "dataType": "Int64"},
                  {"fieldName": "text", "dataType": "VarChar", "elementTypeParams": text},
                  {"fieldName": "views", "dataType": "Int64", "nullable": True}, {"fieldName": "terms", "dataType": "SparseFloatVector"},
                  {"fieldName": "v", **vector}, {"fieldName": "e", **vector}]
        bm25 = {"name": "bm25", "type": "BM25", "inputFieldNames": ["text"], "outputFieldNames": ["terms"]}
        indexes = [{"fieldName": field, "indexName": field, "metricType": metric}
                   for field, metric in [("v", "L2"), ("e", "L2"), ("terms", "BM25")]]
        self.call("collections/create", schema={"fields": fields, "functions": [bm25], "enableDynamicField": True}, indexParams=indexes,
                  params={"shardsNum": self.random.choice([1, 1, 2])})
        self.call("collections/alter_properties", properties={"elanus.insert.onConflict": self.on_conflict})
        for partition in PARTITIONS[1:]:
            self.call("partitions/create", partitionName=partition)
        self.load(self.server, self.name)

    @staticmethod
    def load(server, name):
        server.rest("collections/load", collectionName=name)
        state = lambda: server.rest("collections/get_load_state", collectionName=name)["loadState"]
        wait_for(f"the load of {name}", lambda: state() == "LoadStateLoaded", **POLLING)

    def steps(self, count):
        weights = {self.insert: 8, self.upsert: 2, self.update: 5, self.update_by_key: 2, self.delete: 2, self.flush: 3, self.compact: 2,
                   self.add_or_drop_field: 3, self.add_or_drop_function: 1.5, self.import_rows: 1, self.snapshot: 0.7,
                   self.snapshot_during_job: 0.5, self.undrop: 0.3, self.export: 0.04}
        for step in self.random.choices(list(weights), list(weights.values()), k=count):
            self.trace.append(step.__name__)
            step()
            self.verify(self.server, self.name)

    # Writes

    def new_row(self, key, suffix=""):
        self.serial += 1
        maybe = lambda value: self.random.choice([value, value, None])
        text = f"s{self.seed} w{self.serial}{suffix}" if suffix or self.random.random() < 0.85 else ""
        row = {"id": key, "serial": self.serial, "text": text, "views": maybe(0), "v": maybe([key, self.serial]), "tag": maybe(key),
               "e": None if self.has_function else maybe([-1, self.serial])} | {field: maybe(self.serial) for field in self.defaults}
        return {field: value for field, value in row.items() if value is not None}

    def new_rows(self, suffix=""):
        return self.random.choice(PARTITIONS), [self.new_row(key, suffix) for key in self.random.sample(KEYS, self.random.randint(1, 12))]

    def store(self, partition, row):
        self.versions.append(Version(partition, self.defaults | row | ({"e": embedding(row["text"])} if self.has_function else {})))

    def remove(self, key, partition=None):
        self.versions = [each for each in self.versions if each.row["id"] != key or partition not in (None, each.partition)]

    def replaced_partition(self, partition):
        return partition if self.on_conflict == "allow" else None

    def insert(self):
        partition, rows = self.new_rows()
        self.trace[-1] += f" {partition} {rows}"
        self.call("entities/insert", partitionName=partition, data=rows)
        for row in rows:
            if self.on_conflict == "replace":
                self.remove(row["id"])
            if self.on_conflict != "skip" or row["id"] not in latest(self.versions):
                self.store(partition, row)

    def upsert(self):
        partition, rows = self.new_rows()
        self.trace[-1] += f" {partition} {rows}"
        self.call("entities/upsert", partitionName=partition, data=rows)
        for row in rows:
            self.remove(row["id"], self.replaced_partition(partition))
            self.store(partition, row)

    def delete(self):
        partition, keys = self.random.choice([None, *PARTITIONS]), self.random.sample(KEYS, 4)
        self.trace[-1] += f" {partition} {keys}"
        self.call("entities/delete", partitionName=partition, filter=f"id in {keys}")
        for key in keys:
            self.remove(key, partition)

    def update(self):
        partition = self.random.choice(PARTITIONS)
        self.update_some(partition, list(latest(each for each in self.versions if each.partition == partition).values()))

    def update_by_key(self):
        """Names no partition. Without unique keys, that means the default partition, so rows elsewhere may be rejected."""
        keys = [each.row["id"] for each in self.versions]
        try:
            self.update_some(None, [each for each in self.versions if keys.count(each.row["id"]) == 1])
        except CallFailed as failure:
            if self.on_conflict != "allow" or "error 1100" not in str(failure):
                raise

    def update_some(self, partition, candidates):
        chosen = self.random.sample(candidates, min(len(candidates), self.random.randint(1, 8)))
        field = self.random.choice(["views", "views", "text", "v", "tag", *self.defaults])
        changes = []
        for version in chosen:
            self.serial += 1
            values = {"text": [version.row["text"], f"s{self.seed} w{self.serial}", ""], "v": [[0, self.serial], None],
                      "views": [self.serial, None]}
            changes.append({"id": version.row["id"], field: self.random.choice(values.get(field, [self.serial]))})
        if not changes:
            return
        self.trace[-1] += f" {partition} {changes}"
        self.take_sent_texts()
        self.call("entities/upsert", partitionName=partition, data=changes, partialUpdate=True)
        changed_texts = set()
        for version, change in zip(chosen, changes):
            row = version.row | change
            if self.has_function and row["text"] != version.row["text"]:
                row["e"] = embedding(row["text"])
                changed_texts.add(row["text"])
            self.remove(row["id"], self.replaced_partition(version.partition))
            self.versions.append(Version(version.partition, row))
        if unchanged := self.take_sent_texts() - changed_texts:
            raise Failure(f"the update embedded the unchanged texts {unchanged}")

    def take_sent_texts(self):
        start, self.sent_before = self.sent_before, len(self.embedder.texts)
        return {text for text in self.embedder.texts[start:self.sent_before] if text.startswith(f"s{self.seed} ")}

    # Maintenance and schema changes

    def flush(self):
        self.call("collections/flush")

    def compact(self):
        self.flush()
        job = self.call("collections/compact")["compactionID"]
        state = lambda: self.server.rest("collections/get_compaction_state", jobID=job)
        wait_for("the compaction", lambda: state()["state"] == "Completed", **POLLING)
        if "reason" in state():
            raise Failure(f"the compaction failed: {state()}")

    def add_or_drop_field(self):
        field = self.random.choice(ADDED_FIELDS)
        if field in self.defaults:
            self.call("collections/fields/drop", fieldName=field)
            del self.defaults[field]
        else:
            self.defaults[field] = self.random.choice([None, -self.serial])
            self.call("collections/fields/add",
                      schema={"fieldName": field, "dataType": "Int64", "nullable": True, "defaultValue": self.defaults[field]})
        self.trace[-1] += f" {self.defaults}"
        for version in self.versions:
            version.row[field] = self.defaults.get(field)

    def add_or_drop_function(self):
        self.has_function = not self.has_function
        self.trace[-1] += f" {self.has_function}"
        if not self.has_function:
            try:
                self.call("collections/drop_function", functionName="embed")
            except CallFailed as failure:
                if "while there are secondaries" not in str(failure):
                    raise
                self.has_function = True
            return
        self.take_sent_texts()
        params = {"provider": "tei", "endpoint": f"http://127.0.0.1:{self.embedder.server_port}"}
        function = {"name": "embed", "type": "TextEmbedding", "inputFieldNames": ["text"], "outputFieldNames": ["e"], "params": params}
        self.call("collections/add_function", function=function)
        self.flush()
        self.await_backfill(self.server)
        missing = [version.row for version in self.versions if version.row.get("e") is None]
        for row in missing:
            row["e"] = embedding(row["text"])
        if others := self.take_sent_texts() - {row["text"] for row in missing}:
            raise Failure(f"the backfill embedded {others}, whose rows are deleted or have a vector")

    def await_backfill(self, server):
        index = lambda: server.rest("indexes/describe", collectionName=self.name, indexName="e")[0]
        wait_for("the backfill", lambda: index()["indexState"] == "Finished", **POLLING)
        self.load(server, self.name)
        # Unlike a query, a search waits until the rewritten segments are served.
        server.rest("entities/search", collectionName=self.name, annsField="e", data=[[0, 0]], consistencyLevel="Strong")

    # Jobs

    def start_job(self):
        """Starts an import or a restore whose rows the model has at once. Until `await_job`, only a backup may lack them."""
        if self.on_conflict == "allow" and self.random.random() < 0.6:
            self.start_import()
        else:
            self.start_restore()

    def start_import(self):
        partition, rows = self.new_rows(" held")
        self.trace.append(f"start_import {partition} {rows}")
        file = f"import/{self.new_name()}.jsonl"
        self.server.put_object(file, "\n".join(map(json.dumps, rows)).encode())
        self.import_job = self.call("jobs/import/create", partitionName=partition, files=[[file]])
        for row in rows:
            self.store(partition, row)

    def start_restore(self):
        """Restores a snapshot, and continues with the copy."""
        self.trace.append("start_restore")
        snapshot, copy = self.new_name(), self.new_name()
        self.call("jobs/snapshot/create", snapshotName=snapshot)
        if self.random.random() < 0.5:
            exported = self.call("jobs/snapshot/export", snapshotName=snapshot, targetS3Path=f"exports/{snapshot}")
            job = self.server.rest("jobs/snapshot/restore_external", targetCollectionName=copy, **exported)["jobId"]
        else:
            client = MilvusClient(self.server.uri, alias=copy)
            job = client.restore_snapshot(snapshot, self.name, copy)
            client.close()
        self.restore_job, self.name = (str(job), self.name), copy

    def await_job(self):
        if self.import_job:
            description = self.server.await_import(self.import_job, interval=POLLING["interval"])
            if description["state"] != "Completed":
                raise Failure(f"the import failed: {description}")
        if self.restore_job:
            self.await_restore(*self.restore_job)
            self.load(self.server, self.name)
        self.import_job = self.restore_job = None

    def await_restore(self, job, source):
        describe = lambda: self.server.rest("jobs/snapshot/describe", jobId=job)
        wait_for("the restore", lambda: describe()["state"].endswith(("Completed", "Failed")), **POLLING)
        if describe()["state"].endswith("Failed"):
            raise Failure(f"the restore failed: {describe()}")
        self.call("collections/drop", collectionName=source)

    def import_rows(self):
        if self.on_conflict == "allow":
            self.start_import()
            self.await_job()

    # Copies of this collection

    def snapshot(self):
        self.start_restore()
        self.await_job()

    def snapshot_during_job(self):
        self.start_job()
        earlier_restore, self.restore_job = self.restore_job, None
        try:
            self.start_restore()
        except CallFailed as failure:
            if self.name not in str(failure):
                raise
        if earlier_restore:
            self.await_restore(*earlier_restore)
            self.load(self.server, self.name)
        self.await_job()

    def undrop(self):
        collection = self.call("collections/describe")["collectionID"]
        self.call("collections/drop")
        self.server.rest("collections/undrop", collectionID=collection)
        self.load(self.server, self.name)

    def export(self):
        copy = self.new_name()
        self.server.run("export", self.name, "--output", self.directory / f"{copy}.parquet")
        self.server.run("import", self.directory / f"{copy}.parquet", "--collection", copy, "--yes")
        self.verify_copy(self.server, copy, has_older_versions=False)
        self.call("collections/drop", collectionName=copy)

    def restore_from(self, backup):
        """Restores this collection from a backup of its server, and continues with the copy."""
        copy = self.new_name()
        self.server.run("restore", "--from", backup, "--collection", self.name, "--as", copy)
        self.call("collections/drop")
        self.name = copy

    # Comparison

    def verify_copy(self, server, name=None, **options):
        self.load(server, name or self.name)
        self.verify(server, name or self.name, **options)

    def verify(self, server, name, has_older_versions=True):
        """Compares the latest row of each key, in the collection and in each partition, and samples the older ones by a filter."""
        def compare(what, found, expected):
            if found != expected:
                raise Failure(f"{what} in {name} on {server.name}:\n  found    {found}\n  expected {expected}")

        def read(route, **body):
            return server.rest(f"entities/{route}", collectionName=name, consistencyLevel="Strong", **body)

        def compare_rows(versions, **body):
            fields = ["id", "serial", "text", "views", "v", "e", "tag", *self.defaults]
            found = {row["id"]: row for row in read("query", outputFields=fields, limit=0, **body)}
            expected = {key: version.row for key, version in latest(versions).items()}
            compare(f"the keys of {body}", sorted(found), sorted(expected))
            for key in expected:
                compare(f"a row of {body}", *({field: rows[key].get(field) for field in fields} for rows in (found, expected)))

        compare_rows(self.versions, filter="id >= 0")
        # Pairs show the order of a key's older rows, which a copy that inserts them again could lose.
        for partitions in [[each] for each in PARTITIONS] + ([] if has_older_versions else list(itertools.combinations(PARTITIONS, 2))):
            compare_rows([each for each in self.versions if each.partition in partitions], filter="id >= 0", partitionNames=partitions)
        if not has_older_versions or not self.versions:
            return
        compare("the number of rows", read("query", outputFields=["count(*)"], limit=0)[0]["count(*)"], len(self.versions))
        middle = self.versions[len(self.versions) // 2].row
        compare_rows([each for each in self.versions if each.row["serial"] < middle["serial"]], filter=f"serial < {middle['serial']}")
        hits = lambda field, query: {hit["id"] for hit in read("search", annsField=field, data=[query], limit=1000)}
        compare("the hits of v", hits("v", [0, 0]), {each.row["id"] for each in self.versions if each.row.get("v")})
        if middle["text"]:
            compare("the hits of a keyword", hits("terms", middle["text"].split()[1]), {middle["id"]})


def latest(versions):
    return {version.row["id"]: version for version in versions}
