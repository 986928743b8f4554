import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { query } from "../api";
import { duration, plural } from "../format";
import { Failure, Loaded, useLive } from "../live";
import { Badge, Card, Choice, type Column, Filter, NodeName, Table, figure, matches } from "../parts";

interface Session {
  pid: number;
  node_id: number;
  blocked_by: number[];
  usename: string | null;
  datname: string | null;
  application_name: string;
  state: string | null;
  query: string;
  millis: number | null;
  /** How many sessions stand between it and one that waits for none. */
  depth?: number;
}

const SESSIONS = `SELECT pid, node_id, blocked_by, usename, datname, application_name, state, query,
    1000 * extract(epoch FROM clock_timestamp() - state_change) AS millis
  FROM pg_stat_activity JOIN sharddb.waits USING (pid)
  WHERE NOT (application_name = 'sharddb console' AND (query = '' OR starts_with(query, 'SELECT row_to_json(r) FROM ('))) ORDER BY pid`;

/** Those that wait, each below one that it waits for. */
function chains(all: Session[]): Session[] {
  const waiting = all.filter((own) => own.blocked_by.length > 0);
  const listed = new Map<number, Session>();
  const add = (session: Session, depth: number): void => {
    if (listed.has(session.pid)) return;
    listed.set(session.pid, { ...session, depth });
    waiting.filter((own) => own.blocked_by.includes(session.pid)).forEach((own) => add(own, depth + 1));
  };

  const holders = new Set(waiting.flatMap((own) => own.blocked_by));
  // A deadlock has no first session.
  [...all.filter((own) => holders.has(own.pid) && own.blocked_by.length === 0), ...waiting].forEach((own) =>
    add(own, 0),
  );
  return [...listed.values()];
}

function state({ state, blocked_by }: Session): JSX.Element {
  if (blocked_by.length > 0) return <Badge tone="bad">waits for {blocked_by.join(", ")}</Badge>;
  return (
    <Badge tone={state === "active" ? "good" : state?.includes("transaction") ? "warn" : "quiet"}>
      {state ?? "hidden"}
    </Badge>
  );
}

function words(own: Session): string {
  return `${own.pid} node ${own.node_id} ${own.usename}@${own.datname} ${own.application_name} ${own.state} ${own.query}`;
}

export function Sessions(): JSX.Element {
  const [shown, setShown] = useState<"Busy" | "All">("All");
  const [filter, setFilter] = useState("");
  const [error, setError] = useState<string>();
  const live = useLive((signal) => query<Session>(SESSIONS, { signal }), 1500);

  const signal = (name: "pg_cancel_backend" | "pg_terminate_backend", pid: number): void => {
    if (name === "pg_terminate_backend" && !confirm(`End session ${pid}? Its transaction is rolled back.`)) return;
    setError(undefined);
    query(`SELECT ${name}($1)`, { params: [String(pid)] }).then(live.refresh, (error: Error) =>
      setError(error.message),
    );
  };
  const columns: Column<Session>[] = [
    {
      title: "Process",
      cell: ({ pid, depth }) => (
        <span style={{ paddingLeft: 14 * Math.min(Math.max((depth ?? 0) - 1, 0), 6) }}>
          {depth ? "↳ " : ""}
          {pid}
        </span>
      ),
    },
    { title: "Node", cell: (own) => <NodeName node={own.node_id} /> },
    {
      title: "Client",
      cell: (own) => (
        <span title={own.application_name}>
          {own.usename}@{own.datname}
        </span>
      ),
    },
    { title: "State", cell: state },
    figure("For", (own) => own.millis, duration),
    { title: "Statement", wide: true, cell: (own) => <code title={own.query}>{own.query}</code> },
    {
      title: "Interrupt",
      cell: ({ pid, state }) => (
        <span class="actions">
          <button
            disabled={state !== "active"}
            aria-label={`Cancel ${pid}`}
            onClick={() => signal("pg_cancel_backend", pid)}
          >
            Cancel
          </button>
          <button aria-label={`End ${pid}`} onClick={() => signal("pg_terminate_backend", pid)}>
            End
          </button>
        </span>
      ),
    },
  ];

  return (
    <Loaded live={live}>
      {(all) => (
        <>
          {error !== undefined && <Failure>{error}</Failure>}
          <Card title="Who waits for whom">
            <Table columns={columns} rows={chains(all)} id={(own) => own.pid} empty="No session waits for a lock." />
          </Card>
          <Card
            title={plural(all.length, "session")}
            tools={
              <div class="tools">
                <Filter label="Find a session" value={filter} set={setFilter} />
                <Choice label="Sessions" value={shown} options={["All", "Busy"]} set={setShown} />
              </div>
            }
          >
            <Table
              columns={columns}
              rows={all.filter((own) => (shown === "All" || own.state !== "idle") && matches(words(own), filter))}
              id={(own) => own.pid}
              empty="There is no such session."
            />
          </Card>
        </>
      )}
    </Loaded>
  );
}
