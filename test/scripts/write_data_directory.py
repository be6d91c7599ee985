"""Writes a data directory for OldDataDirectoryIT with a given build, and records what reads of it must return.

Usage: python test/scripts/write_data_directory.py path/to/bin/elanus test/it/src/test/golden/version-N  (needs pymilvus 3, for snapshots)

Creates data.zip and reads.jsonl there. Add a directory for each cluster version; never regenerate an existing one.
"""
import base64
import json
import random
import sys
import tempfile
import zipfile
from pathlib import Path

from pymilvus import MilvusClient

from harness import rest
from harness.process import wait_for
from harness.server import Server

ROOT = "root:Milvus"
READER = "reader:pässword-1"
SETTINGS = {
    "common.security.authorizationEnabled": "true",
    "rootCoord.dmlChannelNum": "2",
    "indexCoord.segment.minSegmentNumRowsToEnableIndex": "32",
    "dataCoord.compaction.enableAutoCompaction": "false",
    "elanus.search.recall": "0",
    "proxy.maxVectorFieldNum": "32",
}
FLUSHED_ROWS = 64
GRAPH = {"M": 7, "efConstruction": 32}
# Field name: data type, index type, metric, build parameters.
VECTORS = {
    "flat": ("FloatVector", "FLAT", "L2", {}),
    "hnsw": ("FloatVector", "HNSW", "COSINE", GRAPH),
    "hnsw_sq": ("FloatVector", "HNSW_SQ", "L2", GRAPH),
    "hnsw_pq": ("FloatVector", "HNSW_PQ", "L2", {**GRAPH, "m": 4, "nbits": 4}),
    "hnsw_prq": ("FloatVector", "HNSW_PRQ", "L2", {**GRAPH, "m": 2, "nbits": 4, "nrq": 2}),
    "ivf_flat": ("FloatVector", "IVF_FLAT", "IP", {"nlist": 2}),
    "ivf_sq8": ("FloatVector", "IVF_SQ8", "L2", {"nlist": 2}),
    "ivf_pq": ("FloatVector", "IVF_PQ", "L2", {"nlist": 2, "m": 4, "nbits": 4}),
    "ivf_rabitq": ("FloatVector", "IVF_RABITQ", "L2", {"nlist": 2}),
    "scann": ("FloatVector", "SCANN", "L2", {"nlist": 2}),
    "diskann": ("FloatVector", "DISKANN", "L2", {}),
    "auto": ("FloatVector", "AUTOINDEX", "L2", {}),
    "auto_wide": ("FloatVector", "AUTOINDEX", "COSINE", {}),
    "fp16": ("Float16Vector", "HNSW", "L2", GRAPH),
    "bf16": ("BFloat16Vector", "IVF_FLAT", "L2", {"nlist": 2}),
    "int8": ("Int8Vector", "HNSW", "L2", GRAPH),
    "bin_flat": ("BinaryVector", "BIN_FLAT", "JACCARD", {}),
    "bin_ivf": ("BinaryVector", "BIN_IVF_FLAT", "HAMMING", {"nlist": 2}),
    "minhash": ("BinaryVector", "MINHASH_LSH", "MHJACCARD", {"mh_lsh_band": 2, "mh_element_bit_width": 32}),
    "sparse": ("SparseFloatVector", "SPARSE_INVERTED_INDEX", "IP", {}),
    "wand": ("SparseFloatVector", "SPARSE_WAND", "IP", {}),
}


class RecordingServer(Server):
    """A standalone server, and the reads that were recorded from it."""

    def __init__(self, launcher, directory, settings=SETTINGS, **options):
        super().__init__(directory / "data", directory / "server.log", [f"{key}={value}" for key, value in settings.items()],
                         launcher=launcher, **options)
        self.reads = []

    def call(self, route, user=ROOT, key="", **body):
        headers = {"Accept-Type-Allow-Int64": "true", "Idempotency-Key": key,
                   "Authorization": "Basic " + base64.b64encode(user.encode()).decode()}
        return rest.call(self.uri, route, body, headers)

    def record(self, route, user=ROOT, key="", only=None, **body):
        """Records a call and its result; `only` names the members that must stay the same."""
        data = self.call(route, user, key, **body)
        assert data or key, (route, body)
        if only:
            def select(item):
                return {name: item[name] for name in only}
            data = [select(item) for item in data] if isinstance(data, list) else select(data)
        self.reads.append({"route": route, "user": user, "key": key, "body": body, "data": data})
        return data

    def wait(self, route, is_done, **body):
        wait_for(f"{route} of {body}", lambda: is_done(self.call(route, **body)))

    def flush(self, collection):
        self.call("collections/flush", collectionName=collection)
        for name in self.call("indexes/list", collectionName=collection):
            self.wait("indexes/describe", lambda data: data[0]["indexedRows"] == data[0]["totalRows"] > 0,
                      collectionName=collection, indexName=name)
        self.wait("collections/get_load_state", lambda data: data["loadState"] == "LoadStateLoaded", collectionName=collection)


