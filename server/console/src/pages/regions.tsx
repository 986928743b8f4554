import type { JSX } from "preact";
import { query } from "../api";
import { count, duration, plural } from "../format";
import { type Live, Loaded, useLive } from "../live";
import { Badge, Card, type Column, NodeName, Table, type Tone, figure } from "../parts";
import { Peers, useOwnView } from "../peers";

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
/** The lists of regions are stored in quotes. */
const option = (name: string): string =>
  `(SELECT btrim(option_value, '''') FROM pg_options_to_table(spcoptions) WHERE option_name = '${name}') AS ${name}`;
/** The ranges without a table, such as those of the catalog, follow the default rule. */
const TABLESPACES = `SELECT spcname AS name, ${option("regions")}, ${option("read_regions")}, survives, ranges
  FROM pg_tablespace LEFT JOIN (
    SELECT tablespace_name, survives, count(*) AS ranges FROM (
      SELECT coalesce(min(tablespace_name), 'pg_default') AS tablespace_name, survives FROM sharddb.ranges GROUP BY range_id, survives
    ) each_range GROUP BY 1, 2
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

function Summary({ nodes, isStale }: { nodes: Node[]; isStale: boolean }): JSX.Element {
  const live = (region: string): Node[] => nodes.filter((node) => node.region === region && node.is_live);
  const sum = (region: string, of: (node: Node) => number): number =>
    live(region).reduce((total, node) => total + of(node), 0);
  const state = (region: string): JSX.Element => {
    if (isStale) return <Badge tone="quiet">not known</Badge>;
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

/** Nothing while all nodes are up. */
function Warning({ nodes, tablespaces }: { nodes: Node[]; tablespaces: Tablespace[] }): JSX.Element | null {
  const regions = [...new Set(nodes.filter((node) => !node.is_live).map((node) => node.region))];
  const lost = regions.filter((region) => !nodes.some((node) => node.region === region && node.is_live));
  const exposed = tablespaces.reduce((sum, own) => sum + (own.survives === "region" ? 0 : (own.ranges ?? 0)), 0);
  if (lost.length === 0 && (regions.length === 0 || exposed === 0)) return null;

  return (
    <p class="health warn" role="status">
      {lost.length > 0 ? `All nodes are down in ${lost.join(", ")}.` : `Nodes are down in ${regions.join(", ")}.`}
      {exposed > 0 && ` No further region can be lost: ${plural(exposed, "range")} could lose the majority.`}
    </p>
  );
}

function Tablespaces({ live }: { live: Live<Tablespace[]> }): JSX.Element {
  return (
    <Loaded live={live}>
      {(all) => {
        const rows = live.isStale ? all.map((own) => ({ ...own, survives: null })) : all;
        return (
          <Table
            columns={TABLESPACE_COLUMNS}
            rows={rows}
            id={(own) => rows.indexOf(own)}
            empty="There is no tablespace."
          />
        );
      }}
    </Loaded>
  );
}

export function Regions(): JSX.Element {
  const live = useLive((signal) => query<Node>(NODES, { signal }), 2000);
  const tablespaces = useLive((signal) => query<Tablespace>(TABLESPACES, { signal }), 2000);

  // A node that is cut off answers no query, but knows within seconds whom it does not reach.
  const view = useOwnView();
  const report = view.error === undefined ? view.data?.report : undefined;
  if (report && !report.reaches_meta) return <Peers report={report} />;

  return (
    <>
      <Loaded live={live}>
        {(nodes) =>
          nodes.some((node) => node.region) ? (
            <>
              {!live.isStale && <Warning nodes={nodes} tablespaces={tablespaces.data ?? []} />}
              <Card>
                <Summary nodes={nodes} isStale={live.isStale} />
              </Card>
              <Card title="Tablespaces">
                <Tablespaces live={tablespaces} />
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
      {report && <Peers report={report} />}
    </>
  );
}
