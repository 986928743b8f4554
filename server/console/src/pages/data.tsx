import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { query, savedLogin } from "../api";
import { bytes, count } from "../format";
import { Loaded, useLive } from "../live";
import { Badge, Bar, Card, type Column, Filter, Opener, Table, figure, matches } from "../parts";
import { TableDetails } from "../table/details";

interface Database {
  name: string;
  size: number;
  numbackends: number;
  xact_commit: number;
  xact_rollback: number;
  deadlocks: number;
}

interface Relation {
  relid: string;
  name: string;
  size: number;
  estimate: number | null;
  seq_scan: number;
  idx_scan: number | null;
  n_tup_ins: number;
  n_tup_upd: number;
  n_tup_del: number;
  has_invalid_index: boolean;
}

const DATABASES = `SELECT s.datname AS name, pg_database_size(datid) AS size, numbackends, xact_commit, xact_rollback, deadlocks
  FROM pg_stat_database s JOIN pg_database d ON d.oid = datid WHERE NOT datistemplate AND has_database_privilege(datid, 'CONNECT') ORDER BY 2 DESC, 1`;
const TABLES = `SELECT relid::text, schemaname || '.' || relname AS name, pg_total_relation_size(relid) AS size, seq_scan, idx_scan,
    n_live_tup AS estimate, n_tup_ins, n_tup_upd, n_tup_del, relid IN (SELECT indrelid FROM pg_index WHERE NOT indisvalid) AS has_invalid_index
  FROM pg_stat_user_tables ORDER BY 3 DESC, 2`;

interface Member {
  name: string;
  index_name: string | null;
  group_name: string;
  key: string | null;
  reason: string;
}

const COLOCATION = `SELECT schema_name || '.' || table_name AS name, index_name, group_name, key::text, reason
  FROM sharddb.colocation WHERE group_name IS NOT NULL ORDER BY group_name, 1, 2`;

const MEMBER_COLUMNS: Column<Member>[] = [
  { title: "Group", cell: (own) => own.group_name },
  { title: "Table", cell: (own) => own.name },
  { title: "Index", cell: (own) => own.index_name },
  { title: "Key", cell: (own) => own.key },
  { title: "Reason", cell: (own) => own.reason, wide: true },
];

function Colocation({ database }: { database: string }): JSX.Element {
  const live = useLive((signal) => query<Member>(COLOCATION, { database, signal }), 10_000, [database]);
  return (
    <Card title="Colocation groups">
      <Loaded live={live}>
        {(rows) => (
          <Table
            columns={MEMBER_COLUMNS}
            rows={rows}
            id={(own) => `${own.name} ${own.index_name}`}
            empty="No tables share a key."
          />
        )}
      </Loaded>
    </Card>
  );
}

function Tables({ database }: { database: string }): JSX.Element {
  const [filter, setFilter] = useState("");
  const [open, setOpen] = useState<string>();
  const live = useLive((signal) => query<Relation>(TABLES, { database, signal }), 10_000, [database]);

  const columns: Column<Relation>[] = [
    {
      title: "Table",
      wide: true,
      cell: (own) => (
        <>
          <Opener id={own.relid} open={open} set={setOpen}>
            {own.name}
          </Opener>
          {own.has_invalid_index && (
            <>
              {" "}
              <Badge tone="bad">invalid index</Badge>
            </>
          )}
        </>
      ),
    },
    {
      title: "Size",
      number: (own) => own.size,
      cell: (own) => <Bar share={own.size / (live.data?.[0]?.size ?? 1)} label={bytes(own.size)} />,
    },
    figure("Rows, about", (own) => own.estimate, count),
    figure("Full scans", (own) => own.seq_scan, count),
    figure("Index scans", (own) => own.idx_scan, count),
    figure("Inserted", (own) => own.n_tup_ins, count),
    figure("Updated", (own) => own.n_tup_upd, count),
    figure("Deleted", (own) => own.n_tup_del, count),
  ];
  return (
    <Card title={`Tables of ${database}`} tools={<Filter label="Find a table" value={filter} set={setFilter} />}>
      <Loaded live={live}>
        {(all) => (
          <Table
            columns={columns}
            rows={all.filter((own) => matches(own.name, filter))}
            id={(own) => own.relid}
            empty="There is no such table."
            below={(own) => own.relid === open && <TableDetails database={database} table={own.relid} />}
          />
        )}
      </Loaded>
    </Card>
  );
}

export function Data(): JSX.Element {
  const [chosen, choose] = useState<string>();
  const live = useLive((signal) => query<Database>(DATABASES, { signal }), 10_000);
  const database = chosen ?? live.data?.[0]?.name ?? savedLogin()?.database ?? "";

  const columns: Column<Database>[] = [
    {
      title: "Database",
      wide: true,
      cell: ({ name }) => (
        <button class="plain link" aria-pressed={name === database} onClick={() => choose(name)}>
          {name}
        </button>
      ),
    },
    figure("Size", (own) => own.size, bytes),
    figure("Sessions", (own) => own.numbackends, count),
    figure("Commits", (own) => own.xact_commit, count),
    figure("Rollbacks", (own) => own.xact_rollback, count),
    figure("Deadlocks", (own) => own.deadlocks, count),
  ];
  return (
    <Loaded live={live}>
      {(all) => (
        <>
          <Card>
            <Table columns={columns} rows={all} id={(own) => own.name} empty="You may connect to no database." />
          </Card>
          <Tables key={database} database={database} />
          <Colocation database={database} />
        </>
      )}
    </Loaded>
  );
}
