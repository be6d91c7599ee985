"""Imports files from the pymilvus bulk writer. $IMPORT_FOLDER must be the server's `elanus.import.folder`."""
import os
import uuid

import numpy as np
import pytest
from pymilvus import DataType, MilvusClient

from harness.process import wait_for

bulk = pytest.importorskip("pymilvus.bulk_writer", reason="requires the bulk writer's dependencies")

URI = os.environ.get("URI", "http://127.0.0.1:19530")
IMPORT_DIR = os.environ.get("IMPORT_FOLDER")
ROWS = 500

pytestmark = pytest.mark.skipif(not IMPORT_DIR, reason="needs IMPORT_FOLDER")


def schema(numpy):
    s = MilvusClient.create_schema(enable_dynamic_field=True)
    s.add_field("id", DataType.INT64, is_primary=True)
    s.add_field("flag", DataType.BOOL)
    s.add_field("small", DataType.INT8)
    s.add_field("real", DataType.DOUBLE)
    s.add_field("text", DataType.VARCHAR, max_length=64)
    s.add_field("doc", DataType.JSON)
    s.add_field("v", DataType.FLOAT_VECTOR, dim=4)
    s.add_field("half", DataType.FLOAT16_VECTOR, dim=4)
    s.add_field("bits", DataType.BINARY_VECTOR, dim=8)
    if not numpy:
        s.add_field("maybe", DataType.INT64, nullable=True)
        s.add_field("list", DataType.ARRAY, element_type=DataType.INT32, max_capacity=4)
        s.add_field("sparse", DataType.SPARSE_FLOAT_VECTOR)
    return s


def row(i, numpy):
    out = {"id": i, "flag": i % 2 == 0, "small": i % 100, "real": i / 8, "text": f'"{i}", ü\n', "doc": {"a": [i]},
           "v": [float(i), 1.0, 2.0, 3.5], "half": np.array([i, 1, 2, 3], dtype=np.float16), "bits": [0, 0, 0, 0, 1, 0, 0, 1], "extra": i}
    if not numpy:
        out |= {"maybe": None if i % 3 else i, "list": [i, -i], "sparse": {3: 0.5, 9 + i: 1.5}}
    return out


@pytest.mark.parametrize("kind", ["PARQUET", "CSV", "NUMPY", "JSON", "JSONL"])
def test_imports_bulk_writer_files(kind):
    numpy = kind == "NUMPY"
    writer = bulk.LocalBulkWriter(schema(numpy), IMPORT_DIR, file_type=bulk.BulkFileType[kind])
    for i in range(ROWS):
        writer.append_row(row(i, numpy))
    writer.commit()
    files = [[os.path.relpath(file, IMPORT_DIR) for file in batch] for batch in writer.batch_files]
    client = MilvusClient(URI)
    name = "bulk" + uuid.uuid4().hex[:12]
    index = client.prepare_index_params()
    for field in schema(numpy).fields:
        if "VECTOR" in field.dtype.name:
            metric = {"bits": "HAMMING", "sparse": "IP"}.get(field.name, "L2")
            index.add_index(field.name, index_type="AUTOINDEX", metric_type=metric)
    client.create_collection(name, schema=schema(numpy), index_params=index, consistency_level="Strong")
    job = bulk.bulk_import(url=URI, collection_name=name, files=files).json()["data"]["jobId"]

    def ended():
        state = bulk.get_import_progress(url=URI, job_id=job).json()["data"]
        return state["state"] in ("Completed", "Failed") and state

    state = wait_for("the import", ended, 120)

    assert state["state"] == "Completed", state
    assert client.query(name, output_fields=["count(*)"])[0]["count(*)"] == ROWS
    found = client.query(name, filter="id == 7", output_fields=["*"])[0]
    expected = row(7, numpy)
    assert found.pop("half")[0] == expected.pop("half").tobytes()
    assert found.pop("bits")[0] == b"\x09" and expected.pop("bits")
    assert {key: list(value) if key in ("v", "list") else value for key, value in found.items()} == expected
    client.drop_collection(name)
    client.close()
