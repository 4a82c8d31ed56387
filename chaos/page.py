"""The one page of a run, faults over latency and leadership: as text for the terminal, and as a picture."""

import math
from html import escape

from timeline import Calls, Span, Timeline, clock

COLUMNS = 72
BARS = "▁▂▃▄▅▆▇█"
WIDTH, LEFT, RIGHT, LANE = 1200, 120, 1170, 17
INK, GRID, ORANGE, BLUE, PALE_BLUE, RED, GREEN = "#222", "#e4e4e4", "#d9822b", "#17538f", "#a9c9e8", "#c23030", "#2b8a57"


def lanes(spans: list[Span]) -> dict[str, list[Span]]:
    return {name: [span for span in spans if span.lane == name] for name in sorted({span.lane for span in spans})}


def height(milliseconds: float) -> float:
    """From 0 to 1 on a logarithmic scale of 0.3 ms to 3 s, the clients' timeout."""
    return min(1.0, math.log10(max(milliseconds, 0.3) / 0.3) / 4)


def failed_share(calls: Calls) -> float:
    return calls.failed / max(1, calls.failed + len(calls.latencies))


def figures(timeline: Timeline) -> str:
    calls = timeline.calls((0, timeline.length))
    return (
        f"{clock(timeline.length)} min, {timeline.rounds} rounds, {len(calls.latencies):,} calls answered and {calls.failed:,} not, "
        f"{timeline.events:,} watch events, {len(timeline.leaders)} elections, longest healing {timeline.longest_healing:.1f} s"
    )


def verdict(timeline: Timeline) -> str:
    if timeline.findings:
        return f"Found in round {timeline.rounds + 1}: {timeline.findings[0].splitlines()[0][:140]}"
    if not timeline.rounds:
        return "No round was judged."
    return "Nothing found: histories linearizable, HashKV equal, every acknowledged write there, every instance running once."


def summary(title: str, timeline: Timeline) -> str:
    step = timeline.length / COLUMNS
    columns = [(column * step, (column + 1) * step) for column in range(COLUMNS)]
    calls = [timeline.calls(column) for column in columns]

    def strip(spans: list[Span]) -> str:
        return "".join("█" if any(span.start < end and span.end >= start for span in spans) else "·" for start, end in columns)

    def bars(shares: list[float]) -> str:
        return "".join(BARS[math.ceil(share * len(BARS)) - 1] if share else " " for share in shares)

    def numbers(some: Calls) -> str:
        return f"{some.percentile(50):8.1f}{some.percentile(99):8.0f}{failed_share(some):8.0%}"

    lines = [title, figures(timeline), "", f"{'':12}0:00{clock(timeline.length):>{COLUMNS - 4}}  p50 ms  p99 ms  failed"]
    for name, spans in lanes(timeline.faults).items():
        lines.append(f"{name:12}{strip(spans)}{numbers(timeline.calls(*((span.start, span.end) for span in spans)))}")
    lines += [
        "",
        f"{'p99 latency':12}{bars([height(some.percentile(99)) for some in calls])}{numbers(timeline.calls((0, timeline.length)))}",
    ]
    lines += [f"{'failed':12}{bars([failed_share(some) for some in calls])}", ""]
    lines += [f"{name + ' leads':12}{strip(spans)}" for name, spans in lanes(timeline.leaders).items()]
    return "\n".join([*lines, "", verdict(timeline), ""])


class Drawing:
    """An SVG that grows downwards, with the run's time from left to right."""

    def __init__(self, seconds: float) -> None:
        self.seconds, self.y = seconds, 8.0
        self.parts: list[str] = []

    def x(self, time: float) -> float:
        return LEFT + (RIGHT - LEFT) * min(time / self.seconds, 1)

    def text(self, x: float, y: float, words: str, attributes: str = "") -> None:
        self.parts.append(f'<text x="{x:.1f}" y="{y:.1f}" {attributes}>{escape(words)}</text>')

    def heading(self, words: str, attributes: str = 'font-weight="bold"') -> None:
        self.text(LEFT, self.y + 22, words, attributes)
        self.y += 30

    def box(self, start: float, end: float, top: float, tall: float, colour: str, hint: str = "") -> None:
        place = f'x="{self.x(start):.1f}" y="{top:.1f}" width="{max(1, self.x(end) - self.x(start)):.1f}" height="{tall:.1f}"'
        self.parts.append(f'<rect {place} fill="{colour}"><title>{escape(hint)}</title></rect>')

    def rule(self, y: float, label: str) -> None:
        self.box(0, self.seconds, y, 1, GRID)
        self.text(LEFT - 8, y + 4, label, 'text-anchor="end"')

    def lanes(self, spans: list[Span], colour: str) -> None:
        for name, own in lanes(spans).items():
            self.rule(self.y + LANE // 2, name)
            for span in own:
                self.box(span.start, span.end, self.y + 2, LANE - 4, colour, f"{clock(span.start)} {name} {span.note}")
            self.y += LANE

    def bars(self, shares: list[float], step: int, tall: int, colour: str) -> None:
        for position, share in enumerate(shares):
            if share:
                self.box(position * step, (position + 1) * step, self.y + tall * (1 - share), tall * share, colour)

    def finish(self) -> str:
        step = next((step for step in (5, 10, 30, 60, 120, 300, 600, 1800) if self.seconds / step <= 13), 3600)
        for time in range(0, int(self.seconds) + 1, step):
            self.box(time, time, self.y + 4, 5, INK)
            self.text(self.x(time), self.y + 24, clock(time), 'text-anchor="middle"')
        self.text(LEFT - 24, self.y + 24, "minutes", 'text-anchor="end"')
        head = f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {self.y + 44:.0f}" font-family="sans-serif" font-size="12"'
        return "\n".join(
            [
                f'{head} shape-rendering="crispEdges" fill="{INK}">',
                '<rect width="100%" height="100%" fill="white"/>',
                *self.parts,
                "</svg>\n",
            ]
        )


def picture(title: str, timeline: Timeline) -> str:
    drawing = Drawing(timeline.length)
    step = math.ceil(timeline.length / 500)
    calls = [timeline.calls((start, start + step - 1)) for start in range(0, math.ceil(timeline.length), step)]
    drawing.heading(title, 'font-size="20" font-weight="bold"')
    drawing.heading(figures(timeline), "")
    drawing.heading(verdict(timeline), f'font-weight="bold" fill="{RED if timeline.findings else GREEN}"')
    drawing.heading("Faults")
    drawing.lanes(timeline.faults, ORANGE)

    drawing.heading("Latency of answered calls: median (dark) and 99th percentile (pale)")
    tall = 160
    for milliseconds in (1, 10, 100, 1000):
        drawing.rule(drawing.y + tall * (1 - height(milliseconds)), f"{milliseconds:,} ms")
    for percent, colour in ((99, PALE_BLUE), (50, BLUE)):
        drawing.bars([height(some.percentile(percent)) for some in calls], step, tall, colour)
    drawing.y += tall

    drawing.heading("Failed calls (a client stays with its server, even a dead one)")
    tall = 50
    drawing.rule(drawing.y, "100%")
    drawing.rule(drawing.y + tall, "0%")
    drawing.bars([failed_share(some) for some in calls], step, tall, RED)
    drawing.y += tall

    drawing.heading("Members that take themselves for the leader")
    drawing.lanes(timeline.leaders, GREEN)
    return drawing.finish()
