#!/usr/bin/env python3
"""Makes a data set of real sentence embeddings under all-MiniLM-L6-v2 (384 dimensions).

    python test/bench/embed_data.py WORDNET_DICT|PERL_MANUAL OUT --rows 50000

From WordNet, the rows and the queries are different glosses. From the .pod files of Perl's manual, the rows are up to
two passages from each paragraph, and the queries are the questions of its FAQ. Downloads the model from Hugging Face.
Needs numpy, onnxruntime, tokenizers<0.23 and huggingface_hub.
"""
import random
from pathlib import Path

import numpy as np
import onnxruntime
from huggingface_hub import hf_hub_download
from tokenizers import Tokenizer

from harness.cli import new_parser

MODEL = "Xenova/all-MiniLM-L6-v2"
BATCH, PASSAGE_CHARS = 64, 160


def read_glosses(directory):
    lines = (line for path in sorted(directory.glob("data.*")) for line in path.read_text().splitlines())
    return [line.split(" | ")[1].split(";")[0].strip() for line in lines if " | " in line]


def read_manual(directory):
    """Returns the distinct passages of prose, and the headings that are questions."""
    paragraphs = [each for path in sorted(directory.rglob("*.pod")) for each in path.read_text(errors="replace").split("\n\n")]
    prose = [" ".join(each.split()) for each in paragraphs if each[:1].isalpha() and len(each) > 40]
    passages = {each[:PASSAGE_CHARS] for each in prose}
    passages |= {each[PASSAGE_CHARS:2 * PASSAGE_CHARS] for each in prose if len(each) > 1.5 * PASSAGE_CHARS}
    questions = {each.split(" ", 1)[1] for each in paragraphs if each.startswith("=head") and each.endswith("?")}
    return sorted(passages), sorted(questions)


def embed(texts):
    tokenizer = Tokenizer.from_file(hf_hub_download(MODEL, "tokenizer.json"))
    session = onnxruntime.InferenceSession(hf_hub_download(MODEL, "onnx/model.onnx"))
    # Texts of similar length share a batch, so that little time goes into padding.
    order = np.argsort([len(text) for text in texts])
    vectors = np.empty((len(texts), 384), dtype=np.float32)
    for start in range(0, len(texts), BATCH):
        rows = order[start:start + BATCH]
        # The tokenizer pads with the id 0, to a fixed length or not at all, depending on its version.
        encoded = [[token for token in tokenizer.encode(texts[row]).ids if token] for row in rows]
        ids = np.array([each + [0] * (max(map(len, encoded)) - len(each)) for each in encoded])
        mask = (ids != 0).astype(np.int64)
        tokens = session.run(None, {"input_ids": ids, "attention_mask": mask, "token_type_ids": 0 * ids})[0]
        vectors[rows] = (tokens * mask[:, :, None]).sum(axis=1)
    return vectors / np.linalg.norm(vectors, axis=1, keepdims=True)


def main():
    parser = new_parser(__doc__)
    parser.add_argument("source", type=Path)
    parser.add_argument("out", type=Path)
    parser.add_argument("--rows", type=int, default=50_000)
    parser.add_argument("--queries", type=int, default=1000)
    args = parser.parse_args()
    passages, questions = read_manual(args.source)
    if questions:
        queries = questions[:args.queries]
        rows = random.Random(1).sample(passages, min(args.rows, len(passages)))
    else:
        glosses = random.Random(1).sample(read_glosses(args.source), args.rows + args.queries)
        rows, queries = glosses[:args.rows], glosses[args.rows:]
    vectors = embed(rows + queries)
    args.out.mkdir(parents=True, exist_ok=True)
    np.save(args.out / "base.npy", vectors[:len(rows)])
    np.save(args.out / "queries.npy", vectors[len(rows):])


if __name__ == "__main__":
    main()
