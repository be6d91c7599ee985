#!/usr/bin/env python3
"""Runs the Python and shell examples of the README and the guides: run_examples.py [PAGE...]

Requires pymilvus 3, markdown-it-py, curl, openssl, the stores of `elanus cluster` and the ports 19530, 19531, 9091 and 9092.
DocumentationIT runs the Java examples.

Each page runs from top to bottom in a directory that has only `bin/elanus` and `examples`, against a new server with default settings.

- Python blocks share their variables. A shell block fails if a command fails or prints a REST error.
- A `text` block that directly follows an example is its expected output.
- A shell block that starts with `bin/elanus standalone` or `bin/elanus cluster` restarts the server with that command.
- A comment `<!-- example: DIRECTIVE -->` before a block can say `stop the server`, `kill the server`,
  `second server`, `exits with 1`, `save as FILE` or `skip, REASON`. Python and curl examples cannot be skipped.
- A block marked `integration NAME` belongs to the tests in test/connectors, test/outside and test/scripts, which have its packages.
"""
import contextlib
import io
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from markdown_it import MarkdownIt

from harness import ELANUS, ROOT
from harness.process import Process
from harness.server import READY, quick_environment

TIMEOUT_SECONDS = 300
START = "bin/elanus standalone"
NOT_EXECUTED_HERE = {"java", "json", "mermaid", "text", "xml", "yaml"}


class PageServer(Process):
    """A server that runs the command of an example."""

    def __init__(self, name):
        super().__init__(None, f"{name}.log")

    def is_ready(self):
        return READY in self.output()

    def restart(self, command):
        self.stop()
        # The optimizing compilers of all the roles would compete for a few cores.
        self.options["env"] = os.environ if command.startswith(START) else quick_environment()
        self.start(["bash", "-c", "exec " + command])
        self.await_ready()


def code_blocks(page):
    """Yields each fenced block with its directive and its expected output, or None."""
    tokens = MarkdownIt().parse(page.read_text())
    for before, block, after in zip(tokens, tokens[1:], tokens[2:] + [None]):
        if block.type == "fence":
            directive = re.match(r"<!-- example: (.*) -->", before.content)
            has_output = after is not None and after.type == "fence" and after.info == "text"
            yield block, directive[1] if directive else "", after.content if has_output else None


def execute(block, variables, status):
    """Runs a Python or shell block and returns its standard output."""
    if block.info == "python":
        with contextlib.redirect_stdout(io.StringIO()) as output:
            exec(block.content, variables)
        return output.getvalue()
    assert block.info == "sh", f"unknown language '{block.info}'"
    result = subprocess.run(["bash", "-euo", "pipefail", "-c", block.content],
                            capture_output=True, text=True, timeout=TIMEOUT_SECONDS)
    assert result.returncode == status, result.stdout + result.stderr
    return result.stdout


def run_block(block, directive, expected, server, second, variables):
    """Returns whether the block was executed."""
    if directive.startswith("skip, "):
        assert block.info == "sh" and "curl " not in block.content, "this example cannot be skipped"
        return False
    if directive.startswith("save as "):
        Path(directive.removeprefix("save as ")).write_text(block.content)
        return False
    if block.info in NOT_EXECUTED_HERE or directive.startswith("integration "):
        return False
    if block.content.startswith((START, "bin/elanus cluster")):
        (second if directive == "second server" else server).restart(block.content)
        return True
    assert directive in ("", "stop the server", "kill the server", "exits with 1"), f"unknown directive '{directive}'"
    if directive == "stop the server":
        server.stop()
    elif directive == "kill the server":
        server.kill()
    elif server.child is None:
        server.restart(START)
    output = execute(block, variables, status=1 if directive == "exits with 1" else 0)
    if expected is None:
        assert not re.search(r'"code":\s*[1-9]', output), output
    else:
        assert output.split() == expected.split(), f"expected:\n{expected}actual:\n{output}"
    return True


def run_page(page):
    server, second, variables, executed = PageServer("server"), PageServer("second"), {}, 0
    with tempfile.TemporaryDirectory() as directory:
        os.chdir(directory)
        Path("bin").mkdir()
        Path("bin/elanus").symlink_to(ELANUS)
        Path("examples").symlink_to(ROOT / "examples")
        try:
            for block, directive, expected in code_blocks(page):
                try:
                    executed += run_block(block, directive, expected, server, second, variables)
                except Exception as error:
                    sys.exit(f"{page.relative_to(ROOT)}:{block.map[0] + 1}: {type(error).__name__}: {error}")
        finally:
            server.stop()
            second.stop()
    print(f"{page.relative_to(ROOT)}: {executed} examples passed")


def main():
    os.environ["ELANUS_LAUNCHER"] = str(ELANUS)
    pages = [Path(name).resolve() for name in sys.argv[1:]]
    pages = pages or [ROOT / "README.md", *sorted((ROOT / "docs/guides").glob("*.md"))]
    if len(pages) == 1:
        run_page(pages[0])
    else:
        # pymilvus caches connections and schemas per process.
        failed = [page for page in pages if subprocess.call([sys.executable, __file__, page]) != 0]
        sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
