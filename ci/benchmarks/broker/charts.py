"""Draws the main figures as SVG bar charts: one chart for latency and one for CPU."""
import html
import pathlib
import statistics

from benchmarks.broker.report import BASELINE, BROKERS, CLUSTER, FLOOR, HIGHWATER, KAFKA, Results, spread

WIDTH, BAR_START, BAR_WIDTH, LINE = 680, 210, 330, 19
# Each broker's label and colour. The defaults are darker.
STYLES = {
    HIGHWATER: ("Highwater, fsync (default)", "#1565c0"),
    KAFKA: ("Kafka, no fsync (default)", "#e06c00"),
    "highwater/os": ("Highwater, no fsync", "#9cc3ee"),
    BASELINE: ("Earlier Highwater, fsync", "#7e8fa3"),
    "kafka/sync": ("Kafka, fsync", "#f5c08e"),
    HIGHWATER + CLUSTER: ("Highwater, fsync, 3 nodes", "#1565c0"),
    "highwater/os" + CLUSTER: ("Highwater, no fsync, 3 nodes", "#9cc3ee"),
    "floor": ("Floor, fsync", "#9e9e9e"),
}
PANELS = {
    "latency p50 ms": "256 partitions, 5,000 records/s for 6 s: p50 ms",
    "sustained p99 ms": "256 partitions, 5,000 records/s for 90 s: p99 ms",
    "mixed p99 ms": "the 90 s beside 50 MB/s of large batches: p99 ms",
    "replicated p50 ms": "48 partitions, 5,000 records/s: p50 ms",
    "request CPU us": "one request at a time: CPU us",
    "sustained CPU %": "256 partitions, 5,000 records/s for 90 s: CPU %",
    "spread CPU s/GiB": "256 partitions, flat out: CPU s/GiB",
    "lz4 CPU s/GiB": "lz4 JSON, validated: CPU s/GiB",
    "zstd CPU s/GiB": "zstd JSON, validated: CPU s/GiB",
    "batches CPU s/GiB": "large batches: CPU s/GiB",
    "fetch CPU s/GiB": "consume: CPU s/GiB",
}
CHARTS = {"latency.svg": ("Time to the acknowledgement", " ms"), "cpu.svg": ("Broker CPU time", " CPU ")}


def text(x: float, y: float, words: str, attributes: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" {attributes}>{html.escape(words)}</text>'


def panel(results: Results, figure: str, top: int) -> tuple[list[str], int]:
    """Returns the SVG elements for one figure, and the y coordinate below them."""
    row = results.figures[figure] | ({"floor": results.figures[FLOOR]["sync"]} if figure.startswith("batches") else {})
    medians = {name: statistics.median(row[name]) for name in STYLES if name in row}
    # A Kafka that fsyncs can be so slow that the other bars would vanish, so its bar may be cut off.
    others = [median for name, median in medians.items() if name != BROKERS[-1]] or list(medians.values())
    axis = min(max(medians.values()), 2.5 * max(others)) or 1
    elements, y = [text(12, top, PANELS[figure], 'font-weight="bold"')], top
    for name, median in medians.items():
        y += LINE
        label, colour = STYLES[name]
        end = BAR_START + BAR_WIDTH * min(1, median / axis)
        elements += [text(BAR_START - 8, y, label, 'text-anchor="end"'), text(end + 6, y, spread(row[name])),
                     f'<rect x="{BAR_START}" y="{y - 11}" width="{end - BAR_START:.1f}" height="14" fill="{colour}"/>']
        if median > axis:
            elements.append(f'<path d="M{end - 24:.0f} {y + 4} l6 -16 h5 l-6 16 z" fill="white"/>')
    return elements, y + 2 * LINE - 6


def draw(results: Results, directory: pathlib.Path) -> list[pathlib.Path]:
    """Writes the charts for which the run has figures, and returns their paths."""
    directory.mkdir(parents=True, exist_ok=True)
    written = []
    for file, (title, unit) in CHARTS.items():
        figures = [figure for figure in PANELS if unit in figure and figure in results.figures]
        if not figures:
            continue
        elements, y = [text(12, 24, f"{title} (lower is better)", 'font-size="15" font-weight="bold"')], 52
        for figure in figures:
            drawn, y = panel(results, figure, y)
            elements += drawn
        notes = [f"Median (min-max) of {results.setup['rounds']} rounds. Kafka {results.setup['kafka']}. acks=all.",
                 results.machine().partition(" (")[0]]
        elements += [text(12, y + 15 * line, note, 'font-size="11" fill="#555"') for line, note in enumerate(notes)]
        size = f'width="{WIDTH}" height="{y + 27}"'
        # The background keeps the text readable on a dark page.
        (directory / file).write_text("\n".join([
            f'<svg xmlns="http://www.w3.org/2000/svg" {size} viewBox="0 0 {WIDTH} {y + 27}" font-family="sans-serif" font-size="12">',
            f"<title>{title}</title>", f'<rect {size} fill="white"/>', *elements, "</svg>\n"]))
        written.append(directory / file)
    return written
