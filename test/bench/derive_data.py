#!/usr/bin/env python3
"""Derives a data set with more rows or more dimensions, for the index benchmarks.

    python test/bench/derive_data.py DATA OUT --rows 1000000
    python test/bench/derive_data.py DATA OUT --rows 50000 --dim 768

Additional rows repeat the original ones with small noise. Additional dimensions come from a random non-linear map.
Both are deterministic. Needs numpy.
"""
from pathlib import Path

import numpy as np

from harness.bench.dataset import Dataset, widen
from harness.cli import new_parser


def main():
    parser = new_parser(__doc__)
    parser.add_argument("data", type=Path)
    parser.add_argument("out", type=Path)
    parser.add_argument("--rows", type=int, required=True)
    parser.add_argument("--dim", type=int)
    args = parser.parse_args()

    def transform(vectors):
        return widen(vectors, args.dim) if args.dim else vectors

    data = Dataset(args.data)
    args.out.mkdir(parents=True, exist_ok=True)
    np.save(args.out / "queries.npy", transform(data.queries))
    base = np.lib.format.open_memmap(args.out / "base.npy", "w+", np.float32, (args.rows, args.dim or data.dim))
    for ids, vectors in data.extended_batches(args.rows):
        base[ids] = transform(vectors)


if __name__ == "__main__":
    main()
