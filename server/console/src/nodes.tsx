// The table of nodes, and what opens below one of them.

import type { JSX } from "preact";
import { query } from "./api";
import { bytes, count, duration, moment } from "./format";
import type { Node } from "./health";
import { Loaded, useLive } from "./live";
import { Badge, Card, type Column, Facts, NodeName, Opener, Table, figure } from "./parts";

interface Process {
  node_id: number;
  version: string;
  uptime: number;
  free_bytes: number;
}

interface Loop {
  name: string;
  last_success: string | null;
  last_error_time: string;
  last_error: string | null;
  panics: number;
}

const PROCESSES =
  "SELECT node_id, version, 1000 * extract(epoch FROM now() - started) AS uptime, free_bytes FROM sharddb.processes";
const LOOPS =
  "SELECT * FROM sharddb.background_loops WHERE node_id = $1 AND last_error_time IS NOT NULL ORDER BY last_error_time DESC";

const LOOP_COLUMNS: Column<Loop>[] = [
  { title: "Background loop", cell: (loop) => loop.name },
  { title: "Last error", wide: true, cell: ({ last_error }) => <span title={last_error ?? ""}>{last_error}</span> },
  { title: "At", cell: (loop) => moment(loop.last_error_time) },
  { title: "Last success", cell: (loop) => moment(loop.last_success) },
  figure("Panics", (loop) => loop.panics, count),
];

function state(node: Node): JSX.Element {
  if (!node.is_live) return <Badge tone="bad">down</Badge>;
  if (node.is_damaged) return <Badge tone="bad">damaged</Badge>;
  if (node.disk_state !== "healthy")
    return <Badge tone={node.disk_state === "low" ? "warn" : "bad"}>disk {node.disk_state}</Badge>;
  if (node.lagging_replicas) return <Badge tone="warn">catching up</Badge>;
  return node.is_draining ? <Badge tone="warn">draining</Badge> : <Badge tone="good">up</Badge>;
}

function Details({ node, process }: { node: Node; process?: Process }): JSX.Element {
  const loops = useLive((signal) => query<Loop>(LOOPS, { params: [String(node.node_id)], signal }), 5000);
  const facts = {
    Version: process?.version,
    Roles: node.roles.replaceAll(",", ", "),
    SQL: node.sql_address,
    RPC: node.rpc_address,
    HTTP: node.http_address,
  };
  return (
    <div class="stack">
      <Facts facts={facts} />
      {process && (
        <Loaded live={loops}>
          {(all) => (
            <Table
              columns={LOOP_COLUMNS}
              rows={all}
              id={(loop) => loop.name}
              empty="No background loop has had an error."
            />
          )}
        </Loaded>
      )}
    </div>
  );
}

export function Nodes({
  nodes,
  isStale,
  open,
  setOpen,
}: {
  nodes: Node[];
  isStale: boolean;
  open?: number;
  setOpen: (node?: number) => void;
}): JSX.Element {
  // Apart from meta's list, which must not wait for a node that hangs.
  const processes = useLive((signal) => query<Process>(PROCESSES, { signal }), 5000).data;
  const process = (node: Node): Process | undefined =>
    processes?.find((own) => node.is_live && own.node_id === node.node_id);

  const zone: Column<Node> = { title: "Zone", cell: (node) => node.zone || "–" };
  const columns: Column<Node>[] = [
    {
      title: "Node",
      cell: ({ node_id }) => (
        <Opener id={node_id} open={open} set={setOpen}>
          <NodeName node={node_id} />
        </Opener>
      ),
    },
    {
      title: "State",
      cell: (node) =>
        isStale ? (
          <Badge tone="quiet">not known</Badge>
        ) : (
          <>
            {state(node)} {node.leads_meta && <Badge tone="quiet">leads meta</Badge>}
          </>
        ),
    },
    { title: "May stop", cell: ({ may_stop }) => (may_stop === null || isStale ? "–" : may_stop ? "yes" : "no") },
    { title: "Address", wide: true, cell: (node) => <code>{node.sql_address || node.rpc_address}</code> },
    ...(nodes.some((node) => node.zone) ? [zone] : []),
    { title: "Version", cell: (node) => process(node)?.version.split(" ")[0] ?? "–" },
    figure("Uptime", (node) => process(node)?.uptime ?? null, duration),
    figure("Replicas", (node) => (node.is_live ? node.replicas : null), count),
    figure("Leaders", (node) => (node.is_live ? node.leaders : null), count),
    figure("Disk", (node) => (node.is_live ? node.bytes : null), bytes),
    figure("Free", (node) => process(node)?.free_bytes ?? null, bytes),
  ];
  return (
    <Card>
      <Table
        columns={columns}
        rows={nodes}
        id={(node) => node.node_id}
        empty="No node has joined."
        below={(node) => node.node_id === open && <Details node={node} process={process(node)} />}
      />
    </Card>
  );
}
