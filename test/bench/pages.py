#!/usr/bin/env python3
"""Makes the tables of docs/benchmarks, and the README's figures and chart, from docs/benchmarks/results.json.

    python test/bench/pages.py [--check]

A page marks a block with `<!-- generated: NAME -->` and `<!-- end -->`. NAME is a key of BLOCKS. A block whose workload has no
results keeps its text. With --check, nothing is written, and the exit status is 1 if a file differs. Needs only Python.
"""
import argparse
import json
import math
import re
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from html import escape
from pathlib import Path
from typing import Any, NamedTuple

ROOT = Path(__file__).resolve().parents[2]
PAGES = ROOT / "docs/benchmarks"
RESULTS = json.loads((PAGES / "results.json").read_text())
BLOCK = re.compile(r"(<!-- generated: ([\w-]+) -->\n).*?(<!-- end -->)", re.DOTALL)

NAMES = {"elanus": "Elanus", "chroma": "Chroma", "lancedb": "LanceDB", "tantivy": "Tantivy", "meilisearch": "Meilisearch",
         "duckdb": "DuckDB", "milvus": "Milvus 2.3.5", "qdrant": "Qdrant"}
TITLES = {"p50_ms": "p50 (ms)", "p99_ms": "p99 (ms)", "cpu_ms": "CPU (ms)", "recall": "recall", "seconds": "time (s)", "cpu_s": "CPU (s)",
          "pss_mib": "memory (MiB)", "read_mib": "disk reads (MiB)", "per_s": "searches per second", "qps": "searches per second",
          "rows_written_per_s": "rows written per second", "rows_per_s": "rows per second", "found": "share found",
          "disk_per_raw": "disk space per byte of vectors", "elapsed_s": "time (s)", "rss_mib": "resident (MiB)",
          "peak_rss_mib": "peak resident (MiB)"}
SHARES = {"recall", "found"}
HIGHER_IS_BETTER = SHARES | {"per_s", "qps", "rows_written_per_s", "rows_per_s"}

MARGIN, PANEL_WIDTH, GROUP_PADDING, LABEL_WIDTH, MAX_BAR_WIDTH, BAR_HEIGHT, BAR_PITCH = 24, 256, 106, 78, 110, 20, 26
TEXT, MUTED, BORDER, OWN_BAR, PEER_BAR = "#1f2328", "#59636e", "#d1d9e0", "#0969da", "#9aa4af"

Measurement = dict[str, Any]


def number(value: float, key: str = "") -> str:
    """Rounds a share to three decimals, and any other figure to three digits, but not to tens."""
    if key in SHARES:
        return f"{value:.3f}"
    return f"{value:,.{min(2, max(0, 2 - math.floor(math.log10(abs(value))))) if value else 0}f}"


def capital(text: str) -> str:
    return text if re.match(r"p\d|gRPC|pgvector", text) else text[:1].upper() + text[1:]


def measurements(workload: str, run: str, name: str | None = None, **labels: object) -> list[Measurement]:
    """Returns the measurements of a run that have the name, if one is given, and the labels."""
    return [each for each in RESULTS[workload]["runs"][run]["measurements"]
            if name in (None, each["measurement"]) and labels.items() <= each.items()]


class Row(NamedTuple):
    """One figure of several systems, of which Elanus is the first. A value of None is that of a request that failed."""

    label: str
    key: str
    values: dict[str, Any]

    @property
    def title(self) -> str:
        return f"{self.label}, {TITLES[self.key]}"

    def winners(self) -> list[str]:
        """Returns the systems with the best figure, as it is printed."""
        values = {system: value for system, value in self.values.items() if value is not None}
        best = (max if self.key in HIGHER_IS_BETTER else min)(values.values())
        return [system for system, value in values.items() if number(value, self.key) == number(best, self.key)]

    def cells(self) -> list[str]:
        cells = {system: "error" if value is None else number(value, self.key) for system, value in self.values.items()}
        return [f"**{cell}**" if system in self.winners() else cell for system, cell in cells.items()]


def compare(workload: str, systems: Sequence[str], name: str, key: str, label: str = "", run: str = "{}", **labels: object) -> Row:
    """Takes the last matching measurement of each system. `run` is the name of its run, with {} for that of the system."""
    def value(system: str) -> float | None:
        return [each for each in measurements(workload, run.format(system), name, **labels)
                if each.get("system", system) == system][-1].get(key)

    return Row(capital(label or name), key, {NAMES.get(system, system): value(system) for system in systems})


