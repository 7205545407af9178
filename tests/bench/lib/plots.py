"""What is drawn, as scripts for gnuplot, from the lines of a run."""

from results import Results
from rows import COMPARISON

# As the eye tells them apart on a bright and on a dark ground.
COLOURS = {"coord": "#0072b2", "etcd": "#d55e00", "zookeeper": "#009e73"}
SPREADS = {"write-latency": "a write, one in flight",
           "read-latency": "a current read, one in flight",
           "lock-cycle": "acquire and release a free lock",
           "write-throughput-1000": "a write, 1,000 in flight"}
SVG = 'set terminal svg size 720,420 background "#ffffff" font "sans-serif,13"'


def script(title, axes, lines, settings=()):
    """lines: the points (x, y) of each service. axes: what x and y are."""
    text = [SVG, f'set title "{title}"', f'set xlabel "{axes[0]}"', f'set ylabel "{axes[1]}"',
            "set grid", "set key outside right", *settings]
    for number, points in enumerate(lines.values()):
        text += [f"$points{number} << END", *(f"{x} {y}" for x, y in points), "END"]
    plots = [f'$points{number} using 1:2 with lines linewidth 2 linecolor rgb "{COLOURS[name]}" '
             f'title "{name}"' for number, name in enumerate(lines)]
    return "\n".join([*text, "plot " + ", \\\n    ".join(plots), ""])


def spread(lines):
    """Milliseconds, and the share that took no longer, in percent: of all turns."""
    counts = {}
    for line in lines:
        for start_us, count in line.get("buckets", ()):
            counts[start_us] = counts.get(start_us, 0) + count
    total, so_far, points = sum(counts.values()), 0, []
    for start_us in sorted(counts):
        so_far += counts[start_us]
        points.append((start_us / 1000, round(100 * so_far / total, 3)))
    return points


def all_plots(results: Results) -> dict[str, str]:
    """The scripts by the names of the files that they draw; those without data are left out."""
    drawn = {}
    for workload, title in SPREADS.items():
        row = next(row for row in COMPARISON.rows if row.workload == workload)
        lines = {name: spread(results.lines_of(entry)) for name in COLOURS
                 if (entry := results.best(row, name))}
        if lines:
            drawn[f"{workload}-spread"] = script(title, ("ms", "took no longer, %"), lines,
                                                 ("set logscale x", "set yrange [0:100]"))
    return drawn
