"""Measures the CPU time of `elanus import --sync` on a folder, first and after 1% of it has changed, and that of the model alone.

    python test/bench/import_cpu.py MODEL_DIRECTORY FOLDER

MODEL_DIRECTORY has the files of Xenova/all-MiniLM-L6-v2, and FOLDER has Markdown files, which are copied. The peer is onnxruntime
on one thread, which embeds the same passages one by one. Needs Linux, onnxruntime, tokenizers 0.x and pymilvus.
"""
import os
import random
import resource
import shutil
import tempfile
import time
from pathlib import Path

import onnxruntime
from pymilvus import MilvusClient
from tokenizers import Tokenizer

from harness.cli import new_parser
from harness.server import standalone
from harness.usage import cpu_seconds, process_tree


def peer_seconds(model, texts):
    options, tokenizer = onnxruntime.SessionOptions(), Tokenizer.from_file(str(model / "tokenizer.json"))
    options.intra_op_num_threads = options.inter_op_num_threads = 1
    session = onnxruntime.InferenceSession(model / "onnx/model.onnx", options)
    tokenizer.no_padding()
    tokenizer.enable_truncation(512)
    start = time.process_time()
    for tokens in map(tokenizer.encode, texts):
        session.run(None, {"input_ids": [tokens.ids], "attention_mask": [tokens.attention_mask], "token_type_ids": [tokens.type_ids]})
    return time.process_time() - start


def main():
    def sample():
        """Returns the CPU time of the commands, of the whole server and of its model processes."""
        models = sum(cpu_seconds(pid) for pid in process_tree(server.pid)[1:])
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]), cpu_seconds(server.pid), models

    def sync(label):
        before = sample()
        result = server.json("import", folder, "--collection", "docs", "--sync", "--model", args.model.name)
        command, total, model = (end - start for start, end in zip(before, sample()))
        print(f"{label}: {result['embedded']} of {result['rows']} rows embedded; CPU seconds: command {command:.1f}, "
              f"server {total - model:.1f}, model {model:.1f}", flush=True)
        return command + total, model

    parser = new_parser(__doc__)
    parser.add_argument("model", type=Path)
    parser.add_argument("folder", type=Path)
    args = parser.parse_args()
    os.environ["TOKENIZERS_PARALLELISM"] = "false"
    with tempfile.TemporaryDirectory() as work, standalone(Path(work), f"elanus.model.folder={args.model.resolve().parent}") as server:
        folder = shutil.copytree(args.folder, Path(work, "folder"))
        first, model = sync("first import")
        texts = [row["text"] for row in MilvusClient(server.uri).query("docs", "", ["text"], limit=16384, consistency_level="Strong")]
        files, rng = sorted(folder.rglob("*.md")), random.Random(1)
        for file in rng.sample(files, max(1, len(files) // 100)):
            file.write_text("A new first line.\n\n" + file.read_text().replace("e", "E"))
        second, _ = sync("1% of the files rewritten")
        print(f"the second run costs {second / first:.1%} of the first")
        print(f"the model costs {model / peer_seconds(args.model, texts):.2f} of the peer")


if __name__ == "__main__":
    main()
