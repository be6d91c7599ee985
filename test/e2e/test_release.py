"""Uses the wheels, the archive and the Java 17 artifact of a release. Downloads a model of 90 MB from Hugging Face."""
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from harness import ROOT, rest
from harness.documents import pdf, write_docx
from harness.server import standalone

# Everything that the launcher runs, apart from Java.
TOOLS = "bash cat dirname env getconf grep readlink sed tail tr wc".split()
MILVUS_LITE = "milvus-lite==3.2.2 --hash=sha256:c171dd372071d06425b478975562c5a1c13178333a74883eb04e8a8e6fca1d28"
# Many of the other files use the internals of Milvus Lite, or its own index type BRUTE_FORCE.
MILVUS_LITE_TESTS = ["milvus_compat_crud", "milvus_compat_search", "milvus_compat_partition_key", "json_field"]


def run(*command, **options):
    result = subprocess.run(command, capture_output=True, text=True, timeout=1800, **options)
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


@pytest.fixture(scope="module")
def release():
    """The directory of a release: $RELEASE, or that of a new one."""
    return Path(os.environ.get("RELEASE") or Path(run(ROOT / "dist/release.sh", "--quick").splitlines()[-1]).parent)


@pytest.fixture(scope="module")
def installed(release, tmp_path_factory):
    """The variables of a new virtual environment with the core wheel, pymilvus and pytest, and nothing else on the PATH."""
    directory = tmp_path_factory.mktemp("venv") / "with space"
    run(sys.executable, "-m", "venv", directory)
    run(directory / "bin/pip", "install", "--no-compile", "-c", ROOT / "test/requirements/pymilvus-3.txt", "pymilvus", "pytest",
        *release.glob("elanus-*.whl"))
    return {"PATH": str(directory / "bin"), "HOME": str(directory)}


@pytest.fixture(scope="module")
def home(release, tmp_path_factory):
    [archive] = release.glob("*.tar.gz")
    directory = tmp_path_factory.mktemp("release")
    subprocess.run(["tar", "-C", directory, "-xf", archive], check=True)
    return next(directory.iterdir())


def test_every_library_has_a_notice_and_is_in_the_sbom(release, home):
    notice = (home / "NOTICE").read_text()
    # A jar is named ARTIFACT-VERSION[-CLASSIFIER].jar, and a notice ends with (GROUP:ARTIFACT:VERSION - URL).
    listed = tuple("-".join(line.rsplit(" - ", 1)[0].split(":")[-2:]) for line in notice.splitlines() if line.startswith("("))
    assert [jar.name for jar in home.glob("lib/**/*.jar") if not jar.name.startswith(("elanus-", "jrt-fs", *listed))] == []
    assert "Unknown license" not in notice
    components = json.loads(next(release.glob("*.cdx.json")).read_text())["components"]
    assert set(listed) < {f"{each['name']}-{each['version']}" for each in components}


def test_the_smoke_test_of_the_release_workflow(release):
    assert run(ROOT / "dist/smoke_test.sh", release).count(" works") == 2


def test_the_core_wheel_runs_the_five_lines_of_the_readme(release, installed, tmp_path):
    assert next(release.glob("elanus-*.whl")).stat().st_size <= 100_000_000
    check_example_of_readme(installed, tmp_path)


def test_pip_installs_the_current_commit_from_a_git_url(tmp_path):
    programs = tmp_path / "venv/bin"
    run(sys.executable, "-m", "venv", programs.parent)
    run(programs / "pip", "install", "--no-compile", "-c", ROOT / "test/requirements/pymilvus-3.txt", "pymilvus", f"git+{ROOT.as_uri()}")
    check_example_of_readme({"PATH": str(programs), "HOME": str(tmp_path)}, tmp_path)


def check_example_of_readme(installed, tmp_path):
    readme = (ROOT / "README.md").read_text()
    example, output = re.search(r"```python\n(import elanus.*?)```\s*```text\n(.*?)```", readme, re.DOTALL).groups()
    assert len(example.splitlines()) == 5
    assert run("python", "-c", example, env=installed, cwd=tmp_path) == output


