#!/usr/bin/env python3
"""Draws the figures from `estate.py --json` as a bar chart of pravo beside its peer."""

import argparse
import json
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from xml.sax.saxutils import escape

WIDTH = 860
MARGIN = 20
LEGEND_Y = 58
HEADING_Y = 96
GROUPS_TOP = 108
GROUP_PADDING = 6
BAR_HEIGHT = 12
BAR_PITCH = 16
LONGEST_BAR = 245
SHORTEST_BAR = 1.5
"""A bar that would be too short to see is drawn this long."""
CHARACTER_WIDTH = 7.2
"""An estimate, to space the legend."""

STYLE = """\
  <style>
    text { font: 14px system-ui, sans-serif; fill: #1f2328 }
    .name { font-size: 15px; font-weight: 600 }
    .job { text-anchor: end }
    .value { font-size: 12px }
    .page { fill: #fff }
    .stripe { fill: #f1f3f5 }
    .tf { fill: #2f81f7 }
    .peer { fill: #e3a72f }
    .floor { fill: #1f2328 }
    @media (prefers-color-scheme: dark) {
      text, .floor { fill: #e6edf3 }
      .page { fill: #161b22 }
      .stripe { fill: #20262f }
      .peer { fill: #bb8009 }
    }
  </style>"""


@dataclass(frozen=True)
class Row:
    tool: str
    floor: int
    api: int
    seconds: float


@dataclass(frozen=True)
class Report:
    objects: int
    delay_ms: float
    labels: dict[str, str]
    """The tools to draw, in order."""
    jobs: dict[str, list[Row]]

    @property
    def title(self) -> str:
        return f"A team's daily jobs on {self.objects:,} objects, {self.delay_ms:g} ms per request"

    @property
    def group_height(self) -> int:
        return len(self.labels) * BAR_PITCH + 2 * GROUP_PADDING

    def group_top(self, index: int) -> int:
        return GROUPS_TOP + index * self.group_height


@dataclass(frozen=True)
class Panel:
    heading: str
    left: int
    value: Callable[[Row], float]
    value_format: str
    shows_floor: bool = False

    def extent(self, row: Row) -> float:
        """The value up to which a row's bar or marker reaches."""
        return max(self.value(row), row.floor if self.shows_floor else 0)


PANELS = [
    Panel("Requests to AWS", 240, lambda row: row.api, ",.0f", shows_floor=True),
    Panel("Seconds", 555, lambda row: row.seconds, ",.1f"),
]


def read_report(path: Path) -> Report:
    document = json.loads(path.read_text())
    labels = {}
    jobs: dict[str, list[Row]] = {}
    for tool, label in (("tf", "pravo"), ("peer", document["peer"])):
        for entry in document["rows"]:
            if entry["tool"] == tool and entry["job"] != "output":
                labels[tool] = label
                row = Row(tool, entry["floor"], entry["api"], entry["seconds"])
                jobs.setdefault(entry["job"], []).append(row)
    if not jobs:
        raise SystemExit(f"{path} has no figures for the tools tf and peer")
    return Report(document["objects"], document["delay_ms"], labels, jobs)


def rectangle(style: str, x: float, y: float, width: float, height: float, radius: int = 0) -> str:
    place = f'x="{x:g}" y="{y:g}" width="{width:g}" height="{height:g}"'
    corners = f' rx="{radius}"' if radius else ""
    return f'  <rect class="{style}" {place}{corners}/>'


def text(style: str, x: float, y: float, content: str) -> str:
    return f'  <text class="{style}" x="{x:g}" y="{y:g}">{escape(content)}</text>'


def floor_marker(x: float, bar_top: float) -> str:
    return rectangle("floor", x - 1, bar_top - 2, 2, BAR_HEIGHT + 4)


def draw_legend(report: Report) -> Iterator[str]:
    x = MARGIN
    top = LEGEND_Y - BAR_HEIGHT + 1
    for tool, label in report.labels.items():
        yield rectangle(tool, x, top, BAR_HEIGHT, BAR_HEIGHT)
        yield text("legend", x + 18, LEGEND_Y, label)
        x += round(len(label) * CHARACTER_WIDTH) + 48
    yield floor_marker(x + BAR_HEIGHT / 2, top)
    yield text("legend", x + 18, LEGEND_Y, "floor: the requests that the job needs")


def draw_job_names(report: Report) -> Iterator[str]:
    height = report.group_height
    for index, job in enumerate(report.jobs):
        top = report.group_top(index)
        if index % 2 == 0:
            yield rectangle("stripe", MARGIN / 2, top, WIDTH - MARGIN, height, radius=6)
        yield text("job", PANELS[0].left - 14, top + height / 2 + 5, job)


def draw_panel(report: Report, panel: Panel) -> Iterator[str]:
    yield text("name", panel.left, HEADING_Y, panel.heading)
    largest = max(panel.extent(row) for rows in report.jobs.values() for row in rows)
    scale = LONGEST_BAR / (largest or 1)
    for index, rows in enumerate(report.jobs.values()):
        first_top = report.group_top(index) + GROUP_PADDING + (BAR_PITCH - BAR_HEIGHT) / 2
        for position, row in enumerate(rows):
            yield from draw_bar(panel, row, first_top + position * BAR_PITCH, scale)


def draw_bar(panel: Panel, row: Row, top: float, scale: float) -> Iterator[str]:
    value = panel.value(row)
    length = max(round(value * scale, 1), SHORTEST_BAR) if value else 0
    yield rectangle(row.tool, panel.left, top, length, BAR_HEIGHT)
    if panel.shows_floor:
        yield floor_marker(panel.left + round(row.floor * scale, 1), top)
    end = panel.left + round(panel.extent(row) * scale)
    yield text("value", end + 7, top + BAR_HEIGHT - 2, format(value, panel.value_format))


def draw(report: Report) -> Iterator[str]:
    """The lines of the SVG file."""
    height = report.group_top(len(report.jobs)) + MARGIN // 2
    size = f'width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}"'
    yield f'<svg xmlns="http://www.w3.org/2000/svg" {size} role="img">'
    yield f"  <title>{escape(report.title)}</title>"
    yield STYLE
    yield rectangle("page", 0, 0, WIDTH, height, radius=8)
    yield text("name", MARGIN, 32, report.title)
    yield from draw_legend(report)
    yield from draw_job_names(report)
    for panel in PANELS:
        yield from draw_panel(report, panel)
    yield "</svg>"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("figures", type=Path, metavar="FILE.json")
    parser.add_argument("chart", type=Path, metavar="OUT.svg")
    options = parser.parse_args()
    lines = draw(read_report(options.figures))
    options.chart.write_text("\n".join(lines) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
