#!/usr/bin/env python3
"""Makes a large data set of real text embeddings from distinct passages of 12 words.

    python test/bench/make_sentences.py TEXTS OUT

TEXTS is a directory of text, HTML and gzip files, such as unpacked Debian packages. OUT gets base.npy, queries.npy and
texts.txt, which has one line per row. The queries are 2,000 passages that are not rows. keywords.npy has other queries,
which are unlike the rows: two of the words of such a passage that have five or more letters.

The default model is WordLlama (256 dimensions), which is fast enough for millions of rows. It needs numpy, wordllama
and safetensors. `--model minilm` uses the model and the packages of embed_data.py.
"""
import gzip
import importlib.util
import random
import re
from pathlib import Path

import numpy as np

from harness.cli import new_parser

WORDS, QUERIES, BATCH = 12, 2000, 5000
SKIPPED_SUFFIXES = {".png", ".svg", ".js", ".css", ".dat", ".index", ".woff", ".woff2", ".ttf", ".eot", ".inv"}


def read_passages(directory):
    passages = set()
    for path in directory.rglob("*"):
        if not path.is_file() or path.suffix in SKIPPED_SUFFIXES:
            continue
        data = gzip.decompress(path.read_bytes()) if path.suffix in (".gz", ".dz") else path.read_bytes()
        if b"\0" not in data:
            words = re.findall(r"\b[A-Za-z][a-z]+\b", re.sub(r"<[^>]{1,300}>", " ", data.decode(errors="replace")))
            passages.update(" ".join(words[at:at + WORDS]) for at in range(0, len(words) - WORDS, WORDS))
    return sorted(passages)


def embed_with_wordllama(texts):
    from safetensors.numpy import load_file
    from tokenizers import Tokenizer

    # The package holds both files, so nothing is downloaded.
    package = Path(importlib.util.find_spec("wordllama").origin).parent
    table = next(iter(load_file(next(package.rglob("*256.safetensors"))).values())).astype(np.float32)
    tokenizer = Tokenizer.from_file(str(next(package.rglob("l2_supercat*tokenizer*.json"))))
    vectors = np.empty((len(texts), table.shape[1]), np.float32)
    for start in range(0, len(texts), BATCH):
        encoded = tokenizer.encode_batch(texts[start:start + BATCH], add_special_tokens=False)
        vectors[start:start + BATCH] = [table[each.ids].mean(axis=0) for each in encoded]
    return vectors


def choose_keywords(passages: list[str]) -> list[str]:
    generator = random.Random(1)
    long_words = ([word for word in passage.split() if len(word) > 4] for passage in passages)
    return [" ".join(generator.sample(words, 2)) for words in long_words if len(words) >= 2]


def main():
    parser = new_parser(__doc__)
    parser.add_argument("source", type=Path)
    parser.add_argument("out", type=Path)
    parser.add_argument("--model", choices=["wordllama", "minilm"], default="wordllama")
    parser.add_argument("--rows", type=int, help="default: all passages")
    args = parser.parse_args()
    passages = read_passages(args.source)
    random.Random(1).shuffle(passages)
    queries, rows = passages[:QUERIES], passages[QUERIES:][:args.rows]
    if args.model == "minilm":
        from embed_data import embed
    else:
        embed = embed_with_wordllama
    vectors = embed(queries + rows)
    args.out.mkdir(parents=True, exist_ok=True)
    np.save(args.out / "queries.npy", vectors[:QUERIES])
    np.save(args.out / "keywords.npy", embed(choose_keywords(queries)))
    np.save(args.out / "base.npy", vectors[QUERIES:])
    (args.out / "texts.txt").write_text("".join(row + "\n" for row in rows), encoding="utf-8")
    print(f"Wrote {len(rows):,} rows and {len(queries):,} queries to {args.out}")


if __name__ == "__main__":
    main()
