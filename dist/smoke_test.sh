#!/usr/bin/env bash
# Checks the release in dist/target/release on this platform: its checksums, and a search through the wheels and the archive.
# Downloads an embedding model of 90 MB.
set -euo pipefail
release=$(cd "${1:-$(dirname "$0")/target/release}" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# macOS has shasum, which a Linux system without Perl lacks.
sha256() { if command -v shasum >/dev/null; then shasum -a 256 "$@"; else sha256sum "$@"; fi; }
(cd "$release" && sha256 -c SHA256SUMS)

cd "$work"
python3 -m venv venv
venv/bin/pip install -q --no-index --pre --find-links "$release" 'elanus[models,documents,languages]'
mkdir archive texts
tar -xzf "$release"/elanus-*.tar.gz -C archive --strip-components=1
echo "The kite hovers over grassland and drops on mice." >texts/birds.txt
echo "Let the dough rise overnight." >texts/bread.txt
echo "西红柿炒鸡蛋是一道家常菜。" >recipe.txt

for launcher in "$work/venv/bin/elanus" "$work/archive/bin/elanus"; do
  PATH=$work/venv/bin venv/bin/python - "$launcher" <<'PYTHON'
import json, os, subprocess, sys
import elanus

launcher = sys.argv[1]
if "archive" in launcher:
    os.environ["ELANUS_LAUNCHER"] = launcher
with elanus.Server(settings={"elanus.model.folder": "models"}) as server:
    def run(*arguments):
        return subprocess.check_output(["elanus", *arguments], env={**os.environ, "ELANUS_URI": server.uri})

    run("import", "texts", "--collection", "notes")
    run("import", "recipe.txt", "--collection", "recipes", "--model", "none")
    for collection, query, word in ("notes", "raptor hunting rodents", "kite"), ("recipes", "鸡蛋", "家常菜"):
        assert word in json.loads(run("search", collection, query, "--json"))[0]["fields"]["text"]
print(f"{launcher} works")
PYTHON
done
