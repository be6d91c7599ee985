#!/usr/bin/env python3
"""Checks the repository's documentation without starting a server. Requires markdown-it-py.

- Relative links and their anchors resolve to something inside the repository.
- Every page under docs/ is linked from another page.
- Pages that source files mention exist.

External links are not fetched, so the check works offline.
"""
import re
import subprocess
import sys
from urllib.parse import unquote, urlsplit

from markdown_it import MarkdownIt

from harness import ROOT

MARKDOWN = MarkdownIt().enable("table")


def repository_files(*patterns):
    command = ["git", "ls-files", "--cached", "--others", "--exclude-standard", *patterns]
    names = subprocess.check_output(command, cwd=ROOT, text=True).splitlines()
    return [ROOT / name for name in names if (ROOT / name).exists()]


def inline_tokens(page):
    """Returns each inline token of a page with the type of the token that encloses it."""
    tokens = MARKDOWN.parse(page.read_text())
    return [(parent.type, token) for parent, token in zip(tokens, tokens[1:]) if token.type == "inline"]


def anchors(page):
    """Returns the anchors that GitHub derives from the headings."""
    headings = ("".join(child.content for child in token.children)
                for parent, token in inline_tokens(page) if parent == "heading_open")
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def check_page(page, linked):
    for _, token in inline_tokens(page):
        for link in filter(None, (child.attrGet("href") or child.attrGet("src") for child in token.children)):
            url = urlsplit(link)
            if url.scheme:
                continue
            target = (page.parent / unquote(url.path)).resolve() if url.path else page
            if not target.exists() or not target.is_relative_to(ROOT):
                yield f"broken link: {link}"
            elif url.fragment and target.suffix == ".md" and url.fragment not in anchors(target):
                yield f"missing anchor: {link}"
            elif target != page:
                linked.add(target)


def main():
    pages, linked = repository_files("*.md"), set()
    problems = [(page, problem) for page in pages for problem in check_page(page, linked)]
    problems += [(page, "not linked from any page") for page in pages
                 if page.is_relative_to(ROOT / "docs") and page not in linked]
    for source in repository_files("*.java", "*.xml", "*.proto", "*.py", "*.sh", "bin", ".ci"):
        problems += [(source, f"mentions a missing page: {name}")
                     for name in re.findall(r"[\w/-]*\w\.md\b", source.read_text())
                     if not (ROOT / name.lstrip("/")).exists()]
    for path, problem in problems:
        print(f"{path.relative_to(ROOT)}: {problem}")
    print(f"{len(pages)} pages checked, {len(problems)} problems")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
