"""The collection of the end-to-end benchmark: its schema, index, rows and searches."""
import numpy as np
from pymilvus import DataType

from harness.process import wait_for

NAME = "bench_e2e"
TOP_K = 10
DEFAULT_EF = 64
TIMEOUT_S = 240


def buckets(ids):
    """Scatters IDs over 0 to 999, so that the filter `bucket < n` matches about n permille of the rows."""
    return (np.asarray(ids, np.int64) * 2654435761 >> 7) % 1000


def make_rows(ids, vectors, words=None):
    """Returns rows to insert. `words` is indexed by ID; without it, words are generated."""
    return [{"id": int(key), "vec": vector, "bucket": int(bucket), "word": words[key][:60] if words else f"w{key}"}
            for key, vector, bucket in zip(ids, vectors.tolist(), buckets(ids))]


def create(client, name, dim):
    schema = client.create_schema(auto_id=False, enable_dynamic_field=False)
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("vec", DataType.FLOAT_VECTOR, dim=dim)
    schema.add_field("bucket", DataType.INT64)
    schema.add_field("word", DataType.VARCHAR, max_length=256)
    client.create_collection(name, schema=schema, consistency_level="Bounded", timeout=TIMEOUT_S)


def create_index(client, name):
    params = client.prepare_index_params()
    params.add_index("vec", index_type="HNSW", metric_type="COSINE", params={"M": 16, "efConstruction": 200})
    client.create_index(name, params, timeout=TIMEOUT_S)


def await_indexed(client, name):
    def is_indexed():
        index = client.describe_index(name, client.list_indexes(name)[0])
        return int(index["pending_index_rows"]) == 0 and int(index["indexed_rows"]) >= int(index["total_rows"])

    wait_for(f"{name} to be indexed", is_indexed, TIMEOUT_S)


def load(client, name):
    client.load_collection(name, timeout=TIMEOUT_S)
    wait_for(f"{name} to load", lambda: client.get_load_state(name)["state"].name == "Loaded", TIMEOUT_S, interval=0.02)


def search(client, vectors, ef=DEFAULT_EF, level="Bounded", expression=""):
    return client.search(NAME, vectors, filter=expression, anns_field="vec", limit=TOP_K, consistency_level=level,
                         search_params={"metric_type": "COSINE", "params": {"ef": ef}}, timeout=TIMEOUT_S)
