#!/usr/bin/env python3
"""Imports copies of Git work trees, and reports which files are searchable and whether a sentence finds its file in the top three.

Each copy gets an ignored file, and is changed and synchronized afterwards. The sentences come from readers other than the
import's, and occur in one file only. Requires git and pypdf.
"""
import contextlib
import json
import logging
import random
import re
import shutil
import subprocess
import tempfile
import zipfile
from pathlib import Path

import pypdf

from harness import Failure
from harness.cli import new_parser, report, run_script
from harness.server import standalone

logging.getLogger("pypdf").setLevel(logging.ERROR)

SENTENCE = re.compile(r"(?<!\S)(?:[^\W\d_]+,? ){7,19}[^\W\d_]+\b")


def text_of(file):
    """Returns the empty string for anything but a document or a source file."""
    with contextlib.suppress(UnicodeDecodeError, zipfile.BadZipFile):
        match file.suffix:
            case ".pdf":
                return "\n".join(page.extract_text() for page in pypdf.PdfReader(file).pages[:2])
            case ".docx":
                return re.sub("<[^>]*>", "", zipfile.Path(file, "word/document.xml").read_text().replace("</w:p>", "\n"))
            case ".ipynb":
                return "\n".join("".join(cell["source"]) for cell in json.loads(file.read_text())["cells"])
        return "" if file.suffix in (".svg", ".key", ".pem") else file.read_text()
    return ""


def measure(server, tree, model, sentences):
    def sync(name, *options):
        server.json("import", tree, "--collection", name, "--sync", *options)
        return server.json("query", name, "--limit", 16_384)

    with open(tree / ".gitignore", "a") as rules:
        rules.write("\n/secrets.txt\n")
    (tree / "secrets.txt").write_text("password")
    listed = subprocess.check_output(["git", "ls-files", "-coz", "--exclude-standard"], cwd=tree, text=True).split("\0")
    texts = {name: text for name in listed if "/." not in f"/{name}" and (tree / name).is_file() and (text := text_of(tree / name).strip())}
    for name in "folder", "fresh":
        server.rest("collections/drop", collectionName=name)  # A replacement would keep the analyzer of the previous tree.
    stored = {row["path"] for row in sync("folder", "--model", model)}

    rng, queries = random.Random(1), {}
    for name in rng.sample(sorted(texts), len(texts)):
        unique = [each for each in SENTENCE.findall(texts[name]) if sum(each in text for text in texts.values()) == 1]
        if unique and len(queries) < sentences:
            queries[name] = rng.choice(unique)
    missed = {name: query for name, query in queries.items()
              if name not in [hit["fields"]["path"] for hit in server.json("search", "folder", query, "--limit", 3)]}

    removed, renamed = rng.sample(sorted(stored), 2)
    (tree / removed).unlink()
    (tree / renamed).rename(tree / f"moved-{Path(renamed).name}")
    (tree / "added.csv").write_text("name,count\n" + "kite,1\n" * 1000)
    (tree / "README.md").write_text("A new first line.\n\n" + texts.get("README.md", ""))
    is_equal = sync("folder") == sync("fresh", "--model", "none")
    report(tree.name, files=len(texts), missing=sorted(set(texts) - stored), ignored=sorted(stored - set(listed)),
           sentences=len(queries), missed=missed, sync_equals_import=is_equal)
    return len(stored & set(texts)) >= 0.95 * len(texts) and stored <= set(listed) and not missed and is_equal


def main():
    parser = new_parser(__doc__)
    parser.add_argument("trees", nargs="+", type=Path)
    parser.add_argument("--model", default="Xenova/all-MiniLM-L6-v2")
    parser.add_argument("--sentences", type=int, default=12, help="per tree")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory, standalone(Path(directory)) as server:
        copies = [shutil.copytree(tree, Path(directory, "trees", tree.name), symlinks=True) for tree in options.trees]
        if failed := [copy.name for copy in copies if not measure(server, copy, options.model, options.sentences)]:
            raise Failure(f"{failed} missed a target")


if __name__ == "__main__":
    run_script(main)
