// The recent commits that have changed many rows of a table, and how to take one back.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { query } from "../api";
import { count, moment } from "../format";
import { Loaded, useLive } from "../live";
import { Badge, Card, Choice, type Column, Opener, Table, figure } from "../parts";

const SHOWN_ROWS = 20;

/** The fewest rows of a commit that is listed. */
const SIZES = { "100 rows and more": 100, "10 rows and more": 10, "Any size": 1 };

interface Place {
  database: string;
  /** Its OID. */
  table: string;
}

interface Commit {
  /** It has more digits than a number can keep. */
  id: string;
  committed_at: string;
  inserted: number;
  updated: number;
  deleted: number;
  ddl: string | null;
}

/** A partitioned table has a row for each partition. */
const COMMITS = `SELECT commit_id::text AS id, committed_at, sum(inserted) AS inserted, sum(updated) AS updated, sum(deleted) AS deleted,
    split_part(min(ddl), ' ', 1) AS ddl
  FROM sharddb.commits(of_table => $1::oid::regclass) GROUP BY commit_id, committed_at
  HAVING sum(inserted + updated + deleted) >= $2::bigint ORDER BY commit_id DESC LIMIT 100`;

interface Change {
  operation: string;
  before: string | null;
  after: string | null;
}

const CHANGE_COLUMNS: Column<Change>[] = [
  { title: "Operation", cell: (own) => own.operation },
  {
    title: "Before, and below it after",
    wide: true,
    cell: (own) =>
      [own.before, own.after].map((row, at) => (
        <div key={at}>
          <code title={row ?? ""}>{row ?? "–"}</code>
        </div>
      )),
  },
];

/** The server quotes the name of the row type. */
const SHAPE = `SELECT format_type(reltype, NULL) AS type, (SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum)
    FROM pg_attribute WHERE attrelid = $1::oid AND attnum > 0 AND NOT attisdropped) AS columns FROM pg_class WHERE oid = $1::oid`;

async function sample(
  { database, table }: Place,
  commit: string,
  signal: AbortSignal,
): Promise<{ columns: string; changes: Change[] }> {
  const [shape] = await query<{ type: string; columns: string }>(SHAPE, { database, params: [table], signal });
  if (!shape) throw new Error("The table has been dropped.");

  // A cast to text may be a function of the table's owner. format() calls none.
  const sql = `SELECT operation, nullif(left(format('%s', old_row), 1000), '') AS before, nullif(left(format('%s', new_row), 1000), '') AS after
    FROM sharddb.changes(NULL::${shape.type}, of_commit => $1::bigint, max_rows => ${SHOWN_ROWS})`;
  return { columns: shape.columns, changes: await query<Change>(sql, { database, params: [commit], signal }) };
}

function Details({ place, commit }: { place: Place; commit: Commit }): JSX.Element {
  const live = useLive((signal) => sample(place, commit.id, signal), 0, [commit.id]);
  const total = commit.inserted + commit.updated + commit.deleted;
  return (
    <div class="stack">
      <Card title={`To undo it in all tables of ${place.database}`}>
        <pre>
          {commit.ddl === null || commit.ddl === "TRUNCATE"
            ? `SELECT * FROM sharddb.undo(${commit.id}, dry_run => true);\nSELECT * FROM sharddb.undo(${commit.id});`
            : `-- A commit with ${commit.ddl} cannot be undone.`}
        </pre>
      </Card>
      <Loaded live={live}>
        {({ columns, changes }) => (
          <Card title={`${changes.length} of ${total.toLocaleString("en")} rows (${columns})`}>
            <Table columns={CHANGE_COLUMNS} rows={changes} id={(own) => changes.indexOf(own)} empty="No rows." />
          </Card>
        )}
      </Loaded>
    </div>
  );
}

export function Changes(place: Place): JSX.Element {
  const [size, setSize] = useState<keyof typeof SIZES>("100 rows and more");
  const [open, setOpen] = useState<string>();

  // It reads all of the table's history, so only on request.
  const options = { database: place.database, params: [place.table, String(SIZES[size])] };
  const live = useLive((signal) => query<Commit>(COMMITS, { ...options, signal }), 0, [size]);

  const columns: Column<Commit>[] = [
    {
      title: "Commit",
      wide: true,
      cell: (own) => (
        <>
          <Opener id={own.id} open={open} set={setOpen}>
            {own.id}
          </Opener>{" "}
          {own.ddl !== null && <Badge tone="quiet">{own.ddl}</Badge>}
        </>
      ),
    },
    { title: "Time", cell: (own) => moment(own.committed_at, { isExact: true }) },
    figure("Inserted", (own) => own.inserted, count),
    figure("Updated", (own) => own.updated, count),
    figure("Deleted", (own) => own.deleted, count),
  ];
  const tools = (
    <>
      <Choice label="Size" value={size} options={Object.keys(SIZES) as (typeof size)[]} set={setSize} />
      <button onClick={live.refresh}>Refresh</button>
    </>
  );
  return (
    <Card title="Recent commits" tools={tools}>
      <Loaded live={live}>
        {(commits) => (
          <Table
            columns={columns}
            rows={commits}
            id={(own) => own.id}
            empty="The history that is kept has no such commit."
            below={(own) => own.id === open && <Details place={place} commit={own} />}
          />
        )}
      </Loaded>
    </Card>
  );
}
