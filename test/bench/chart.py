#!/usr/bin/env python3
"""Draws the README's chart, docs/benchmarks/chart.svg, from docs/benchmarks/chart.json.

    python test/bench/chart.py

Each group of results is a row of panels. Each panel has its own linear scale that starts at zero.
"""
import json
from html import escape
from pathlib import Path

DIRECTORY = Path(__file__).resolve().parents[2] / "docs" / "benchmarks"
MARGIN, PANEL_WIDTH, GROUP_HEIGHT = 24, 272, 158
LABEL_WIDTH, MAX_BAR_WIDTH, BAR_HEIGHT = 86, 116, 20
TEXT, MUTED, BORDER = "#1f2328", "#59636e", "#d1d9e0"
BAR_COLORS = ["#0969da", "#9aa4af"]


def text(x, y, content, size=13, color=TEXT, weight="normal"):
    return f'<text x="{x}" y="{y}" font-size="{size}" font-weight="{weight}" fill="{color}">{escape(content)}</text>'


def draw_panel(x, y, panel, systems):
    values = panel["values"]
    best = max(values) if panel["better"] == "higher" else min(values)
    yield text(x, y, panel["title"], size=14)
    yield text(x, y + 18, f"{panel['unit']}, {panel['better']} is better", size=12, color=MUTED)
    for row, (system, value, color) in enumerate(zip(systems, values, BAR_COLORS)):
        top, width = y + 30 + row * (BAR_HEIGHT + 6), round(MAX_BAR_WIDTH * value / max(values))
        yield text(x, top + 15, system, size=12)
        yield f'<rect x="{x + LABEL_WIDTH}" y="{top}" width="{width}" height="{BAR_HEIGHT}" fill="{color}"/>'
        yield text(x + LABEL_WIDTH + width + 6, top + 15, f"{value:,}", weight="bold" if value == best else "normal")


def draw_chart(results):
    groups = results["groups"]
    width = MARGIN + PANEL_WIDTH * max(len(group["panels"]) for group in groups)
    height = GROUP_HEIGHT * len(groups)
    yield (f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}"'
           ' font-family="Helvetica, Arial, DejaVu Sans, sans-serif" role="img">')
    yield f"<title>{escape(' compared with '.join(results['systems']))}</title>"
    # An opaque background keeps the chart readable on both light and dark pages.
    yield f'<rect x="0.5" y="0.5" width="{width - 1}" height="{height - 1}" rx="8" fill="#f6f8fa" stroke="{BORDER}"/>'
    for row, group in enumerate(groups):
        top = row * GROUP_HEIGHT
        if row > 0:
            yield f'<path d="M0 {top}H{width}" stroke="{BORDER}"/>'
        yield text(MARGIN, top + 32, f"{group['title']} ({group['date']})", size=15, weight="bold")
        for column, panel in enumerate(group["panels"]):
            yield from draw_panel(MARGIN + column * PANEL_WIDTH, top + 62, panel, results["systems"])
    yield "</svg>"


def main():
    results = json.loads((DIRECTORY / "chart.json").read_text(encoding="utf-8"))
    (DIRECTORY / "chart.svg").write_text("\n".join(draw_chart(results)) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