def table(header: Sequence[str], rows: Iterable[Sequence[str]], labels: int = 1) -> str:
    """The first `labels` columns are aligned left, and the others right."""
    rule = ["---"] * labels + ["---:"] * (len(header) - labels)
    return "\n".join(f"| {' | '.join(row)} |" for row in (map(capital, header), rule, *rows))


def column_per_system(rows: Sequence[Row]) -> str:
    return table(["Measurement", *rows[0].values], ([row.title, *row.cells()] for row in rows))


def column_per_figure(workload: str, systems: Sequence[str], steps: dict[str, str], keys: Sequence[str]) -> str:
    """`steps` has the label of each measurement. A cell has the figures of all systems."""
    def cell(step: str, key: str) -> str:
        row = compare(workload, systems, step, key)
        return "" if row.values["Elanus"] is None else " / ".join(row.cells())

    header = [" / ".join(NAMES.get(system, system) for system in systems), *(TITLES[key] for key in keys)]
    return table(header, ([capital(label), *(cell(step, key) for key in keys)] for step, label in steps.items()))


def growing() -> str:
    return table(["Rows", "Codes scanned", "CPU per search (ms)", "p99 (ms)", "Recall", "CPU to load (s)"], (
        ["The same, after `flush` and `compact`" if each["compacted"] else f"{each['rows']:,}", number(each["codes"]),
         *(number(each[key], key) for key in ("cpu_ms", "p99_ms", "recall", "load_cpu_s"))] for each in measurements("growing", "elanus")))


def warm_searches() -> tuple[Measurement, list[Measurement]]:
    """Returns Qdrant's searches, after that of the growing collection when it had as many rows."""
    [load] = measurements("warm", "qdrant", "loaded")
    [own] = measurements("growing", "elanus", rows=load["rows"], compacted=False)
    return own, [each | {"load_cpu_s": load["cpu_s"]} for each in measurements("warm", "qdrant", "search")]


def warm() -> str:
    own, peers = warm_searches()
    systems = {"Elanus": own} | {f"Qdrant, `ef` {each['effort']['ef']:,}": each for each in peers}
    return table(["System", "Recall", "CPU per search (ms)", "p99 (ms)", "CPU to load (s)"], (
        [system, *(number(each[key], key) for key in ("recall", "cpu_ms", "p99_ms", "load_cpu_s"))] for system, each in systems.items()))


def warm_headlines() -> list[Row]:
    own, peers = warm_searches()
    peer = min(peers, key=lambda each: abs(each["recall"] - own["recall"]))
    return [*(Row("Search", key, {"Elanus": own[key], "Qdrant": peer[key]}) for key in ("cpu_ms", "p99_ms", "recall")),
            Row("Load", "cpu_s", {"Elanus": own["load_cpu_s"], "Qdrant": peer["load_cpu_s"]})]


COLD, TRAFFIC = ("beyond-memory", ("elanus", "lancedb")), ("traffic", ("elanus", "pgvector"))
APPLICATION, KEYWORDS = ("application", ("elanus", "chroma", "pgvector")), ("keywords", ("elanus", "tantivy", "meilisearch"))
DUCKDB, MILVUS = ("duckdb", ("elanus", "duckdb")), ("milvus", ("elanus", "milvus"))


def beyond_memory() -> str:
    steps = {"top 10": "no filter", **{f"bucket {share} %": f"{share}% of the rows" for share in (1, 10, 50)},
             "changing 1 %": "another 1% each time", "topic": "one of 20 topics", "top 100": "no filter, limit 100"}
    return column_per_figure(*COLD, steps, ["p50_ms", "p99_ms", "read_mib", "recall"]) + "\n\n" + column_per_system([
        *(compare(*COLD, "loaded", key, "load", run="{}-load") for key in ("cpu_s", "disk_per_raw")),
        compare(*COLD, "first search", "seconds", "start and first search")])


