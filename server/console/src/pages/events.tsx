import type { JSX } from "preact";
import { query } from "../api";
import { moment } from "../format";
import { Loaded, useLive } from "../live";
import { Card, type Column, Table } from "../parts";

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

export function Events(): JSX.Element {
  const live = useLive(
    (signal) => query<Event>("SELECT * FROM sharddb.events ORDER BY event_id DESC", { signal }),
    2000,
  );
  return (
    <Card title="Changes of ranges, nodes, roles and settings">
      <Loaded live={live}>
        {(all) => (
          <Table
            columns={COLUMNS}
            rows={all}
            id={(event) => event.event_id}
            empty="Nothing has been recorded yet."
            below={(event) => event.error && <span class="problem">{event.error}</span>}
          />
        )}
      </Loaded>
    </Card>
  );
}
