"""Rate, p99, memory and disk over the phases of a run, as SVG."""

import math
from collections import defaultdict
from itertools import accumulate

from compare.soak.state import Phase

LEFT, TOP, WIDTH, HEIGHT, GAP = 60, 56, 880, 110, 40
INTERVALS = 180
INTERVAL_SECONDS_MIN = 2

Points = list[tuple[float, float]]


def p99(millis: list[float]) -> float:
    return sorted(millis)[len(millis) * 99 // 100] if millis else math.nan


def text(x: float, y: float, words: str, anchor: str = "start") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}">{words}</text>'


def panel(number: int, title: str, points: Points, seconds: float, *, logarithmic: bool = False) -> list[str]:
    bottom, highest = TOP + number * (HEIGHT + GAP) + HEIGHT, max([2, *(value for _, value in points)])
    unit = 10 ** math.floor(math.log10(highest))
    top = 10 * unit if logarithmic else unit * math.ceil(highest / unit)

    def y(value: float) -> float:
        return float(bottom - HEIGHT * (math.log(max(value, 1), top) if logarithmic else value / top))

    parts = [text(LEFT, bottom - HEIGHT - 8, title)]
    for tick in [10**power for power in range(len(str(top)))] if logarithmic else [0, top / 2, top]:
        parts += [f'<path d="M{LEFT} {y(tick):.0f}h{WIDTH}" stroke="#ccc"/>', text(LEFT - 6, y(tick) + 4, f"{tick:,g}", "end")]
    line = " ".join(f"{LEFT + WIDTH * time / seconds:.1f},{y(value):.1f}" for time, value in points)
    return [*parts, f'<polyline points="{line}" fill="none" stroke="#1f5fa8" stroke-width="1.5"/>']


def draw(phases: list[Phase]) -> str:
    *starts, seconds = accumulate((phase.seconds for phase in phases), initial=0.0)
    step, bottom = max(INTERVAL_SECONDS_MIN, seconds / INTERVALS), TOP + 4 * (HEIGHT + GAP) - GAP
    latencies: dict[int, list[float]] = defaultdict(list)
    usage: dict[int, list[tuple[int, int]]] = defaultdict(list)
    parts = ['<rect width="100%" height="100%" fill="white"/>']

    for number, (start, phase) in enumerate(zip(starts, phases, strict=True)):
        for time, millis in phase.transactions:
            latencies[int((start + time) / step)].append(millis)
        for time, memory, disk in phase.samples:
            usage[int((start + time) / step)].append((memory, disk))
        x, width = LEFT + WIDTH * start / seconds, WIDTH * phase.seconds / seconds
        if number % 2:
            parts.append(f'<rect x="{x:.0f}" width="{width:.0f}" height="{bottom}" fill="#f0f0f0"/>')
        parts.append(text(x + width / 2, 14 + 14 * (number % 2), phase.name, "middle"))
        parts.append(text(x, bottom + 18, f"{start / 60:.1f}", "middle"))

    # The last interval is incomplete.
    times = {at: (at + 0.5) * step for at in range(int(seconds / step))}
    parts += panel(0, "transactions a second", [(time, len(latencies[at]) / step) for at, time in times.items()], seconds)
    tails = [(time, p99(latencies[at])) for at, time in times.items() if latencies[at]]
    parts += panel(1, "p99, ms", tails, seconds, logarithmic=True)
    for column, title in enumerate(["memory of the largest node, MB", "disk of all nodes, MB"]):
        peaks = [(time, max(each[column] for each in usage[at]) / 1e6) for at, time in times.items() if usage[at]]
        parts += panel(2 + column, title, peaks, seconds)

    parts.append(text(LEFT + WIDTH, bottom + 18, f"{seconds / 60:.1f} min", "end"))
    frame = f'viewBox="0 0 {LEFT + WIDTH + 20} {bottom + 30}" font-family="sans-serif" font-size="12"'
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" {frame}>', *parts, "</svg>\n"])