def field(name, data_type, params=None, **more):
    return {"fieldName": name, "dataType": data_type, "elementTypeParams": params or {}, **more}


def index(name, index_type, metric=None, params=None):
    return {"fieldName": name, "indexType": index_type, "params": params or {}, **({"metricType": metric} if metric else {})}


def vector(data_type, key, dim=16):
    rng = random.Random(key)
    if data_type == "BinaryVector":
        return base64.b64encode(rng.randbytes(16)).decode()
    if data_type == "SparseFloatVector":
        return {str(key % 5): 0.5, str(10 + key): 2.0}
    # Equal norms make each vector its own nearest neighbor under every metric.
    return [rng.choice((-1, 1)) * size for size in rng.sample(range(1, dim + 1), dim)]


def write_vectors(server):
    """Every vector type and vector index."""
    name = {"collectionName": "vectors"}
    dims = {"BinaryVector": {"dim": 128}, "SparseFloatVector": {}}
    # From 32 dimensions on, AUTOINDEX has RaBitQ codes.
    widths = {each: 40 if each == "auto_wide" else 16 for each in VECTORS}
    fields = [field(each, spec[0], dims.get(spec[0], {"dim": widths[each]})) for each, spec in VECTORS.items()]
    server.call("collections/create", **name, schema={"fields": [field("id", "Int64", isPrimary=True), *fields]},
                indexParams=[index(each, *spec[1:]) for each, spec in VECTORS.items()], params={"consistencyLevel": "Strong"})
    rows = [{"id": i, **{each: vector(spec[0], i, widths[each]) for each, spec in VECTORS.items()}}
            for i in range(FLUSHED_ROWS + 2)]
    server.call("entities/insert", **name, data=rows[:FLUSHED_ROWS])
    server.flush("vectors")
    yield
    server.call("entities/insert", **name, data=rows[FLUSHED_ROWS:])
    server.record("entities/query", **name, filter="id in [0, 63, 65]", outputFields=["*"])
    for each in VECTORS:
        keys = [7, 40, 65]
        # With a larger beam, so few rows would be scanned and the graph never read.
        beam = {"ef": 3} if VECTORS[each][1].startswith("HNSW") else {}
        hits = server.record("entities/search", only=["id"], **name, annsField=each, data=[rows[i][each] for i in keys], limit=1,
                             searchParams={"params": beam})
        assert [hit["id"] for hit in hits] == keys, (each, hits)
        server.record("indexes/describe", only=["fieldName", "indexType", "metricType"], **name, indexName=each)


def scalar_row(i):
    return {"id": f"k{i:02}", "flag": i % 9 == 0, "i8": i - 30, "i16": i * 100, "i32": None if i % 7 == 0 else i,
            "i64": 2 ** 62 + i, "f32": i / 4, "f64": i / 3, **({"label": f"žlutý-{i}"} if i % 8 else {}),
            "body": f"the word{i} of group{i % 10}", "doc": {"n": i, "tags": ["a", None]}, "numbers": [i, i + 1],
            "words": [f"w{i}"], "place": f"POINT ({i} 1)", "at": f"{1990 + i}-01-02T03:04:05.678Z",
            "optional": None if i % 6 == 0 else [i, 1], "extra": i,
            "parts": [{"price": i * 10 + j, "emb": vector("FloatVector", i * 10 + j)} for j in range(1 + i % 2)]}


