"""Measures the server CPU time per inserted row with each write policy, relative to an insert that allows duplicates.

    python test/bench/write_cpu.py NEW/bin/elanus [--baseline OLD/bin/elanus]

Needs Linux, pymilvus and numpy. Each variant has a server of its own, and they take turns. The collection is loaded and has a
FLAT index, so no index build hides the difference. Keys are new and in random order. Flushes and compactions are counted, and
the JIT compiler's threads are not.
"""
import contextlib

import numpy as np
from pymilvus import DataType, MilvusClient

from harness.cli import new_parser
from harness.usage import thread_cpu_ns
from search_cpu import DIM, Build, insert_request


class Variant:
    def __init__(self, name, launcher, stack):
        self.name, self.build, self.cpu_ns, self.threads = name, Build(launcher, stack), 0, {}
        self.client = MilvusClient(self.build.server.uri)

    def reset(self):
        schema, index = self.client.create_schema(), self.client.prepare_index_params()
        schema.add_field("id", DataType.INT64, is_primary=True)
        schema.add_field("v", DataType.FLOAT_VECTOR, dim=DIM)
        index.add_index("v", index_type="FLAT", metric_type="L2")
        properties = {"elanus.insert.onConflict": self.name} if self.name in ("allow", "skip") else {}
        self.client.drop_collection("written")
        self.client.create_collection("written", schema=schema, index_params=index, properties=properties)
        self.count_cpu()
        self.cpu_ns = 0

    def count_cpu(self):
        before, self.threads = self.threads, thread_cpu_ns(self.build.server.pid)
        self.cpu_ns += sum(ns - before.get(thread, 0) for thread, ns in self.threads.items())

    def insert(self, request, batches):
        for keys in batches:
            request.fields_data[0].scalars.long_data.data[:] = keys.tolist()
            response = self.build.stub.Insert(request, metadata=[("idempotency-key", str(keys[0]))] if self.name == "key" else [])
            assert response.insert_cnt == len(keys), response.status
        self.count_cpu()


def main():
    parser = new_parser(__doc__)
    parser.add_argument("launcher")
    parser.add_argument("--baseline", help="the launcher of another build, for its inserts under default settings")
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--batch", type=int, default=1000)
    args = parser.parse_args()
    random = np.random.default_rng(1)
    request = insert_request(0, random.random((args.batch, DIM), dtype="f"))
    with contextlib.ExitStack() as stack:
        variants = [Variant(name, args.launcher, stack) for name in ("allow", "default", "key", "skip")]
        variants += [Variant("baseline", args.baseline, stack)] if args.baseline else []
        for phase in "cold", "warm":
            for variant in variants:
                variant.reset()
            for batches in np.array_split(random.permutation(args.rows).reshape(-1, args.batch), 20):
                for variant in variants:
                    variant.insert(request, batches)
            for variant in variants:
                variant.client.flush("written")
            for variant in variants:
                variant.count_cpu()
                print(f"{phase} {variant.name}: {variant.cpu_ns / args.rows / 1000:.2f} µs per row, "
                      f"{variant.cpu_ns / variants[0].cpu_ns:.2f} of allow", flush=True)


if __name__ == "__main__":
    main()
