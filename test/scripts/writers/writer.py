"""The pymilvus client of lost_responses.py."""
import concurrent.futures
import itertools
import os
import sys
import time

from pymilvus import FieldOp, MilvusClient

client = MilvusClient(sys.argv[1])


def send(collection, key, n):
    options = {"client_request_id": str(n)}
    if collection == "appended":
        client.upsert(collection, [{"id": key, "tags": [n]}], field_ops={"tags": FieldOp.array_append()}, **options)
    elif collection == "generated":
        return client.insert(collection, [{"tags": [n], "v": [0, 1]}], **options)["ids"][0]
    else:
        client.insert(collection, [{"id": key, "tags": [n], "v": [0, 1]}])
    return key


def write(line):
    collection, key, n = line.split()
    for attempt in itertools.count():
        try:
            return os.write(1, f"written {collection} {send(collection, int(key), int(n))} {n}\n".encode())
        except Exception:
            if attempt == 1000:
                raise
            time.sleep(0.1)


with concurrent.futures.ThreadPoolExecutor(32) as pool:
    list(pool.map(write, sys.stdin))