def traffic() -> str:
    steps = {each["measurement"]: each["measurement"] for each in measurements("traffic", "elanus") if "p50_ms" in each}
    return (column_per_figure(*TRAFFIC, steps, ["p50_ms", "p99_ms", "cpu_ms", "recall", "rows_written_per_s"]) + "\n\n"
            + column_per_system([compare(*TRAFFIC, "load", "seconds"), compare(*TRAFFIC, "saturated", "per_s")]))


def application() -> str:
    steps = {"start": ["seconds"], "load": ["seconds"], "first searches": ["p50_ms", "p99_ms", "cpu_ms", "recall", "pss_mib"],
             "first searches of a tenant": ["p50_ms", "p99_ms", "recall"], "get": ["p50_ms"], "replace a document": ["p50_ms", "p99_ms"],
             "replace, then search a tenant": ["p50_ms"], "insert one row": ["p50_ms"], "stop": ["seconds"],
             "restart and search": ["seconds"], "searches after the restart": ["p50_ms", "p99_ms"]}
    return column_per_system([compare(*APPLICATION, step, key) for step, keys in steps.items() for key in keys])


def keywords() -> str:
    steps = {"correct": ["cpu_ms"], "corrected": ["cpu_ms", "found"], "correct, tolerant": ["cpu_ms", "found"], "typo": ["cpu_ms", "found"],
             "word and prefix": ["cpu_ms"], "prefix alone": ["cpu_ms"]}
    [dictionary] = measurements("keywords", "all", "dictionary")
    return (column_per_system([compare(*KEYWORDS, step, key, run="all") for step, keys in steps.items() for key in keys])
            + f"\n\nElanus's first tolerant search waited {dictionary['build_s']} s for dictionaries of {dictionary['mib']} MiB.")


def features() -> str:
    interfaces, times = ("gRPC", "REST", "command line"), {}
    for each in measurements("features", "elanus"):
        if "ms" in each:
            times.setdefault(each["measurement"], {name: [] for name in interfaces})[each["interface"]].append(number(each["ms"]))
    rows = ([capital(name), *map(" / ".join, row.values())] for name, row in times.items())
    ratios = ([capital(each["feature"]), each["interface"], each["other"] if between == "interfaces" else "the small collection", title,
               number(each["ratio"])] for between in ("interfaces", "sizes") for figure, title in (("ms", "time"), ("cpu_ms", "CPU"))
              for each in measurements("features", "elanus", "ratio", between=between, figure=figure)[:3])
    return (table(["Milliseconds, small / large", *interfaces], rows) + "\n\n"
            + table(["Worst ratios", "Through", "Compared with", "In", "Ratio"], ratios, 4))


def cluster() -> str:
    def row(label: str, name: str, **labels: object) -> list[str]:
        [each] = measurements("cluster", "elanus", name, **labels)
        largest = sorted(each["by_program_us"].items(), key=lambda pair: -pair[1])[:3]
        return [label, ", ".join(f"{program.removesuffix('.Kafka')} {number(us)}" for program, us in largest), number(each["cluster_us"]),
                number(each["standalone_us"]), f"{each['ratio']:.1f} ({each['min_ratio']:.1f}–{each['max_ratio']:.1f})"]

    [idle] = measurements("cluster", "elanus", "idle")
    rows = [row("Search, one client", "search", clients=1), row("Search, eight clients", "search", clients=8),
            row("Inserted row", "inserted_row"), row("Inserted and flushed row", "inserted_and_flushed_row")]
    return (table(["CPU time (µs)", "Largest parts", "Cluster", "Standalone", "Ratio"], rows, 2)
            + f"\n\nWhen idle, the cluster used {idle['cluster_cores']:.1%} of a core, and the server {idle['standalone_cores']:.1%}.")


def duckdb() -> str:
    return column_per_system([compare(*DUCKDB, each["measurement"], "cpu_ms", prefix + each["measurement"], run="{}-" + kind)
                              for kind, prefix in (("queries", ""), ("facets", "facet of "))
                              for each in measurements("duckdb", f"duckdb-{kind}")])


