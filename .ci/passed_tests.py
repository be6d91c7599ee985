"""Prints Surefire patterns for the tests that bin/run-tests has passed, and that would run alike at the full size.

Usage: passed_tests.py FILE, where FILE was created before that run. Older reports are ignored.

A test is listed only on the evidence of its report, so one that this script does not understand runs again.
"""
import re
import sys
from collections import defaultdict
from pathlib import Path
from xml.etree import ElementTree

SIZE = r"Scale\.(small|sample)\b|Seeds\.forEach\b"


def find_sized_classes(modules):
    """Returns the simple names of the classes that choose a size, themselves or through another class of the tests."""
    directories = [Path("test/testkit/src/main/java"), *(module / "src/test/java" for module in modules)]
    sources = [(file.stem, file.read_text()) for directory in directories for file in directory.rglob("*.java")]
    sized = {name for name, text in sources if re.search(SIZE, text)} - {"Scale", "Seeds"}
    mentions = [(name, set(re.findall(r"\w+", text))) for name, text in sources]
    while added := {name for name, words in mentions if words & sized} - sized:
        sized |= added
    return sized


def find_passed_methods(report):
    """Returns the methods of each class whose invocations have all passed."""
    passed, others = defaultdict(set), defaultdict(set)
    for case in ElementTree.parse(report).iter("testcase"):
        has_passed = not any(child.tag in ("skipped", "failure", "error") for child in case)
        if method := re.match(r"\w+", case.get("name")):
            (passed if has_passed else others)[case.get("classname")].add(method[0])
    return {name: methods - others[name] for name, methods in passed.items()}


def main(began):
    modules = [pom.parent for pattern in ("*/pom.xml", "*/*/pom.xml") for pom in Path().glob(pattern)]
    sized = find_sized_classes(modules)
    for module in modules:
        if "${compute.jit.level}" in (module / "pom.xml").read_text():
            continue  # It gets the SIMD kernels only at the full size.
        for report in module.glob("target/*-reports/TEST-*.xml"):
            if report.stat().st_mtime < began:
                continue
            for name, methods in find_passed_methods(report).items():
                if methods and re.fullmatch(r"[\w.]+", name) and name.rpartition(".")[2] not in sized:
                    print(f"{name.replace('.', '/')}#{'+'.join(sorted(methods))}")


if __name__ == "__main__":
    main(Path(sys.argv[1]).stat().st_mtime)
