import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { query } from "../api";
import { duration, moment } from "../format";
import { Loaded, useLive } from "../live";
import { Badge, Card, Choice, type Column, Filter, Table, figure, matches } from "../parts";

interface Event {
  event_id: number;
  time: string;
  kind: string;
  range_id: number | null;
  action: string;
  reason: string;
  error: string | null;
}

const COLUMNS: Column<Event>[] = [
  { title: "Time", cell: (event) => moment(event.time) },
  { title: "Subject", cell: (event) => (event.range_id === 0 ? "meta" : `${event.kind} ${event.range_id ?? ""}`) },
  { title: "Action", cell: (event) => event.action },
  { title: "Reason", wide: true, cell: (event) => <span title={event.reason}>{event.reason}</span> },
];

interface Ddl {
  time: string;
  query: string;
  client: string;
  duration_ms: number;
  sqlstate: string | null;
  in_transaction: boolean;
}

const EVENTS = "SELECT * FROM sharddb.events ORDER BY event_id DESC";
/** Within a millisecond the order is that of the view. */
const DDL = `SELECT l.*, concat(rolname, '@', datname) AS client FROM (SELECT *, row_number() OVER () AS place FROM sharddb.ddl_log) l
  LEFT JOIN pg_roles r ON r.oid = role_id LEFT JOIN pg_database d ON d.oid = database_id ORDER BY time DESC, place`;

function outcome({ sqlstate, in_transaction }: Ddl): JSX.Element {
  if (sqlstate !== null) return <Badge tone="bad">failed: {sqlstate}</Badge>;
  return in_transaction ? <Badge tone="quiet">ran in a transaction</Badge> : <Badge tone="good">committed</Badge>;
}

const DDL_COLUMNS: Column<Ddl>[] = [
  { title: "Time", cell: (own) => moment(own.time) },
  { title: "Statement", wide: true, cell: (own) => <code title={own.query}>{own.query}</code> },
  { title: "Client", cell: (own) => own.client },
  figure("Took", (own) => own.duration_ms, duration),
  { title: "Outcome", cell: outcome },
];

function DdlLog({ filter }: { filter: string }): JSX.Element {
  const live = useLive((signal) => query<Ddl>(DDL, { signal }), 5000);
  return (
    <Card title="The latest DDL statements of the live nodes">
      <Loaded live={live}>
        {(all) => (
          <Table
            columns={DDL_COLUMNS}
            rows={all.filter((own) => matches(`${own.query} ${own.client}`, filter))}
            id={(own) => all.indexOf(own)}
            empty="No such statement that you may see has run."
          />
        )}
      </Loaded>
    </Card>
  );
}

function ClusterEvents({ filter }: { filter: string }): JSX.Element {
  const live = useLive((signal) => query<Event>(EVENTS, { signal }), 2000);
  return (
    <Card title="Changes of ranges, nodes, roles and settings">
      <Loaded live={live}>
        {(all) => (
          <Table
            columns={COLUMNS}
            rows={all.filter((own) => matches([own.kind, own.range_id, own.action, own.reason].join(" "), filter))}
            id={(event) => event.event_id}
            empty="No such event has been recorded."
            below={(event) => event.error && <span class="problem">{event.error}</span>}
          />
        )}
      </Loaded>
    </Card>
  );
}

export function Events(): JSX.Element {
  const [filter, setFilter] = useState("");
  const [kind, setKind] = useState<"Cluster" | "DDL">("Cluster");
  return (
    <>
      <div class="tools">
        <Filter label="Find an event" value={filter} set={setFilter} />
        <Choice label="Events" value={kind} options={["Cluster", "DDL"]} set={setKind} />
      </div>
      {kind === "DDL" ? <DdlLog filter={filter} /> : <ClusterEvents filter={filter} />}
    </>
  );
}
