"""Follows the README with the release archive, where no Java is installed. Downloads a model of 90 MB from Hugging Face."""
import hashlib
import os
import shutil
import subprocess
from pathlib import Path

import pytest

from harness import ROOT, rest
from harness.server import standalone

# Everything that the launcher runs, apart from Java.
TOOLS = "bash cat dirname env getconf grep readlink sed tail tr wc".split()


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    archive = Path(os.environ.get("ARCHIVE") or
                   subprocess.run([ROOT / "dist/release.sh", "--archive-only"], check=True,
                                  stdout=subprocess.PIPE, text=True).stdout.splitlines()[-1])
    assert (archive.parent / "SHA256SUMS").read_text().split() == [hashlib.sha256(archive.read_bytes()).hexdigest(), archive.name]
    directory = tmp_path_factory.mktemp("release")
    subprocess.run(["tar", "-C", directory, "-xf", archive], check=True)
    return next(directory.iterdir())


def test_every_library_has_a_notice(home):
    notice = (home / "NOTICE").read_text()
    # A jar is named ARTIFACT-VERSION[-CLASSIFIER].jar, and a notice ends with (GROUP:ARTIFACT:VERSION - URL).
    listed = tuple("-".join(line.rsplit(" - ", 1)[0].split(":")[-2:]) for line in notice.splitlines() if line.startswith("("))
    assert [jar.name for jar in home.glob("lib/**/*.jar") if not jar.name.startswith(("elanus-", *listed))] == []
    assert "Unknown license" not in notice


def test_import_and_search_without_a_jdk(home, tmp_path):
    path = tmp_path / "bin"
    path.mkdir()
    for tool in TOOLS:
        (path / tool).symlink_to(shutil.which(tool))
    with standalone(tmp_path, launcher=str(home / "bin/elanus"), environment={"PATH": str(path), "HOME": str(tmp_path)}) as server:
        assert Path(f"/proc/{server.pid}/exe").samefile(home / "runtime/bin/java")
        assert "elanus.aot" in Path(f"/proc/{server.pid}/maps").read_text(), "the JVM rejected the AOT cache"

        texts = tmp_path / "texts"
        texts.mkdir()
        (texts / "birds.markdown").write_text("# Kites\n\nThe black-winged kite hovers over open grassland and drops on mice and voles.\n")
        (texts / "bread.txt").write_text("Let the dough rise overnight, and bake it in a very hot oven.\n")
        shutil.copy(ROOT / "LICENSE", texts / "license.txt")
        server.run("import", texts, "--collection", "notes", "--embed", "text")
        # The first query has no word in common with its passage, so only the model can find it.
        for query, passage in ("raptor hunting rodents", "black-winged kite"), ("patent litigation", "institute patent litigation"):
            assert passage in " ".join(server.json("search", "notes", query)[0]["fields"]["text"].split())

        search = {"collectionName": "notes", "annsField": "text_dense", "data": ["bread"], "explain": True}
        response = rest.post(server.uri, "entities/search", search)
        assert response["code"] == 0, response
        assert response["explain"]["steps"][0]["step"] == "Proxy-EmbedQuery"
