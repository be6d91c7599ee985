#!/usr/bin/env python3
"""Draws the charts in docs/benchmarks: chart.svg from chart.json, and the recall/QPS curves from curves.json.

    python test/bench/chart.py

In chart.svg, each group of results is a row of panels, and each panel has its own linear scale that starts at zero.
The curves have a logarithmic QPS axis.
"""
import itertools
import json
import math
from html import escape
from pathlib import Path

DIRECTORY = Path(__file__).resolve().parents[2] / "docs" / "benchmarks"
MARGIN, PANEL_WIDTH, GROUP_PADDING = 24, 272, 106
LABEL_WIDTH, MAX_BAR_WIDTH, BAR_HEIGHT = 86, 116, 20
BAR_PITCH = BAR_HEIGHT + 6
TEXT, MUTED, BORDER = "#1f2328", "#59636e", "#d1d9e0"
BAR_COLORS = ["#0969da", "#9aa4af", "#9aa4af"]
CURVE_COLORS = ["#0969da", "#bc4c00", "#1a7f37", "#8250df"]
PLOT_WIDTH, PLOT_HEIGHT, AXIS_WIDTH, PLOT_TOP = 340, 230, 70, 84


def text(x, y, content, size=13, color=TEXT, weight="normal"):
    return f'<text x="{x}" y="{y}" font-size="{size}" font-weight="{weight}" fill="{color}">{escape(content)}</text>'


def start_svg(width, height, title):
    yield (f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}"'
           ' font-family="Helvetica, Arial, DejaVu Sans, sans-serif" role="img">')
    yield f"<title>{escape(title)}</title>"
    # An opaque background keeps the chart readable on both light and dark pages.
    yield f'<rect x="0.5" y="0.5" width="{width - 1}" height="{height - 1}" rx="8" fill="#f6f8fa" stroke="{BORDER}"/>'


def draw_panel(x, y, panel, systems):
    values = panel["values"]
    best = max(values) if panel["better"] == "higher" else min(values)
    yield text(x, y, panel["title"], size=14)
    yield text(x, y + 18, f"{panel['unit']}, {panel['better']} is better", size=12, color=MUTED)
    for row, (system, value, color) in enumerate(zip(systems, values, BAR_COLORS)):
        top, width = y + 30 + row * BAR_PITCH, max(1, round(MAX_BAR_WIDTH * value / max(values)))
        yield text(x, top + 15, system, size=12)
        yield f'<rect x="{x + LABEL_WIDTH}" y="{top}" width="{width}" height="{BAR_HEIGHT}" fill="{color}"/>'
        yield text(x + LABEL_WIDTH + width + 6, top + 15, f"{value:,}", weight="bold" if value == best else "normal")


def draw_chart(results):
    groups = results["groups"]
    width = MARGIN + PANEL_WIDTH * max(len(group["panels"]) for group in groups)
    tops = list(itertools.accumulate((GROUP_PADDING + BAR_PITCH * len(group["systems"]) for group in groups), initial=0))
    yield from start_svg(width, tops[-1], results["title"])
    for group, top in zip(groups, tops):
        if top > 0:
            yield f'<path d="M0 {top}H{width}" stroke="{BORDER}"/>'
        yield text(MARGIN, top + 32, f"{group['title']} ({group['date']})", size=15, weight="bold")
        for column, panel in enumerate(group["panels"]):
            yield from draw_panel(MARGIN + column * PANEL_WIDTH, top + 62, panel, group["systems"])
    yield "</svg>"


def draw_plot(left, title, series):
    """`series` maps each system to its [recall, QPS] points."""
    points = [point for curve in series.values() for point in curve]
    lowest_percent = 5 * math.floor(20 * min(recall for recall, _ in points))
    steps = [factor * 10**power for power in range(7) for factor in (1, 2, 5)]
    low = max(step for step in steps if step <= min(qps for _, qps in points))
    high = min(step for step in steps if step > max(qps for _, qps in points))

    def x(recall):
        return round(left + PLOT_WIDTH * (100 * recall - lowest_percent) / (100 - lowest_percent))

    def y(qps):
        return round(PLOT_TOP + PLOT_HEIGHT * math.log(high / qps) / math.log(high / low))

    yield text(left, PLOT_TOP - 16, title, size=14)
    for step in steps[steps.index(low):steps.index(high) + 1]:
        yield f'<path d="M{left} {y(step)}h{PLOT_WIDTH}" stroke="{BORDER}"/>'
        yield text(left - 52, y(step) + 4, f"{step:,}", size=12, color=MUTED)
    for percent in range(lowest_percent, 101, 5):
        yield f'<path d="M{x(percent / 100)} {PLOT_TOP}v{PLOT_HEIGHT}" stroke="{BORDER}"/>'
        yield text(x(percent / 100) - 12, y(low) + 18, f"{percent / 100:.2f}", size=12, color=MUTED)
    yield text(left, y(low) + 38, "QPS by recall@10; up and to the right is better", size=12, color=MUTED)
    for curve, color in zip(series.values(), CURVE_COLORS):
        line = " ".join(f"{x(recall)},{y(qps)}" for recall, qps in curve)
        yield f'<polyline points="{line}" fill="none" stroke="{color}" stroke-width="2"/>'
        yield from (f'<circle cx="{x(recall)}" cy="{y(qps)}" r="4" fill="{color}"/>' for recall, qps in curve)


def draw_curves(chart):
    plots, pitch = chart["plots"], AXIS_WIDTH + PLOT_WIDTH + MARGIN
    yield from start_svg(max(600, pitch * len(plots)), PLOT_TOP + PLOT_HEIGHT + 56, chart["title"])
    for number, (system, color) in enumerate(zip(next(iter(plots.values())), CURVE_COLORS)):
        yield f'<circle cx="{MARGIN + 150 * number + 4}" cy="26" r="5" fill="{color}"/>'
        yield text(MARGIN + 150 * number + 14, 31, system)
    for number, (title, series) in enumerate(plots.items()):
        yield from draw_plot(AXIS_WIDTH + number * pitch, title, series)
    yield "</svg>"


def read(name):
    return json.loads((DIRECTORY / name).read_text(encoding="utf-8"))


def write(name, lines):
    (DIRECTORY / name).write_text("\n".join(lines) + "\n", encoding="utf-8")


def main():
    write("chart.svg", draw_chart(read("chart.json")))
    for name, chart in read("curves.json").items():
        write(name, draw_curves(chart))


if __name__ == "__main__":
    main()
