"""Draws what `bench` has measured: plot.py FIGURES.json PICTURE.png (called by `bench --png`).

A table of rows becomes bars, gulpd's figure over etcd's; a curve becomes lines against what grows.
"""

import json
import statistics
import sys

import matplotlib

matplotlib.use("Agg")
from matplotlib import pyplot

COLOURS = {"etcd": "#8a8a8a", "gulpd": "#1f6fb4"}
GROWING = {
    "clients": "connections, each with one request under way",
    "keys": "keys of 256 B",
    "values": "bytes of a value",
    "watchers": "watchers of one prefix",
    "members": "members",
}


def draw_rows(report, path):
    rows = []
    for result in report["rows"]:
        pairs = [(mine["value"], theirs["value"]) for mine, theirs in zip(result["gulpd"], result["etcd"])]
        ratios = sorted(mine / theirs for mine, theirs in pairs if theirs)
        if ratios:
            rows.append((result["row"], statistics.median(ratios)))
    figure, axes = pyplot.subplots(figsize=(10, 0.36 * len(rows) + 1.4))
    for place, (row, ratio) in enumerate(reversed(rows)):
        # More is better in every bar: for what is to be small, the ratio is turned round.
        turned = row["isLessBetter"]
        height = 1 / ratio if turned else ratio
        axes.barh(place, height, color=COLOURS["gulpd"] if height >= 1 else "#b4501f")
        axes.text(height * 1.05, place, f"{height:.0f}×" if height >= 10 else f"{height:.1f}×", va="center", fontsize=8)
    axes.set_yticks(range(len(rows)), [row["title"] for row, _ in reversed(rows)], fontsize=8)
    axes.set_xscale("log")
    axes.xaxis.set_major_formatter(lambda value, _: f"{value:g}")
    axes.margins(y=0.01)
    axes.axvline(1, color=COLOURS["etcd"], linewidth=1)
    axes.set_xlabel(f"how many times better than {report['conditions']['etcd']}")
    axes.spines[["top", "right"]].set_visible(False)
    figure.tight_layout()
    figure.savefig(path, dpi=110)


def draw_curve(result, path):
    points = result["points"]
    lines = list(dict.fromkeys((point["line"], point["contestant"]) for point in points))
    figure, (rates, latencies) = pyplot.subplots(1, 2, figsize=(11, 4))
    styles = dict(zip(dict.fromkeys(line for line, _ in lines), ("-", "--")))
    names = {"etcd": result["conditions"]["etcd"], "gulpd": "gulpd"}
    for line, contestant in lines:
        own = [point for point in points if (point["line"], point["contestant"]) == (line, contestant)]
        for axes, what in ((rates, "rate"), (latencies, "p99")):
            axes.plot(
                [point["x"] for point in own], [point[what] for point in own], styles[line], marker="o", markersize=4,
                color=COLOURS[contestant], label=f"{line}, {names[contestant]}",
            )  # fmt: skip
    for axes, title in ((rates, "answers a second"), (latencies, "99th percentile of the latency, ms")):
        if result["curve"] == "members":
            axes.set_xticks(sorted({point["x"] for point in points}))
        else:
            axes.set_xscale("log")
        axes.set_yscale("log")
        axes.set_title(title, fontsize=10)
        axes.set_xlabel(GROWING[result["curve"]])
        axes.grid(alpha=0.3)
        axes.spines[["top", "right"]].set_visible(False)
    rates.legend(fontsize=8)
    figure.tight_layout()
    figure.savefig(path, dpi=110)


def main():
    if len(sys.argv) != 3:
        sys.exit("usage: plot.py FIGURES.json PICTURE.png")
    with open(sys.argv[1]) as file:
        figures = json.load(file)
    draw = draw_curve if "curve" in figures else draw_rows
    draw(figures, sys.argv[2])


if __name__ == "__main__":
    main()