def write_scalars(server):
    """Every scalar type and scalar index, structs, a function, a file resource and an added field."""
    name = {"collectionName": "scalars"}
    server.put_object("words/stop.txt", b"the\nof\n")
    server.call("file_resources/add", name="stop", path="words/stop.txt")
    analyzer = {"tokenizer": "standard", "filter": [
        {"type": "stop", "stop_words_file": {"type": "remote", "resource_name": "stop", "file_name": "stop.txt"}}]}
    short = {"max_length": 64}
    schema = {
        "enableDynamicField": True,
        "fields": [
            field("id", "VarChar", short, isPrimary=True), field("flag", "Bool"), field("i8", "Int8"), field("i16", "Int16"),
            field("i32", "Int32", nullable=True), field("i64", "Int64"), field("f32", "Float"), field("f64", "Double"),
            field("label", "VarChar", short, defaultValue="none"),
            field("body", "VarChar", {**short, "enable_analyzer": True, "enable_match": True, "analyzer_params": analyzer}),
            field("doc", "JSON"), field("numbers", "Array", {"max_capacity": 4}, elementDataType="Int64"),
            field("words", "Array", {**short, "max_capacity": 4}, elementDataType="VarChar"),
            field("place", "Geometry"), field("at", "Timestamptz"), field("terms", "SparseFloatVector"),
            field("optional", "FloatVector", {"dim": 2}, nullable=True)],
        "structFields": [{"fieldName": "parts", "typeParams": {"max_capacity": 4}, "fields": [
            field("price", "Array", elementDataType="Int32"),
            field("emb", "ArrayOfVector", {"dim": 16}, elementDataType="FloatVector")]}],
        "functions": [{"name": "bm25", "type": "BM25", "inputFieldNames": ["body"], "outputFieldNames": ["terms"]}]}
    server.call("collections/create", **name, schema=schema, params={"consistencyLevel": "Strong"}, indexParams=[
        index("flag", "BITMAP"), index("i32", "INVERTED"), index("f64", "STL_SORT"), index("label", "TRIE"),
        index("i64", "AUTOINDEX"), index("numbers", "INVERTED"), index("place", "RTREE"), index("at", "STL_SORT"),
        index("body", "NGRAM", params={"min_gram": 2, "max_gram": 3}),
        index("doc", "INVERTED", params={"json_path": 'doc["n"]', "json_cast_type": "double"}),
        index("terms", "SPARSE_INVERTED_INDEX", "BM25"), index("optional", "HNSW", "L2", GRAPH),
        index("parts[emb]", "HNSW", "MAX_SIM_COSINE", GRAPH)])
    server.call("entities/insert", **name, data=[scalar_row(i) for i in range(FLUSHED_ROWS)])
    server.call("entities/delete", **name, filter='id == "k03"')
    server.flush("scalars")
    server.call("collections/fields/add", **name, schema=field("added", "Int64", nullable=True, defaultValue=5))
    yield
    server.call("entities/insert", **name, data=[{**scalar_row(i), "added": i} for i in (70, 72)])
    server.call("entities/upsert", **name, data=[{**scalar_row(2), "label": "replaced"}])
    server.call("entities/delete", **name, filter='id == "k04"')
    rows = server.record("entities/query", **name, filter='id < "k06" or id > "k62"', outputFields=["*"])
    assert [row["id"] for row in rows] == ["k00", "k01", "k02", "k05", "k63", "k70", "k72"]
    for condition in ("flag == true", "i32 < 9", "i32 is null", "f64 > 20.5", 'label like "žlutý-1%"', f"i64 == {2 ** 62 + 9}",
                      "array_contains(numbers, 9)", 'body like "%rd12%"', 'doc["n"] > 61', "extra == 11", "added > 5",
                      "text_match(body, 'the group2')", "phrase_match(body, 'word12 of group2')", "at < ISO '1996-01-01T00:00:00Z'",
                      "st_within(place, 'POLYGON ((0.5 0, 6.5 0, 6.5 2, 0.5 2, 0.5 0))')"):
        server.record("entities/query", **name, filter=condition, outputFields=["id"])
    for each, query in (("terms", "word11"), ("optional", [11, 1]), ("parts[emb]", [vector("FloatVector", 110)])):
        assert server.record("entities/search", only=["id"], **name, annsField=each, data=[query], limit=1) == [{"id": "k11"}]