def milvus() -> str:
    return column_per_system([
        *(compare(*MILVUS, "insert", "rows_per_s", f"insert in batches of {rows:,}", batch_rows=rows) for rows in (1000, 10_000)),
        compare(*MILVUS, "index", "elapsed_s", "flush, index and load"), compare(*MILVUS, "recall", "qps", "first 1,000 queries"),
        *(compare(*MILVUS, step, key) for step in ("search", "filter 1%", "filter 10%", "filter 50%") for key in ("qps", "recall")),
        compare(*MILVUS, "read_your_write", "p50_ms", "insert, then Strong search"),
        *(compare(*MILVUS, "memory", key) for key in ("rss_mib", "peak_rss_mib"))])


def milvus_recall() -> str:
    applications = {"default": "AUTOINDEX", "langchain": "LangChain", "dify": "Dify", "open-webui": "Open WebUI"}
    return column_per_system([compare(*MILVUS, "search", "recall", f"{label}, limit {limit}", "{}-recall", application=name, limit=limit)
                              for name, label in applications.items() for limit in (4, 20)])


def vectordbbench() -> str:
    keys = ("ef", "recall", "qps", "p99_ms", "insert_s", "optimize_s")
    return table(["System", "`ef`", "Recall", "Searches per second", "p99 (ms)", "Insert (s)", "Index (s)"], (
        [each["measurement"], str(each["ef"]), *(number(each[key], key) if key in each else "" for key in keys[1:])]
        for each in measurements("vectordbbench", "all")))


# The workloads that the README summarizes: a title, the section with the whole table, and the rows.
HEADLINES: dict[str, tuple[str, str, Callable[[], list[Row]]]] = {
    "warm": ("A million vectors in memory", "docs/benchmarks/search.md#compared-with-qdrant", warm_headlines),
    "beyond-memory": ("More vectors than memory", "docs/benchmarks/search.md#beyond-memory", lambda: [
        compare(*COLD, "top 10", key, "search") for key in ("p50_ms", "p99_ms", "recall", "read_mib")]),
    "traffic": ("Searches beside writes", "docs/benchmarks/applications.md#traffic-beside-writes", lambda: [
        *(compare(*TRAFFIC, "beside replaced documents", key, "search") for key in ("p50_ms", "p99_ms", "recall")),
        compare(*TRAFFIC, "beside a bulk load", "rows_written_per_s", "bulk load")]),
    "application": ("A small application on a new server", "docs/benchmarks/applications.md#a-small-application", lambda: [
        compare(*APPLICATION, "load", "seconds"),
        *(compare(*APPLICATION, "first searches", key) for key in ("p50_ms", "p99_ms", "pss_mib"))]),
    "keywords": ("Keywords with a typo", "docs/benchmarks/features.md#typos-and-prefixes", lambda: [
        compare(*KEYWORDS, "typo", key, "search", run="all") for key in ("cpu_ms", "found")]),
}


def headlines() -> list[tuple[str, str, list[Row]]]:
    return [(title, section, rows()) for workload, (title, section, rows) in HEADLINES.items() if workload in RESULTS]


def growth() -> list[Row]:
    """Returns Elanus's figures by the size of the growing collection."""
    sizes = measurements("growing", "elanus", compacted=False)
    return [Row("Search", key, {f"{each['rows']:,}": each[key] for each in sizes}) for key in ("cpu_ms", "p99_ms", "recall")]


def headline_figures() -> str:
    """Has the first two figures of each comparison, and the chart has all."""
    rows = growth()
    cpu, p99, recall = (" to ".join(number(pick(row.values.values()), row.key) for pick in (min, max)) for row in rows)
    comparisons = [["" if index else f"[{title}]({section})", row.title, " / ".join(list(row.values)[1:]), " / ".join(row.cells())]
                   for title, section, compared in headlines() for index, row in enumerate(compared[:2])]
    return (f"While a collection [grows](docs/benchmarks/search.md#a-growing-collection) to {list(rows[0].values)[-1]} vectors, a search"
            f" takes {cpu} ms of CPU, with a p99 of {p99} ms and a recall of {recall}."
            + ("\n\n" + table(["Workload", "Measurement", "Peers", "Elanus / peers"], comparisons, 3) if comparisons else ""))


def summary() -> str:
    def titles(rows: list[Row], is_ahead: bool) -> str:
        return "; ".join(re.sub(r" \(\w+\)", "", row.title) for row in rows if ("Elanus" in row.winners()) == is_ahead)

    verdicts = [[f"[{title}]({Path(section).name})", ", ".join(list(rows[0].values)[1:]), titles(rows, True), titles(rows, False)]
                for title, section, rows in headlines()]
    return table(["Workload", "Peers", "Elanus is best in", "A peer is better in"], verdicts, 4) if verdicts else ""


