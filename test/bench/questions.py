#!/usr/bin/env python3
"""Imports seven manuals, and counts the queries whose answer `elanus search` has among its first three hits.

The questions and the sources of the manuals are in questions.toml. Sentences and identifiers are drawn from the manuals, and
occur in one file only; a hit must contain them. Requires pypdf, and the `documents` extra for HTML.
"""
import html
import random
import re
import tempfile
import tomllib
from pathlib import Path

from harness import Failure
from harness.cli import new_parser, report, run_script
from harness.server import standalone
from real_folders import SENTENCE

MANUALS = tomllib.loads(Path(__file__).with_suffix(".toml").read_text())
IDENTIFIER = re.compile(r"\b[A-Za-z]+(?:_[A-Za-z]+)+\b|\b[A-Za-z][a-z]+(?:[A-Z][a-z]+)+\b")


def on_one_line(text):
    return " ".join(text.split())


def read(file):
    text = file.read_text()
    return html.unescape(re.sub("<[^>]*>", "", text)) if file.suffix == ".html" else text


def draw(pattern, texts, count):
    """Returns matches of `pattern` that occur in one text only, each with itself as the phrase to find."""
    found = sorted({each for text in texts for each in pattern.findall(text)})
    unique = [each for each in found if sum(each in text for text in texts) == 1]
    return {each: [each] for each in random.Random(1).sample(unique, min(count, len(unique)))}


def queries_of(manual, folder, count):
    """Returns the phrases that answer each query, by the kind of query."""
    for question, (file, *phrases) in manual["questions"].items():
        if not any(phrase in on_one_line(read(folder / file)) for phrase in phrases):
            raise Failure(f"{folder / file} does not answer '{question}'; use {manual['source']}")
    texts = [read(file) for file in sorted(folder.rglob(manual["include"]))]
    return {"questions": {question: phrases for question, (_, *phrases) in manual["questions"].items()},
            "sentences": draw(SENTENCE, texts, count), "identifiers": draw(IDENTIFIER, texts, count)}


def measure(server, name, folder, options):
    def is_found(query, phrases):
        hits = server.json("search", "manual", query, "--limit", 3)
        return any(phrase in on_one_line(hit["fields"]["text"]) for hit in hits for phrase in phrases)

    manual = MANUALS[name]
    queries = queries_of(manual, folder, options.samples)
    model = ["--model", options.model] if options.model else []
    server.run("import", folder, "--collection", "manual", "--include", manual["include"], *model)
    lengths = [len(row["text"]) for row in server.json("query", "manual", "--output", "text", "--limit", 16_384)]
    report(name, held_out=manual["held_out"], passages=len(lengths), mean_chars=sum(lengths) // len(lengths))
    for kind, answers in queries.items():
        missed = [query for query, phrases in answers.items() if not is_found(query, phrases)]
        report(f"{name}, {kind}", queries=len(answers), found=len(answers) - len(missed), missed=missed)
    server.rest("collections/drop", collectionName="manual")


def main():
    parser = new_parser(__doc__)
    parser.add_argument("sources", type=Path, help="has a checkout or an unpacked package for each manual, under its name")
    parser.add_argument("--manuals", nargs="+", choices=MANUALS, default=list(MANUALS))
    parser.add_argument("--model", help="by default, the import chooses it")
    parser.add_argument("--samples", type=int, default=20, help="sentences, and identifiers, per manual")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory, standalone(Path(directory)) as server:
        for name in options.manuals:
            measure(server, name, options.sources / name / MANUALS[name]["folder"], options)


if __name__ == "__main__":
    run_script(main)
