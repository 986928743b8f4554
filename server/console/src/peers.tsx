// The cluster as the node of this page sees it.

import type { JSX } from "preact";
import { ownView } from "./api";
import { duration } from "./format";
import { type Live, useLive } from "./live";
import { Badge, Card, type Column, NodeName, Table, figure } from "./parts";
import type { JobsReport } from "./role";

interface Peer {
  node: number;
  address: string;
  error: string | null;
  since_s: number;
  round_trip_us: number | null;
}

interface NodeReport {
  node: number;
  not_ready: string | null;
  reaches_meta: boolean;
  meta_voters: number[];
  peers: Peer[];
  jobs: JobsReport | null;
}

export function useOwnView<Sample>(): Live<{ report: NodeReport; samples: Sample[] }> {
  return useLive((signal) => ownView(signal), 2000);
}

const COLUMNS: Column<Peer>[] = [
  { title: "Node", cell: (peer) => <NodeName node={peer.node} /> },
  {
    title: "State",
    cell: (peer) =>
      peer.error === null ? <Badge tone="good">reachable</Badge> : <Badge tone="bad">unreachable</Badge>,
  },
  {
    title: "RPC address",
    wide: true,
    cell: (peer) => <code title={peer.error ?? undefined}>{peer.error ?? peer.address}</code>,
  },
  figure("For", (peer) => peer.since_s * 1000, duration),
  figure("Round trip", (peer) => peer.round_trip_us && peer.round_trip_us / 1000, duration),
];

/** Nothing while all is well. */
export function Peers({ report }: { report: NodeReport }): JSX.Element | null {
  const { node, not_ready, reaches_meta, meta_voters, peers } = report;
  const reached = peers.filter((peer) => peer.error === null).map((peer) => peer.node);
  if (not_ready === null && reached.length === peers.length) return null;

  const voters = meta_voters.filter((voter) => voter === node || reached.includes(voter)).length;
  return (
    <>
      {not_ready !== null && (
        <p class="health bad" role="status">
          Not ready: {not_ready}.
          {!reaches_meta && node !== 0 && ` It reaches ${voters} of the ${meta_voters.length} voters of meta.`}
        </p>
      )}
      <Card title="As this node sees the others">
        <Table columns={COLUMNS} rows={peers} id={(peer) => peer.node} empty="It knows no other node." />
      </Card>
    </>
  );
}