def test_the_core_wheel_runs_the_commands_and_names_missing_extras(installed, tmp_path):
    run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost", "-keyout", "key", "-out", "pem", cwd=tmp_path)
    tls = {"common.security.tlsMode": 1, "tls.serverPemPath": "pem", "tls.serverKeyPath": "key"}
    assert run("python", "-c", f"import elanus; print(elanus.Server(settings={tls}).uri)", env=installed, cwd=tmp_path).startswith("https")

    table = tmp_path / "menu.csv"
    table.write_text("id,text\n1,Crème brûlée préparée à la française avec des fraises\n2,Une soupe très épicée\n", encoding="utf-16")
    with standalone(tmp_path, launcher=f"{installed['PATH']}/elanus", environment=installed) as server:
        assert Path(f"/proc/{server.pid}/exe").resolve().is_relative_to(installed["HOME"])
        assert "elanus.aot" in Path(f"/proc/{server.pid}/maps").read_text(), "the JVM rejected the AOT cache"
        for options, extra in ((), "models extra"), (("--model", "none", "--analyzer", "chinese"), "languages extra"):
            with pytest.raises(AssertionError, match=extra):
                run(*server.client_command("import", table, "--collection", "menu", *options), env=installed)
        server.run("import", table, "--collection", "menu", "--model", "none")
        assert "épicée" in server.json("search", "menu", "soupe")[0]["fields"]["text"]
        server.run("export", "menu", "--output", tmp_path / "menu.parquet")
        server.run("backup", "--to", tmp_path / "backup")
        (tmp_path / "a.pdf").write_bytes(pdf("Soup"))
        assert "documents extra" in server.run("import", tmp_path / "a.pdf", "--collection", "pdf", status=1).stderr
        assert "cluster extra" in server.run("backup", "--to", "s3://bucket/nightly", status=1).stderr
        assert "cloud extra" in server.run("backup", "--to", "gs://bucket/nightly", status=1).stderr
        assert "kafka.brokerList" in run("elanus", "settings", env=installed)
        assert server.metric("jvm_memory_used_bytes")


CONFTEST = """
import functools, pymilvus, pytest

@pytest.fixture
def milvus_client(elanus_uri):
    client = pymilvus.MilvusClient(elanus_uri)
    # Milvus Lite has no other level.
    client.create_collection = functools.partial(client.create_collection, consistency_level="Strong")
    yield client
    for name in client.list_collections():
        client.drop_collection(name)
"""


def test_a_sample_of_the_tests_of_milvus_lite_through_the_fixture(installed, tmp_path):
    (tmp_path / "source.txt").write_text(MILVUS_LITE)
    run(sys.executable, "-m", "pip", "download", "--no-deps", "--no-binary", "milvus-lite", "-r", "source.txt", cwd=tmp_path)
    run("tar", "-xf", *tmp_path.glob("*.tar.gz"), "--strip-components=3", "--wildcards", "*/tests/adapter/test_*.py", cwd=tmp_path)
    (tmp_path / "conftest.py").write_text(CONFTEST)
    # Milvus and Elanus reject a key that is repeated in an upsert.
    assert "97 passed" in run("pytest", "-k", "not test_upsert_duplicate_pk_in_batch", *(f"test_{name}.py" for name in MILVUS_LITE_TESTS),
                              env=installed, cwd=tmp_path)


def test_a_project_on_jdk_17(release, tmp_path):
    candidates = [Path(os.environ.get("JAVA_17_HOME", "")), *Path("/usr/lib/jvm").iterdir()]
    jdks = [jdk for jdk in candidates if (jdk / "bin/javac").exists() and 'JAVA_VERSION="17' in (jdk / "release").read_text()]
    assert jdks, "install JDK 17, or set JAVA_17_HOME"
    project = shutil.copytree(ROOT / "test/outside/java17", tmp_path / "project")
    for profile, count in ("!spring", 6), ("spring", 1):
        output = run("mvn", "-B", "-ntp", f"-P{profile}", f"-Dmaven.repo.local={tmp_path / 'repository'}", f"-Delanus.release={release}",
                     f"-Delanus.cache={tmp_path / 'cache'}", "test", cwd=project, env={**os.environ, "JAVA_HOME": str(jdks[0])})
        assert f"Tests run: {count}, Failures: 0, Errors: 0, Skipped: 0\n" in output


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
        (texts / "bread.pdf").write_bytes(pdf("Let the dough rise overnight."))
        write_docx(texts / "oven.docx", "Bake it in a very hot oven.")
        (texts / ".git").mkdir()
        (texts / ".gitignore").write_text("*.log")
        (texts / "a.log").write_text("ignored")
        shutil.copy(ROOT / "LICENSE", texts / "license.txt")
        assert set(server.json("import", texts, "--collection", "notes")["skippedFiles"]) == {"hidden", "ignored by Git"}
        # The first query has no word in common with its passage, so only the model can find it.
        for query, passage in ("raptor hunting rodents", "black-winged kite"), ("patent litigation", "institute patent litigation"):
            assert passage in " ".join(server.json("search", "notes", query)[0]["fields"]["text"].split())

        search = {"collectionName": "notes", "annsField": "text_dense", "data": ["bread"], "explain": True}
        response = rest.post(server.uri, "entities/search", search)
        assert response["code"] == 0, response
        assert response["explain"]["steps"][0]["step"] == "Proxy-EmbedQuery"