def write_history(server):
    """Two shards, a partition, an import, a compaction and a snapshot."""
    name = {"collectionName": "history"}

    def rows(start, end):
        return [{"id": i, "vector": [i, 1]} for i in range(start, end)]

    server.call("collections/create", **name, dimension=2, params={"shardsNum": 2, "consistencyLevel": "Strong"})
    server.call("partitions/create", **name, partitionName="imported")
    server.put_object("import/rows.json", json.dumps(rows(10, 15)).encode())
    job = server.call("jobs/import/create", **name, partitionName="imported", files=[["import/rows.json"]])
    server.wait("jobs/import/describe", lambda data: data["state"] == "Completed", **job)
    for start in (0, 5):
        server.call("entities/insert", **name, data=rows(start, start + 5))
        server.flush("history")
    compaction = server.call("collections/compact", **name)["compactionID"]
    server.wait("collections/get_compaction_state", lambda data: data["state"] == "Completed", jobID=compaction)
    server.call("entities/delete", **name, filter="id in [1, 11]")
    MilvusClient(server.uri, token=ROOT).create_snapshot("before", collection_name="history")
    server.call("jobs/snapshot/export", **name, snapshotName="before", targetS3Path="exported")
    server.call("aliases/create", **name, aliasName="latest")
    yield
    server.call("entities/delete", **name, filter="id in [2, 12]")
    server.call("entities/insert", **name, data=rows(15, 17))
    assert len(server.record("entities/query", collectionName="latest", filter="id >= 0", outputFields=["*"])) == 13
    server.record("entities/query", **name, partitionNames=["imported"], filter="id >= 0", outputFields=["id"])
    server.record("jobs/import/describe", only=["state", "importedRows", "collectionName"], **job)
    server.record("collections/get_compaction_state", only=["state"], jobID=compaction)


def write_catalog(server):
    """A database, a user with grants, and a DDL whose retry succeeds only through its idempotency key."""
    server.call("databases/create", dbName="other", properties={"database.max.collections": "7"})
    server.call("collections/create", dbName="other", collectionName="first", dimension=2)
    rename = {"dbName": "other", "newDbName": "other", "collectionName": "first", "newCollectionName": "second"}
    server.call("collections/rename", key="rename-1", **rename)
    user, password = READER.split(":")
    server.call("users/create", userName=user, password=password)
    server.call("roles/create", roleName="readers")
    server.call("privilege_groups/create", privilegeGroupName="reading")
    server.call("privilege_groups/add_privileges_to_group", privilegeGroupName="reading", privileges=["Query"])
    server.call("roles/grant_privilege_v2", roleName="readers", privilege="reading", dbName="default", collectionName="history")
    server.call("users/grant_role", userName=user, roleName="readers")
    yield
    server.record("collections/rename", key="rename-1", **rename)
    server.record("collections/list", dbName="other")
    server.record("databases/describe", dbName="other")
    server.record("users/describe", userName=user)
    server.record("roles/describe", roleName="readers")
    server.record("entities/query", user=READER, collectionName="history", filter="", outputFields=["count(*)"])


def archive(directory, target):
    with zipfile.ZipFile(target, "w", zipfile.ZIP_DEFLATED, compresslevel=9) as out:
        for path in sorted(directory.rglob("*")):
            name = path.relative_to(directory).as_posix()
            if path.is_file() and not name.startswith(("logs/", "meta/native/", "meta/rocks/LOG")):
                content = path.read_bytes()
                assert bytes(directory) not in content, f"{name} contains a local path"
                out.writestr(zipfile.ZipInfo(name), content, zipfile.ZIP_DEFLATED)


def main(launcher, output):
    with tempfile.TemporaryDirectory() as temporary:
        with RecordingServer(launcher, Path(temporary)) as server:
            # Each part yields once: all DDL and flushes come first, so that the later writes exist only in the WAL.
            parts = [write(server) for write in (write_vectors, write_scalars, write_history, write_catalog)]
            for part in parts * 2:
                next(part, None)
        output.mkdir(parents=True)
        archive(server.data, output / "data.zip")
        (output / "reads.jsonl").write_text("".join(json.dumps(read) + "\n" for read in server.reads))


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]))
