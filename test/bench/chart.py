#!/usr/bin/env python3
"""Draws the charts in docs/benchmarks: chart.svg from chart.json, and the recall/QPS curves from curves.json.

    python test/bench/chart.py

In chart.svg, each group of results is a row of panels, and each panel has its own linear scale that starts at zero. A panel
has `values`, a bar for each system, or `curves`, a list of [recall, value] for each system. The QPS axis of curves.json is logarithmic.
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
PANEL_PLOT_WIDTH, PANEL_PLOT_HEIGHT, PANEL_AXIS_WIDTH, PANEL_CURVES_HEIGHT = 200, 120, 28, 176
ROUND_NUMBERS = [factor * 10**power for power in range(-1, 7) for factor in (1, 2, 5)]


def text(x, y, content, size=13, color=TEXT, weight="normal", anchor="start"):
    return f'<text x="{x}" y="{y}" font-size="{size}" font-weight="{weight}" fill="{color}" text-anchor="{anchor}">{escape(content)}</text>'


def start_svg(width, height, title):
    yield (f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}"'
           ' font-family="Helvetica, Arial, DejaVu Sans, sans-serif" role="img">')
    yield f"<title>{escape(title)}</title>"
    # An opaque background keeps the chart readable on both light and dark pages.
    yield f'<rect x="0.5" y="0.5" width="{width - 1}" height="{height - 1}" rx="8" fill="#f6f8fa" stroke="{BORDER}"/>'


def draw_legend(x, y, systems, colors):
    for number, (system, color) in enumerate(zip(systems, colors)):
        yield f'<circle cx="{x + 150 * number + 4}" cy="{y - 5}" r="5" fill="{color}"/>'
        yield text(x + 150 * number + 14, y, system)


def draw_plot(box, curves, colors, ticks, scale=float):
    """Draws curves of [recall, value] points. `box` is (left, top, width, height), and the value axis spans `ticks`."""
    left, top, width, height = box
    lowest_percent = 5 * math.floor(20 * min(recall for curve in curves for recall, _ in curve))

    def x(recall):
        return round(left + width * (100 * recall - lowest_percent) / (100 - lowest_percent))

    def y(value):
        return round(top + height * (scale(ticks[-1]) - scale(value)) / (scale(ticks[-1]) - scale(ticks[0])))

    for tick in ticks:
        yield f'<path d="M{left} {y(tick)}h{width}" stroke="{BORDER}"/>'
        yield text(left - 6, y(tick) + 4, f"{tick:,g}", size=12, color=MUTED, anchor="end")
    for percent in range(lowest_percent, 101, 5):
        yield f'<path d="M{x(percent / 100)} {top}v{height}" stroke="{BORDER}"/>'
        yield text(x(percent / 100), top + height + 18, f"{percent / 100:.2f}", size=12, color=MUTED, anchor="middle")
    for curve, color in zip(curves, colors):
        line = " ".join(f"{x(recall)},{y(value)}" for recall, value in curve)
        yield f'<polyline points="{line}" fill="none" stroke="{color}" stroke-width="2"/>'
        yield from (f'<circle cx="{x(recall)}" cy="{y(value)}" r="4" fill="{color}"/>' for recall, value in curve)


def draw_bars(x, y, panel, systems):
    values = panel["values"]
    best = max(values) if panel["better"] == "higher" else min(values)
    for row, (system, value, color) in enumerate(zip(systems, values, BAR_COLORS)):
        top, width = y + row * BAR_PITCH, max(1, round(MAX_BAR_WIDTH * value / max(values)))
        yield text(x, top + 15, system, size=12)
        yield f'<rect x="{x + LABEL_WIDTH}" y="{top}" width="{width}" height="{BAR_HEIGHT}" fill="{color}"/>'
        yield text(x + LABEL_WIDTH + width + 6, top + 15, f"{value:,}", weight="bold" if value == best else "normal")


def draw_panel(x, y, panel, systems):
    yield text(x, y, panel["title"], size=14)
    yield text(x, y + 18, f"{panel['unit']}, {panel['better']} is better", size=12, color=MUTED)
    if "values" in panel:
        yield from draw_bars(x, y + 30, panel, systems)
    else:
        highest = max(value for curve in panel["curves"] for _, value in curve)
        step = min(number for number in ROUND_NUMBERS if 5 * number >= highest)
        ticks = [step * number for number in range(math.ceil(highest / step) + 1)]
        yield from draw_plot((x + PANEL_AXIS_WIDTH, y + 34, PANEL_PLOT_WIDTH, PANEL_PLOT_HEIGHT), panel["curves"], BAR_COLORS, ticks)


def has_curves(group):
    return any("curves" in panel for panel in group["panels"])


def draw_chart(results):
    groups = results["groups"]
    width = MARGIN + PANEL_WIDTH * max(len(group["panels"]) for group in groups)
    heights = (GROUP_PADDING + (PANEL_CURVES_HEIGHT if has_curves(group) else BAR_PITCH * len(group["systems"])) for group in groups)
    tops = list(itertools.accumulate(heights, initial=0))
    yield from start_svg(width, tops[-1], results["title"])
    for group, (top, bottom) in zip(groups, itertools.pairwise(tops)):
        if top > 0:
            yield f'<path d="M0 {top}H{width}" stroke="{BORDER}"/>'
        yield text(MARGIN, top + 32, f"{group['title']} ({group['date']})", size=15, weight="bold")
        for column, panel in enumerate(group["panels"]):
            yield from draw_panel(MARGIN + column * PANEL_WIDTH, top + 62, panel, group["systems"])
        if has_curves(group):
            yield from draw_legend(MARGIN, bottom - 18, group["systems"], BAR_COLORS)
    yield "</svg>"


def draw_curves(chart):
    """Each plot of `chart` maps each system to its [recall, QPS] points."""
    plots, pitch = chart["plots"], AXIS_WIDTH + PLOT_WIDTH + MARGIN
    yield from start_svg(max(600, pitch * len(plots)), PLOT_TOP + PLOT_HEIGHT + 56, chart["title"])
    yield from draw_legend(MARGIN, 31, next(iter(plots.values())), CURVE_COLORS)
    for number, (title, series) in enumerate(plots.items()):
        left, rates = AXIS_WIDTH + number * pitch, [qps for curve in series.values() for _, qps in curve]
        low = max(tick for tick in ROUND_NUMBERS if tick <= min(rates))
        high = min(tick for tick in ROUND_NUMBERS if tick > max(rates))
        ticks = [tick for tick in ROUND_NUMBERS if low <= tick <= high]
        yield text(left, PLOT_TOP - 16, title, size=14)
        yield from draw_plot((left, PLOT_TOP, PLOT_WIDTH, PLOT_HEIGHT), series.values(), CURVE_COLORS, ticks, math.log)
        yield text(left, PLOT_TOP + PLOT_HEIGHT + 38, "QPS by recall@10; up and to the right is better", size=12, color=MUTED)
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
