#!/usr/bin/env python3
"""Generates packages.csv, the catalog of the guide to product search, from Debian's package index.

  pip install wordllama safetensors 'tokenizers<1'
  apt-cache dumpavail | python make_packages.py packages.csv

A row is a program with a graphical interface. `referrers` counts the packages that depend on it, recommend it or suggest it.
`vector` has the first 32 dimensions of WordLlama's embedding of the summary.
"""
import collections
import csv
import email
import importlib.util
import json
import re
import sys
from pathlib import Path

import numpy as np
from safetensors.numpy import load_file
from tokenizers import Tokenizer

SECTIONS = {"editors", "games", "graphics", "mail", "sound", "video"}
DIM = 32


def main() -> None:
    packages = {each["Package"]: each for each in map(email.message_from_string, sys.stdin.read().strip().split("\n\n"))}
    relations = (",".join(each.get(key, "") for key in ("Depends", "Recommends", "Suggests")) for each in packages.values())
    referrers = collections.Counter(name for text in relations for name in set(re.findall(r"(?:^|[,|])\s*([^\s,:]+)", text)))
    model = Path(importlib.util.find_spec("wordllama").origin).parent
    table = next(iter(load_file(next(model.rglob("*256.safetensors"))).values()))[:, :DIM].astype(float)
    tokenizer = Tokenizer.from_file(str(next(model.rglob("l2_supercat*tokenizer*.json"))))
    with open(sys.argv[1], "w", encoding="utf-8", newline="") as file:
        out = csv.writer(file, lineterminator="\n")
        out.writerow(["name", "summary", "section", "tags", "size_mb", "referrers", "vector"])
        for name, each in sorted(packages.items()):
            tags = re.split(r",\s*", each.get("Tag", ""))
            if each["Section"] in SECTIONS and "x11::application" in tags:
                summary = each["Description"].splitlines()[0]
                vector = table[tokenizer.encode(summary, add_special_tokens=False).ids].mean(axis=0)
                uses = [tag.split("::")[1] for tag in tags if tag.startswith(("use::", "works-with::"))]
                out.writerow([name, summary, each["Section"], " ".join(uses), round(int(each["Installed-Size"]) / 1024, 1), referrers[name],
                              json.dumps(np.round(vector / np.linalg.norm(vector), 2).tolist(), separators=(",", ":"))])


if __name__ == "__main__":
    main()
