// The rows of a table, page by page.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { type Outcome, query, run } from "../api";
import { Grid } from "../grid";
import { Loaded, useLive } from "../live";

const PAGE_ROWS = 100;

/** A query of the columns that the role may read, in the order of the primary key. The server quotes the names. */
const SELECT = `WITH readable AS (
    SELECT attnum, quote_ident(attname) AS name FROM pg_attribute
    WHERE attrelid = $1::oid AND attnum > 0 AND NOT attisdropped AND has_column_privilege(attrelid, attnum, 'SELECT'))
  SELECT format('SELECT %s FROM %s%s', (SELECT string_agg(name, ', ' ORDER BY attnum) FROM readable), oid::regclass,
    (SELECT ' ORDER BY ' || string_agg(name, ', ' ORDER BY array_position(conkey, attnum))
      FROM pg_constraint JOIN readable ON attnum = ANY (conkey) WHERE conrelid = $1::oid AND contype = 'p')) AS text
  FROM pg_class WHERE oid = $1::oid AND relkind IN ('r', 'p', 'm')`;

/** One row more than a page, if there is one. */
async function load(database: string, table: string, offset: number, signal: AbortSignal): Promise<Outcome> {
  const [select] = await query<{ text: string }>(SELECT, { database, params: [table], signal });
  if (!select) throw new Error("The table has been dropped.");

  // Policies may call functions: those get the role's own settings, and cannot write.
  const text = `BEGIN READ ONLY; ${select.text} LIMIT ${PAGE_ROWS + 1} OFFSET ${offset}; ROLLBACK`;
  const { results, error } = await run(text, { database, typed: true, signal });
  if (error || !results[1]) throw new Error(error?.message);
  return results[1];
}

export function Rows({ database, table }: { database: string; table: string }): JSX.Element {
  const [offset, setOffset] = useState(0);
  const live = useLive((signal) => load(database, table, offset, signal), 0, [offset]);

  const page = (found: Outcome): JSX.Element => {
    const rows = found.rows.slice(0, PAGE_ROWS);
    const end = offset + rows.length;
    return (
      <Grid
        title={rows.length === 0 ? "No rows" : `Rows ${offset + 1} to ${end}`}
        outcome={{ ...found, rows, count: rows.length }}
      >
        <button disabled={offset === 0} onClick={() => setOffset(Math.max(offset - PAGE_ROWS, 0))}>
          Previous
        </button>
        <button disabled={found.count === rows.length} onClick={() => setOffset(end)}>
          Next
        </button>
      </Grid>
    );
  };
  return <Loaded live={live}>{page}</Loaded>;
}
