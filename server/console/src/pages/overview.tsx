import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { query } from "../api";
import { Bottleneck } from "../bottleneck";
import { Chart } from "../chart";
import { bytes, count, duration, percent } from "../format";
import { type Node, type Placement, health } from "../health";
import { Loaded, useLive } from "../live";
import { Nodes } from "../nodes";
import { Card, Choice } from "../parts";
import { Peers, useOwnView } from "../peers";
import { Role } from "../role";

interface Sample {
  node: number;
  time: number;
  statements: number;
  p99: number | null;
  local: number | null;
  cores: number;
  memory: number;
  disk: number;
  free: number;
  errors: number;
  connections: number;
}

type Measure = Exclude<keyof Sample, "node" | "time">;

const sum = (...values: number[]): number => values.reduce((sum, value) => sum + value, 0);

/** Each with the way in which its headline combines the nodes. */
const CHARTS: [Measure, string, (value: number | null) => string, typeof sum][] = [
  ["statements", "Statements a second", count, sum],
  ["p99", "Latency, 99th percentile", duration, Math.max],
  ["local", "Local reads, lowest share", percent, Math.min],
  ["errors", "Errors a second", count, sum],
  ["connections", "Connections", count, sum],
  ["cores", "Processor cores in use", count, sum],
  ["memory", "Memory", bytes, sum],
  ["disk", "Disk", bytes, sum],
  ["free", "Least free space", bytes, Math.min],
];

/** Which samples each span shows. */
const SPANS = {
  "15 min": "seconds < 60",
  "1 h": "seconds >= 60 AND time > now() - interval '1 hour'",
  "6 h": "seconds >= 60",
};

function Charts({ samples, only }: { samples: Sample[]; only?: number }): JSX.Element {
  const distinct = (values: number[]): number[] => [...new Set(values)].sort((a, b) => a - b);
  const times = distinct(samples.map((own) => own.time));
  const nodes = only === undefined ? distinct(samples.map((own) => own.node)) : [only];
  if (times.length < 2)
    return (
      <Card>
        <p class="empty">The nodes have not run long enough for these charts.</p>
      </Card>
    );
  const known = new Map(samples.map((own) => [`${own.node} ${own.time}`, own]));

  const chart = ([measure, title, format, combine]: (typeof CHARTS)[number]): JSX.Element => {
    const series = nodes.map((node) => times.map((time) => known.get(`${node} ${time}`)?.[measure] ?? null));
    // A node may be a moment late with its newest sample.
    const last = series.flatMap((values) => values.at(-1) ?? values.at(-2) ?? []);
    const headline = last.length > 0 ? combine(...last) : null;
    return <Chart title={title} headline={format(headline)} nodes={nodes} data={[times, ...series]} format={format} />;
  };
  return <div class="charts">{CHARTS.map(chart)}</div>;
}

export function Overview(): JSX.Element {
  const [span, setSpan] = useState<keyof typeof SPANS>("15 min");
  const [open, setOpen] = useState<number>();
  const cluster = useLive(
    (signal) =>
      Promise.all([
        query<Node>("SELECT * FROM sharddb.nodes ORDER BY node_id", { signal }),
        query<Placement>("SELECT replicas, count(DISTINCT range_id) AS ranges FROM sharddb.ranges GROUP BY 1", {
          signal,
        }),
      ]),
    2000,
  );
  const load = `SELECT node_id AS node, extract(epoch FROM time) AS time, statements / seconds AS statements, p99_ms AS p99, connections,
    processor_seconds / seconds AS cores, memory_bytes AS memory, disk_bytes AS disk, free_bytes AS free, errors / seconds AS errors,
    local_read_share AS local
    FROM sharddb.samples WHERE ${SPANS[span]}`;
  const samples = useLive((signal) => query<Sample>(load, { signal }), 5000, [span]);

  // Without meta no query is answered, so only this node's own view and its copies of the samples can be shown.
  const view = useOwnView<Sample & { seconds: number }>();
  const own = view.error === undefined ? view.data : undefined;
  if (own && !own.report.reaches_meta) {
    const recent = own.samples.filter((sample) => sample.seconds < 60);
    return (
      <>
        <Peers report={own.report} />
        <h2>Load, as far as this node knows it</h2>
        <Charts samples={recent} />
      </>
    );
  }

  return (
    <>
      {own?.report.jobs && <Role jobs={own.report.jobs} />}
      <Loaded live={cluster}>
        {([nodes, placements]) => {
          const { tone, text } = cluster.isStale
            ? { tone: "bad", text: "The health of the cluster is not known." }
            : health(nodes, placements);
          return (
            <>
              <p class={`health ${tone}`} role="status">
                {text}
              </p>
              <Bottleneck />
              <Nodes nodes={nodes} isStale={cluster.isStale} open={open} setOpen={setOpen} />
            </>
          );
        }}
      </Loaded>
      {own && <Peers report={own.report} />}
      <div class="tools">
        <h2>{open === undefined ? "Load" : `Load of node ${open}`}</h2>
        <Choice label="Time" value={span} options={["15 min", "1 h", "6 h"]} set={setSpan} />
      </div>
      <Loaded live={samples}>{(samples) => <Charts samples={samples} only={open} />}</Loaded>
    </>
  );
}
