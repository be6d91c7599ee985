#!/usr/bin/env python3
"""Runs Milvus 2.6's CDC tests against pairs of standalone servers that have authorization enabled.

DIRECTORY is tests/python_client/cdc in a checkout of Milvus. Each force-promote test gets a fresh pair, because its
teardown relinks clusters that have diverged, which Elanus rejects. The other tests get one pair per file. Tests that
call kubectl are listed but not run. Neither they nor the tests that Milvus itself skips count toward the pass rate.

Requires pymilvus, pytest, pytest-timeout, numpy and PyYAML.
"""
import ast
import subprocess
import sys
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from xml.etree import ElementTree

from harness import Failure
from harness.cli import run_script, workspace_parser
from harness.process import BOUND_TO_PARENT
from harness.replication.servers import TOKEN, Servers, start_all

REQUIRED_PASS_RATE = 0.95
TEST_TIMEOUT_SECONDS = 600


def kubernetes_reason(test):
    """Returns why a test function needs Kubernetes, or None."""
    source = ast.unparse(test)
    if "networkchaos" in source:
        return "applies a Chaos Mesh NetworkChaos with kubectl"
    return "deletes pods with kubectl" if "kubectl" in source else None


def plan(directory, pattern):
    """Returns the groups of test ids that share a pair, and the tests that need Kubernetes with their reasons."""
    groups, excluded = defaultdict(list), {}
    for file in sorted((directory / "testcases").glob("test_*.py")):
        for suite in (node for node in ast.parse(file.read_text()).body if isinstance(node, ast.ClassDef)):
            for test in (node for node in suite.body if isinstance(node, ast.FunctionDef) and node.name.startswith("test_")):
                name = f"testcases/{file.name}::{suite.name}::{test.name}"
                if pattern not in name:
                    continue
                if reason := kubernetes_reason(test):
                    excluded[name] = reason
                else:
                    groups[name if "force_promote" in file.name else file.name].append(name)
    return sorted(groups.values(), key=len, reverse=True), excluded


def read_report(file):
    """Yields the outcome, the name and the message of each test in a JUnit report."""
    for case in ElementTree.parse(file).iter("testcase"):
        name = f"{case.get('classname').rpartition('.')[2]}::{case.get('name')}"
        details = next((child for child in case if child.tag in ("failure", "error", "skipped")), None)
        if details is None:
            yield "passed", name, ""
        else:
            yield "skipped" if details.tag == "skipped" else "failed", name, details.get("message", "").partition("\n")[0][:300]


def run_group(tests, options):
    with Servers(options.keep) as servers:
        settings = ["common.security.authorizationEnabled=true", *options.set]
        east, west = (servers.create(name, settings=settings) for name in ("east", "west"))
        start_all(east, west)
        report, log = servers.directory / "report.xml", servers.directory / "pytest.log"
        # Milvus's top-level conftest.py and pytest.ini need many more packages, and these tests use neither.
        command = [sys.executable, "-B", "-m", "pytest", *tests, "-c", "/dev/null", "--rootdir=.", "--confcutdir=.", "-v",
                   "-p", "no:cacheprovider", "-o", f"pythonpath={options.directory.parent}", "--disable-warnings",
                   "--log-level=INFO", f"--timeout={TEST_TIMEOUT_SECONDS}", f"--junitxml={report}",
                   f"--upstream-uri={east.uri}", f"--upstream-token={TOKEN}", f"--source-cluster-id={east.name}",
                   f"--downstream-uri={west.uri}", f"--downstream-token={TOKEN}", f"--target-cluster-id={west.name}"]
        with log.open("w") as output:
            code = subprocess.run([*BOUND_TO_PARENT, *command], cwd=options.directory, stdout=output, stderr=output).returncode
        if code not in (0, 1):
            raise Failure(f"pytest exited with code {code}; see {log}")
        results = list(read_report(report))
        for outcome, name, message in results:
            print(f"{outcome:8}{name}{message and ': '}{message}", flush=True)
        servers.keep |= code != 0
        return results


def main():
    parser = workspace_parser(__doc__)
    parser.add_argument("directory", metavar="DIRECTORY", type=lambda path: Path(path).resolve())
    parser.add_argument("-k", default="", metavar="TEXT", help="run only the tests whose id contains this text")
    parser.add_argument("--pairs", type=int, default=2, help="the number of pairs that run at once (default: 2)")
    options = parser.parse_args()
    groups, excluded = plan(options.directory, options.k)
    if not groups:
        parser.error(f"no tests to run in {options.directory}/testcases")
    with ThreadPoolExecutor(options.pairs) as pool:
        outcomes = [result[0] for results in pool.map(lambda tests: run_group(tests, options), groups) for result in results]
    for name, reason in excluded.items():
        print(f"needs Kubernetes: {name.partition('::')[2]}: {reason}")
    passed, failed, skipped = map(outcomes.count, ("passed", "failed", "skipped"))
    rate = passed / max(1, passed + failed)
    print(f"{passed} passed, {failed} failed ({rate:.1%} pass); {skipped} skipped upstream, {len(excluded)} need Kubernetes")
    if rate < REQUIRED_PASS_RATE:
        raise Failure(f"fewer than {REQUIRED_PASS_RATE:.0%} of the tests passed")


if __name__ == "__main__":
    run_script(main)
