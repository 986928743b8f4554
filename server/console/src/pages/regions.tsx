import type { JSX } from "preact";
import { query } from "../api";
import { count, duration } from "../format";
import { Loaded, useLive } from "../live";
import { Badge, Card, type Column, NodeName, Table, type Tone, figure } from "../parts";

interface Node {
  node_id: number;
  region: string;
  zone: string;
  is_live: boolean;
  leads_meta: boolean;
  replicas: number;
  leaders: number;
}

interface RoundTrip {
  node_id: number;
  other_node_id: number;
  ms: number;
}

interface Tablespace {
  name: string;
  regions: string | null;
  read_regions: string | null;
  survives: string | null;
  ranges: number;
}

const NODES = "SELECT * FROM sharddb.nodes ORDER BY region, node_id";
const ROUND_TRIPS = "SELECT * FROM sharddb.round_trips";
const option = (name: string): string =>
  `(SELECT option_value FROM pg_options_to_table(spcoptions) WHERE option_name = '${name}') AS ${name}`;
const TABLESPACES = `SELECT spcname AS name, ${option("regions")}, ${option("read_regions")}, survives, ranges
  FROM pg_tablespace LEFT JOIN (
    SELECT tablespace_name, survives, count(DISTINCT range_id) AS ranges FROM sharddb.ranges GROUP BY 1, 2
  ) r ON tablespace_name = spcname WHERE spcname <> 'pg_global' ORDER BY 1, survives`;

const SURVIVAL: Record<string, [Tone, string]> = {
  region: ["good", "a region"],
  zone: ["quiet", "a zone"],
  node: ["quiet", "a node"],
  nothing: ["warn", "nothing"],
};

function survival({ survives }: Tablespace): JSX.Element | string {
  const known = SURVIVAL[survives ?? ""];
  return known ? <Badge tone={known[0]}>{known[1]}</Badge> : "–";
}

const list = (names: string | null, usual: string): string => names?.replaceAll(",", ", ") || usual;

const TABLESPACE_COLUMNS: Column<Tablespace>[] = [
  { title: "Tablespace", cell: (own) => own.name },
  { title: "Voters in", cell: (own) => list(own.regions, "any region") },
  { title: "Also read in", cell: (own) => list(own.read_regions, own.regions ? "–" : "any region") },
  { title: "Survives the loss of", cell: survival },
  figure("Ranges", (own) => own.ranges ?? 0, count),
];

function Summary({ nodes }: { nodes: Node[] }): JSX.Element {
  const live = (region: string): Node[] => nodes.filter((node) => node.region === region && node.is_live);
  const sum = (region: string, of: (node: Node) => number): number =>
    live(region).reduce((total, node) => total + of(node), 0);
  const state = (region: string): JSX.Element => {
    const [up, all] = [live(region).length, nodes.filter((node) => node.region === region).length];
    return (
      <>
        <Badge tone={up === all ? "good" : up ? "warn" : "bad"}>
          {up} of {all} up
        </Badge>{" "}
        {live(region).some((node) => node.leads_meta) && <Badge tone="quiet">leads meta</Badge>}
      </>
    );
  };
  const columns: Column<string>[] = [
    { title: "Region", cell: (region) => region || "none" },
    { title: "Nodes", wide: true, cell: state },
    figure("Replicas", (region) => sum(region, (node) => node.replicas), count),
    figure("Leaders", (region) => sum(region, (node) => node.leaders), count),
  ];
  const regions = [...new Set(nodes.map((node) => node.region))];
  return <Table columns={columns} rows={regions} id={(region) => region} empty="No node has joined." />;
}

function RoundTrips({ nodes }: { nodes: Node[] }): JSX.Element {
  // Apart from meta's list, which must not wait for a region that is cut off.
  const live = useLive((signal) => query<RoundTrip>(ROUND_TRIPS, { signal }), 5000);
  const times = new Map(live.data?.map((own) => [`${own.node_id} ${own.other_node_id}`, own.ms]));
  const columns: Column<Node>[] = [
    { title: "From", cell: (node) => <NodeName node={node.node_id} /> },
    { title: "Region", cell: (node) => [node.region, node.zone].filter(Boolean).join(" / ") || "–" },
    ...nodes.map(({ node_id }) =>
      figure<Node>(`To node ${node_id}`, (from) => times.get(`${from.node_id} ${node_id}`) ?? null, duration),
    ),
  ];
  return (
    <Loaded live={live}>
      {() => <Table columns={columns} rows={nodes} id={(node) => node.node_id} empty="No node has joined." />}
    </Loaded>
  );
}

function Tablespaces(): JSX.Element {
  const live = useLive((signal) => query<Tablespace>(TABLESPACES, { signal }), 5000);
  return (
    <Loaded live={live}>
      {(all) => (
        <Table columns={TABLESPACE_COLUMNS} rows={all} id={(own) => all.indexOf(own)} empty="There is no tablespace." />
      )}
    </Loaded>
  );
}

export function Regions(): JSX.Element {
  const live = useLive((signal) => query<Node>(NODES, { signal }), 2000);
  return (
    <Loaded live={live}>
      {(nodes) =>
        nodes.some((node) => node.region) ? (
          <>
            <Card>
              <Summary nodes={nodes} />
            </Card>
            <Card title="Tablespaces">
              <Tablespaces />
            </Card>
            <Card title="Round trips">
              <RoundTrips nodes={nodes} />
            </Card>
          </>
        ) : (
          <p class="empty">
            No node was started with <code>--region</code>.
          </p>
        )
      }
    </Loaded>
  );
}
