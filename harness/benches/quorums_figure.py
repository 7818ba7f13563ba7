"""Draws the results of several `schism sweep dynamo` with N=3 beside each other, as SVG.

Usage: quorums_figure.py NAME=dynamo.json... > figure.svg
"""

from __future__ import annotations

import html
import json
import sys
from pathlib import Path
from typing import Any, NamedTuple

WIDTH, HEIGHT = 300, 250
LEFT, RIGHT, TOP, BOTTOM = 40, 285, 55, 210
COLOURS = ["#2f6790", "#d9822b", "#2f9e77"]


class Point(NamedTuple):
    x: float
    y: float
    low: float
    high: float


class Panel(NamedTuple):
    title: str
    x_title: str
    x_ticks: list[int]
    y_ticks: list[int]


def cost(results: Any, r: int, w: int) -> Any:
    return next(it for it in results["costs"] if (it["keyspace"]["r"], it["keyspace"]["w"]) == (r, w))


def medians(results: Any, kind: str) -> list[Point]:
    """Returns the median latency for each size of a quorum, while the other quorum is 1."""
    points = []
    for size in (1, 2, 3):
        latency = (cost(results, size, 1) if kind == "reads" else cost(results, 1, size))[kind]
        low, high = latency["median_interval_us"]
        points.append(Point(size, latency["latency_us"]["p50"] / 1e3, low / 1e3, high / 1e3))
    return points


def freshness(results: Any) -> list[Point]:
    points = []
    for group in cost(results, 1, 1)["freshness"]:
        fresh = group["fresh"]
        low, high = fresh["interval"]
        points.append(Point(group["mean_ms"], fresh["count"] / fresh["total"] * 100, low * 100, high * 100))
    return points


def text(x: float, y: float, words: object, anchor: str = "middle", colour: str = "#444") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}" fill="{colour}">{html.escape(str(words))}</text>'


def draw(panel: Panel, series: list[list[Point]]) -> list[str]:
    def across(x: float) -> float:
        first, last = panel.x_ticks[0], panel.x_ticks[-1]
        return LEFT + 10 + (x - first) / (last - first) * (RIGHT - LEFT - 20)

    def up(y: float) -> float:
        return BOTTOM - y / panel.y_ticks[-1] * (BOTTOM - TOP)

    parts = [text(10, TOP - 14, panel.title, "start"), text((LEFT + RIGHT) / 2, HEIGHT - 6, panel.x_title)]
    parts += [text(across(it), BOTTOM + 16, it) for it in panel.x_ticks]
    for tick in panel.y_ticks:
        parts.append(f'<path d="M{LEFT} {up(tick):.0f}H{RIGHT}" stroke="#e4e5e1"/>')
        parts.append(text(LEFT - 6, up(tick) + 4, tick, "end"))
    for colour, points in zip(COLOURS, series):
        line = " ".join(f"{across(it.x):.1f},{up(it.y):.1f}" for it in points)
        parts.append(f'<polyline points="{line}" fill="none" stroke="{colour}"/>')
        for it in points:
            parts.append(f'<path d="M{across(it.x):.1f} {up(it.low):.1f}V{up(it.high):.1f}" stroke="{colour}"/>')
            parts.append(f'<circle cx="{across(it.x):.1f}" cy="{up(it.y):.1f}" r="2.5" fill="{colour}"/>')
    return parts


def main() -> None:
    files = dict(it.split("=", 1) for it in sys.argv[1:])
    sweeps = [json.loads(Path(it).read_text()) for it in files.values()]
    milliseconds = [0, 10, 20, 30, 40]
    panels = [
        draw(Panel("median read, ms", "R, with W=1", [1, 2, 3], milliseconds), [medians(it, "reads") for it in sweeps]),
        draw(Panel("median write, ms", "W, with R=1", [1, 2, 3], milliseconds), [medians(it, "writes") for it in sweeps]),
        draw(
            Panel("fresh reads at R=W=1, %", "ms after the write", [0, 10, 20, 30], [0, 25, 50, 75, 100]),
            [freshness(it) for it in sweeps],
        ),
    ]
    print(f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH * 3} {HEIGHT}" font-family="sans-serif" font-size="12">')
    print('<rect width="100%" height="100%" fill="#fff"/>')
    for index, (name, colour) in enumerate(zip(files, COLOURS)):
        print(text(10 + index * 150, 16, f"● {name}", "start", colour))
    for index, parts in enumerate(panels):
        print(f'<g transform="translate({index * WIDTH})">', *parts, "</g>", sep="\n")
    print("</svg>")


if __name__ == "__main__":
    main()
