#!/usr/bin/env python3
"""Imports the Debian Reference in four languages, alone and together, and checks the keyword search and the headings.

A search must find 95% of the passages that contain a word, and no heading may be a shell command. The words of a language are those
with the lowest SHA-256 hashes among its words in at least ten passages. Chinese and Japanese words come from the dictionaries of jieba
and Lindera, which the import does not use, and five Latin words are added to them. Requires the `documents` and `languages` extras.
"""
import collections
import hashlib
import html
import json
import re
import tempfile
from pathlib import Path

from harness import Failure
from harness.cli import new_parser, report, run_script
from harness.server import standalone

DICTIONARIES = {"en": None, "de": None, "zh-cn": {"type": "jieba", "mode": "exact"}, "ja": {"type": "lindera", "dict_kind": "ipadic"}}
FORMATS = {"pdf": "*.{}.pdf", "html": "*.{}.html", "text": "*.{}.txt.gz"}
LATIN = "0-9a-zß-öø-ÿ"
CJK_WORD = re.compile("[ぁ-ゖァ-ヺー一-鿿]{2,}")
MIN_PASSAGES = 10
MIN_RECALL = 0.95
MAX_ROWS = 16_384


def latin_words(text):
    return set(re.findall(f"[{LATIN}]+", text.lower()))


def choose(words_by_passage, count):
    counts = collections.Counter(word for words in words_by_passage for word in words)
    common = [word for word, passages in counts.items() if passages >= MIN_PASSAGES]
    return sorted(common, key=lambda word: hashlib.sha256(word.encode()).digest())[:count]


def words_of(server, language, texts):
    # No stop word has more than five letters.
    latin = [{word for word in latin_words(text) if len(word) > 5 and word.isalpha()} for text in texts]
    if not DICTIONARIES[language]:
        return choose(latin, 20)
    params = json.dumps({"tokenizer": DICTIONARIES[language]})
    results = [result for start in range(0, len(texts), 100)
               for result in server.rest("common/run_analyzer", analyzerParams=params, text=texts[start:start + 100])["results"]]
    tokens = [{each["token"] for each in result["tokens"]} for result in results]
    return choose([set(filter(CJK_WORD.fullmatch, each)) for each in tokens], 20) + choose(latin, 5)


def shell_commands(folder):
    """Returns the lines of the manuals' listings that have a prompt, with and without it."""
    listings = [listing for file in folder.glob("*.html") for listing in re.findall("<pre.*?</pre>", file.read_text(), re.DOTALL)]
    lines = [" ".join(line.split()) for listing in listings for line in html.unescape(re.sub("<[^>]*>", "", listing)).splitlines()]
    return {each for line in lines if line.startswith(("# ", "$ ")) for each in (line, line[2:])}


def measure(server, name, rows, words):
    """Returns the words whose recall is too low."""
    latin = {row["id"]: latin_words(row["text"]) for row in rows}
    recalls, extra = {}, 0
    for word in words:
        expected = {row["id"] for row in rows if word in (row["text"] if CJK_WORD.fullmatch(word) else latin[row["id"]])}
        hits = server.rest("entities/search", collectionName="manual", annsField="text_bm25", data=[word], limit=MAX_ROWS,
                           outputFields=["id"], consistencyLevel="Strong")
        found = {hit["id"] for hit in hits}
        recalls[word] = len(found & expected), len(expected)
        extra += len(found - expected)
    low = [word for word, (found, expected) in recalls.items() if found < MIN_RECALL * expected]
    found, expected = map(sum, zip(*recalls.values(), strict=True))
    report(name, words=len(words), passages=expected, found=found, other_hits=extra, low_recall=low)
    return low


def main():
    parser = new_parser(__doc__)
    parser.add_argument("source", type=Path, help="has the unpacked packages debian-reference-en, -de, -zh-cn and -ja")
    parser.add_argument("--formats", nargs="+", choices=FORMATS, default=list(FORMATS))
    options = parser.parse_args()
    folder = options.source / "usr/share/debian-reference"
    commands = shell_commands(folder)
    faults = []
    with tempfile.TemporaryDirectory() as directory, standalone(Path(directory)) as server:
        for kind in options.formats:
            words = {}
            for languages in *([each] for each in DICTIONARIES), list(DICTIONARIES):
                name = f"{kind}, {'alone' if len(languages) == 1 else 'together'}"
                includes = [f"--include={FORMATS[kind].format(language)}" for language in languages]
                server.run("import", folder, "--collection", "manual", "--model", "none", *includes)
                rows = server.rest("entities/query", collectionName="manual", outputFields=["id", "heading", "text"], limit=MAX_ROWS,
                                   consistencyLevel="Strong")
                for language in languages:
                    words[language] = words.get(language) or words_of(server, language, [row["text"] for row in rows])
                    if measure(server, f"{name}, {language}", rows, words[language]):
                        faults.append(f"low recall in {name}, {language}")
                headings = {" ".join(part.split()) for row in rows for part in (row["heading"] or "").split(" > ")}
                if wrong := sorted(headings & commands):
                    faults.append(f"{len(wrong)} commands, such as '{wrong[0]}', are headings in {name}, {' '.join(languages)}")
                server.rest("collections/drop", collectionName="manual")
    if faults:
        raise Failure("; ".join(faults))


if __name__ == "__main__":
    run_script(main)