def conditions() -> str:
    groups: dict[str, list[str]] = {}
    for workload, result in RESULTS.items():
        groups.setdefault(f"commit {result['build']}, on {result['machine']}", []).append(f"`{workload}`")
    return " ".join(f"The results of {', '.join(workloads)} are from {where}." for where, workloads in groups.items())


# The workload that each block needs, and its text.
BLOCKS: dict[str, tuple[str | None, Callable[[], str]]] = {
    "conditions": (None, conditions), "summary": (None, summary), "headlines": (None, headline_figures),
    "milvus-recall": ("milvus", milvus_recall), "beyond-memory": ("beyond-memory", beyond_memory),
    **{make.__name__: (make.__name__, make)
       for make in (growing, warm, traffic, features, keywords, application, cluster, duckdb, milvus, vectordbbench)}}


def fill(block: re.Match[str]) -> str:
    workload, make = BLOCKS[block[2]]
    if workload and workload not in RESULTS:
        return block[0]
    command = f"\n\nCommand: `test/bench/suite.py {workload} --data $DATA`" if workload else ""
    return f"{block[1]}{make()}{command}\n\n{block[3]}"


def text(x: int, y: int, content: str, size: int = 13, color: str = TEXT, weight: str = "normal") -> str:
    return f'<text x="{x}" y="{y}" font-size="{size}" font-weight="{weight}" fill="{color}">{escape(content)}</text>'


def draw_panel(x: int, y: int, row: Row) -> Iterator[str]:
    """Each panel has its own linear scale, which starts at zero."""
    yield text(x, y, row.title, size=14)
    yield text(x, y + 18, f"{'higher' if row.key in HIGHER_IS_BETTER else 'lower'} is better", size=12, color=MUTED)
    for index, (system, value) in enumerate(row.values.items()):
        top, width = y + 30 + index * BAR_PITCH, max(1, round(MAX_BAR_WIDTH * value / (max(row.values.values()) or 1)))
        is_comparison = "Elanus" in row.values
        color = PEER_BAR if is_comparison and index else OWN_BAR
        yield text(x, top + 15, system, size=12)
        yield f'<rect x="{x + LABEL_WIDTH}" y="{top}" width="{width}" height="{BAR_HEIGHT}" fill="{color}"/>'
        yield text(x + LABEL_WIDTH + width + 6, top + 15, number(value, row.key),
                   weight="bold" if is_comparison and system in row.winners() else "normal")


def draw_chart() -> str:
    groups = {"A growing collection, by its rows": growth()} | {title: rows for title, _, rows in headlines()}
    elements, height, width = [], 0, 2 * MARGIN + PANEL_WIDTH * max(map(len, groups.values()))
    for title, rows in groups.items():
        elements += [f'<path d="M0 {height}H{width}" stroke="{BORDER}"/>'] if height else []
        elements.append(text(MARGIN, height + 32, title, size=15, weight="bold"))
        elements += [each for column, row in enumerate(rows) for each in draw_panel(MARGIN + column * PANEL_WIDTH, height + 62, row)]
        height += GROUP_PADDING + BAR_PITCH * len(rows[0].values)
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}"'
        ' font-family="Helvetica, Arial, DejaVu Sans, sans-serif" role="img">', "<title>Benchmarks of Elanus</title>",
        # An opaque background keeps the chart readable on both light and dark pages.
        f'<rect x="0.5" y="0.5" width="{width - 1}" height="{height - 1}" rx="8" fill="#f6f8fa" stroke="{BORDER}"/>',
        *elements, "</svg>\n"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--check", action="store_true")
    is_check = parser.parse_args().check
    files = {page: BLOCK.sub(fill, page.read_text()) for page in (ROOT / "README.md", *sorted(PAGES.glob("*.md")))}
    for file, content in (files | {PAGES / "chart.svg": draw_chart()}).items():
        if file.read_text() != content:
            if is_check:
                sys.exit(f"{file.relative_to(ROOT)} does not match results.json; run test/bench/pages.py")
            file.write_text(content)


if __name__ == "__main__":
    main()
