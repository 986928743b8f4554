import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import { bytes, nodeColor } from "./format";

interface Props {
  title: string;
  headline: string;
  nodes: number[];
  /** Seconds since 1970, then the values of each node. */
  data: uPlot.AlignedData;
  format: (value: number | null) => string;
}

const HEIGHT = 150;

/** Distances of ticks that are round in units of 1,024. */
const BYTE_STEPS = Array.from({ length: 56 }, (_, power) => 2 ** power);

/** The values between two gaps, which no line shows. */
function isolated(plot: uPlot, series: number): number[] {
  const has = (at: number): boolean => typeof plot.data[series]?.[at] === "number";
  return [...plot.data[0].keys()].filter((at) => has(at) && !has(at - 1) && !has(at + 1));
}

/** A line for each node. */
export function Chart({ title, headline, nodes, data, format }: Props): JSX.Element {
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);

  useEffect(() => {
    const element = place.current;
    if (!element) return;
    // These greys suit both themes.
    const axis = {
      stroke: "#7c8799",
      font: "11px system-ui",
      grid: { stroke: "#7c879926", width: 1 },
      ticks: { show: false },
    };
    const clock = (seconds: number, timeStyle: "short" | "medium"): string =>
      new Date(seconds * 1000).toLocaleTimeString("en-GB", { timeStyle });
    const options: uPlot.Options = {
      width: element.clientWidth,
      height: HEIGHT,
      cursor: { y: false, drag: { x: false }, sync: { key: "time" } },
      legend: { show: nodes.length <= 8, markers: { fill: (_, at) => nodeColor(nodes[at - 1] ?? 0), width: 0 } },
      scales: { y: { range: (_, __, max) => [0, max > 0 ? max * 1.1 : 1] } },
      axes: [
        {
          ...axis,
          size: 26,
          space: 80,
          grid: { show: false },
          values: (_, times, __, ___, step) => times.map((time) => clock(time, step < 60 ? "medium" : "short")),
        },
        {
          ...axis,
          size: 62,
          ...(format === bytes && { incrs: BYTE_STEPS }),
          values: (_, values) => values.map(format),
        },
      ],
      series: [
        { label: "time", value: (_, time: number | null) => (time === null ? "" : clock(time, "medium")) },
        ...nodes.map((node) => ({
          label: `node ${node}`,
          stroke: nodeColor(node),
          width: 1.75,
          points: { show: false, filter: isolated, size: 4, fill: nodeColor(node) },
          value: (_: uPlot, value: number | null) => (value === null ? "" : format(value)),
        })),
      ],
    };

    const made = (plot.current = new uPlot(options, data, element));
    const sizes = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: HEIGHT }));
    sizes.observe(element);
    return () => {
      sizes.disconnect();
      made.destroy();
    };
  }, [nodes.join()]);

  useEffect(() => plot.current?.setData(data), [data]);
  return (
    <section class="card chart" aria-label={`${title}: ${headline}`}>
      <header>
        <h2>{title}</h2>
        <strong>{headline}</strong>
      </header>
      <div ref={place} />
    </section>
  );
}
