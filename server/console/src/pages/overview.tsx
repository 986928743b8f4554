import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { query } from "../api";
import { Chart } from "../chart";
import { bytes, count, duration } from "../format";
import { type Node, type Placement, health } from "../health";
import { Loaded, useLive } from "../live";
import { Badge, Card, Choice, type Column, NodeName, Table, figure } from "../parts";
import { Peers, useOwnView } from "../peers";

interface Sample {
  node: number;
  time: number;
  statements: number;
  p99: number | null;
  cores: number;
  memory: number;
  disk: number;
  connections: number;
}

type Measure = Exclude<keyof Sample, "node" | "time">;

const CHARTS: [Measure, string, (value: number | null) => string][] = [
  ["statements", "Statements a second", count],
  ["p99", "Latency, 99th percentile", duration],
  ["connections", "Connections", count],
  ["cores", "Processor cores in use", count],
  ["memory", "Memory", bytes],
  ["disk", "Disk", bytes],
];

/** Which samples each span shows. */
const SPANS = {
  "15 min": "seconds < 60",
  "1 h": "seconds >= 60 AND time > now() - interval '1 hour'",
  "6 h": "seconds >= 60",
};

function state(node: Node): JSX.Element {
  if (!node.is_live) return <Badge tone="bad">down</Badge>;
  if (node.is_damaged) return <Badge tone="bad">damaged</Badge>;
  if (node.disk_state !== "healthy")
    return <Badge tone={node.disk_state === "low" ? "warn" : "bad"}>disk {node.disk_state}</Badge>;
  return node.is_draining ? <Badge tone="warn">draining</Badge> : <Badge tone="good">up</Badge>;
}

const COLUMNS: Column<Node>[] = [
  { title: "Node", cell: (node) => <NodeName node={node.node_id} /> },
  { title: "State", cell: state },
  { title: "Address", cell: (node) => <code>{node.sql_address || node.rpc_address}</code> },
  { title: "Roles", cell: (node) => node.roles.replaceAll(",", ", ") + (node.leads_meta ? " · leads meta" : "") },
  { title: "Zone", cell: (node) => node.zone || "–" },
  figure("Replicas", (node) => (node.is_live ? node.replicas : null), count),
  figure("Leaders", (node) => (node.is_live ? node.leaders : null), count),
  figure("Disk", (node) => (node.is_live ? node.bytes : null), bytes),
];

function Charts({ samples }: { samples: Sample[] }): JSX.Element {
  const distinct = (values: number[]): number[] => [...new Set(values)].sort((a, b) => a - b);
  const [times, nodes] = [distinct(samples.map((own) => own.time)), distinct(samples.map((own) => own.node))];
  if (times.length < 2)
    return (
      <Card>
        <p class="empty">The nodes have not run long enough for these charts.</p>
      </Card>
    );
  const known = new Map(samples.map((own) => [`${own.node} ${own.time}`, own]));

  const chart = ([measure, title, format]: (typeof CHARTS)[number]): JSX.Element => {
    const series = nodes.map((node) => times.map((time) => known.get(`${node} ${time}`)?.[measure] ?? null));
    // A node may be a moment late with its newest sample.
    const last = series.map((values) => values.at(-1) ?? values.at(-2) ?? 0);
    const headline = measure === "p99" ? Math.max(...last) : last.reduce((sum, value) => sum + value, 0);
    return <Chart title={title} headline={format(headline)} nodes={nodes} data={[times, ...series]} format={format} />;
  };
  return <div class="charts">{CHARTS.map(chart)}</div>;
}

export function Overview(): JSX.Element {
  const [span, setSpan] = useState<keyof typeof SPANS>("15 min");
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
    processor_seconds / seconds AS cores, memory_bytes AS memory, disk_bytes AS disk FROM sharddb.samples WHERE ${SPANS[span]}`;
  const samples = useLive((signal) => query<Sample>(load, { signal }), 5000, [span]);

  // Without meta no query is answered, so only this node's own view and load can be shown.
  const view = useOwnView<Omit<Sample, "node"> & { seconds: number }>();
  const own = view.error === undefined ? view.data : undefined;
  if (own && !own.report.reaches_meta) {
    const recent = own.samples.filter((sample) => sample.seconds < 60);
    return (
      <>
        <Peers report={own.report} />
        <h2>Load of this node</h2>
        <Charts samples={recent.map((sample) => ({ ...sample, node: own.report.node }))} />
      </>
    );
  }

  return (
    <>
      <Loaded live={cluster}>
        {([nodes, placements]) => {
          const { tone, text } =
            cluster.error === undefined
              ? health(nodes, placements)
              : { tone: "bad", text: "The health of the cluster is not known." };
          return (
            <>
              <p class={`health ${tone}`} role="status">
                {text}
              </p>
              <Card>
                <Table columns={COLUMNS} rows={nodes} id={(node) => node.node_id} empty="No node has joined." />
              </Card>
            </>
          );
        }}
      </Loaded>
      {own && <Peers report={own.report} />}
      <div class="tools">
        <h2>Load</h2>
        <Choice label="Time" value={span} options={["15 min", "1 h", "6 h"]} set={setSpan} />
      </div>
      <Loaded live={samples}>{(samples) => <Charts samples={samples} />}</Loaded>
    </>
  );
}
