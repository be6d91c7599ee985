"""Spring AI and LangChain4j, in the versions of test/clients/java. Requires Maven and JDK 25."""
import os
import re
import subprocess
from pathlib import Path

import pytest

from harness import ROOT
from harness.integrations import LIMIT


def run(*command, **options):
    result = subprocess.run(command, capture_output=True, text=True, timeout=600, **options)
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


@pytest.fixture(scope="module")
def classpath(guide, tmp_path_factory):
    """Compiles Connectors.java with the guide's examples in it."""
    directory = tmp_path_factory.mktemp("java")
    source, libraries = directory / "Connectors.java", directory / "libraries.txt"
    template = Path(__file__).with_name("Connectors.java.template").read_text()
    source.write_text(re.sub(r"// example: (\S+)", lambda marker: guide.example(marker[1]), template))
    run("mvn", "-B", "-q", "-f", ROOT / "test/clients/java/pom.xml", f"-Dmdep.outputFile={libraries}",
        "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath")
    run("javac", "-proc:none", "-cp", libraries.read_text(), source)
    return f"{directory}{os.pathsep}{libraries.read_text()}"


@pytest.mark.parametrize("framework", ["spring-ai", "langchain4j"])
def test_framework_reaches_the_recall_target(framework, classpath, corpus, collection):
    def call(texts, *arguments):
        lines = "\n".join(" ".join([text, *map(str, corpus.embed_query(text))]) for text in texts)
        output = run("java", "-XX:TieredStopAtLevel=1", "-cp", classpath, "Connectors", framework, *arguments, input=lines)
        return [line.split()[1:] for line in output.splitlines() if line.startswith("found:")]

    call(corpus.texts, "add")
    collection.check_recall(lambda queries: call(queries, "search", str(LIMIT)))
