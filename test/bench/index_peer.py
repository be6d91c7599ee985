#!/usr/bin/env python3
"""Runs another vector search library, single-threaded, as the peer of VectorIndexBench.

    test/bench/run index.VectorIndexBench DATA peer="python test/bench/index_peer.py LIBRARY DATA"

Prints `ready ...` once the index is built. For each input line with an ef or nprobe value, it runs the queries and
prints their recall and the queries per CPU second. Pass the same sizes and parameters as to VectorIndexBench.
Needs numpy and the library: hnswlib or faiss-cpu.
"""
import os
import sys
import time

import numpy as np

from harness.bench.dataset import Dataset, exact_neighbors, normalize
from harness.bench.stats import recall
from harness.cli import new_parser

FAISS_FACTORY_STRINGS = {
    "faiss-flat": "Flat",
    "faiss-hnsw": "HNSW{m},Flat",
    "faiss-ivf": "IVF{nlist},Flat",
    "faiss-sq8": "IVF{nlist},SQ8,RFlat",
    "faiss-rabitq": "IVF{nlist},RaBitQ,RFlat",
}


class Hnswlib:
    def __init__(self, base, args):
        import hnswlib
        self.index = hnswlib.Index("ip" if args.metric == "COSINE" else "l2", base.shape[1])
        if os.path.exists(args.saved):
            self.index.load_index(args.saved)
            return
        self.index.init_index(len(base), M=args.m, ef_construction=args.efc, random_seed=7)
        self.index.add_items(base, num_threads=1)
        if args.saved:
            self.index.save_index(args.saved)

    def search(self, queries, k, ef):
        self.index.set_ef(ef)
        return self.index.knn_query(queries, k, num_threads=1)[0]


class Faiss:
    def __init__(self, base, args):
        import faiss
        faiss.omp_set_num_threads(1)
        self.library = args.library
        if os.path.exists(args.saved):
            self.index = faiss.read_index(args.saved)
        else:
            metric = faiss.METRIC_INNER_PRODUCT if args.metric == "COSINE" else faiss.METRIC_L2
            factory_string = FAISS_FACTORY_STRINGS[args.library].format(m=args.m, nlist=args.nlist)
            self.index = faiss.index_factory(base.shape[1], factory_string, metric)
            if args.library == "faiss-hnsw":
                self.index.hnsw.efConstruction = args.efc
            self.index.train(base)
            self.index.add(base)
            if args.saved:
                faiss.write_index(self.index, args.saved)
        if args.library == "faiss-rabitq":
            self.index.k_factor = 10
        self.ivf = faiss.try_extract_index_ivf(self.index)

    def search(self, queries, k, ef_or_nprobe):
        if self.library == "faiss-hnsw":
            self.index.hnsw.efSearch = ef_or_nprobe
        elif self.library != "faiss-flat":
            self.ivf.nprobe = ef_or_nprobe
        return self.index.search(queries, k)[1]


LIBRARIES = {"hnswlib": Hnswlib} | dict.fromkeys(FAISS_FACTORY_STRINGS, Faiss)


def parse_args():
    parser = new_parser(__doc__)
    parser.add_argument("library", choices=LIBRARIES)
    parser.add_argument("data")
    parser.add_argument("--rows", type=int, default=100_000)
    parser.add_argument("--queries", type=int, default=1000)
    parser.add_argument("--k", type=int, default=10)
    parser.add_argument("--metric", choices=["COSINE", "L2"], default="COSINE")
    parser.add_argument("--m", type=int, default=16)
    parser.add_argument("--efc", type=int, default=200, help="efConstruction")
    parser.add_argument("--nlist", type=int, default=512)
    parser.add_argument("--saved", default="", help="index file, written if it does not exist")
    parser.add_argument("--unbatched", action="store_true", help="pass one query per call instead of all at once")
    return parser.parse_args()


def main():
    args = parse_args()
    data = Dataset(args.data)
    base, queries = np.array(data.base[:args.rows]), data.queries[:args.queries]
    if args.metric == "COSINE":
        base, queries = normalize(base), normalize(queries)
    start = time.process_time()
    index = LIBRARIES[args.library](base, args)
    build_cpu_s = time.process_time() - start
    ground_truth = exact_neighbors(base, queries, args.k, args.metric)
    print(f"ready {args.library} {len(base)} x {data.dim}, {build_cpu_s:.1f} s of CPU", flush=True)

    batches = np.split(queries, len(queries)) if args.unbatched else [queries]
    for ef_or_nprobe in map(int, sys.stdin):
        start = time.thread_time()
        results = [index.search(batch, args.k, ef_or_nprobe) for batch in batches]
        qps = len(queries) / (time.thread_time() - start)
        print(f"{recall(np.vstack(results), ground_truth):.4f} {qps:.1f}", flush=True)


if __name__ == "__main__":
    main()
