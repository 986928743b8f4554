// Which spans hold a table. A span is listed under the storage in which it begins, and may reach over many later ones.

import { query } from "./api";
import { matches } from "./parts";

/** One span of a range. */
export interface Range {
  range_id: number;
  start_key: string;
  end_key: string;
  storage_id: number;
  last_storage_id: number;
  leader: number | null;
  replicas: number[];
  learners: number[];
  non_voters: number[];
  bytes: number;
  /** Requests a second of the whole range. */
  heat: number;
}

/** A table, or without a database all that has no name. */
export interface Stored {
  name: string;
  database: string | null;
  storages: number[];
}

type Row = Omit<Stored, "storages"> & { storage_id: number };

const BEGINNINGS = `SELECT DISTINCT storage_id, database_name AS database, coalesce(database_name || '.' || table_name, '') AS name
  FROM sharddb.ranges`;
const DATABASES = "SELECT datname FROM pg_database WHERE NOT datistemplate AND has_database_privilege(oid, 'CONNECT')";
const SEARCH = `SELECT relfilenode::int8 AS storage_id, current_database() AS database, current_database() || '.' || relname AS name
  FROM pg_class WHERE relkind IN ('r', 'm') AND oid >= 16384 AND strpos(lower(current_database() || '.' || relname), lower($1)) > 0`;

async function search(filter: string, signal: AbortSignal): Promise<Row[]> {
  const found = [];
  for (const { datname: database } of await query<{ datname: string }>(DATABASES, { signal })) {
    // The rules of connections may keep the role out of a database.
    found.push(await query<Row>(SEARCH, { database, params: [filter], signal }).catch(() => []));
  }
  return found.flat();
}

/**
 * The tables in which a span begins, and with a filter all that match it. Those without a name come last, as one.
 * `beginnings` are the storages in which any span begins, in their order.
 */
export async function findTables(
  filter: string,
  signal: AbortSignal,
): Promise<{ tables: Stored[]; beginnings: number[] }> {
  const [begun, found] = await Promise.all([query<Row>(BEGINNINGS, { signal }), filter ? search(filter, signal) : []]);
  const tables = new Map<string, Stored>();
  for (const { name, database, storage_id } of [...begun, ...found].filter((own) => matches(own.name, filter))) {
    const storages = [...new Set([...(tables.get(name)?.storages ?? []), storage_id])];
    tables.set(name, { name, database: name ? database : null, storages });
  }
  return {
    tables: [...tables.values()].sort((a, b) => (a.name || "\uffff").localeCompare(b.name || "\uffff")),
    beginnings: begun.map((own) => own.storage_id).sort((a, b) => a - b),
  };
}

export function holds(span: Range, { storages }: Stored): boolean {
  return storages.some((id) => span.storage_id <= id && id <= span.last_storage_id);
}

/** True if its size may be that of other tables too. */
export function isShared(span: Range): boolean {
  return span.last_storage_id > span.storage_id;
}

/** The spans that hold rows of these tables. The first of a table may begin in an earlier one. */
export async function spansOf(tables: Stored[], beginnings: number[], signal: AbortSignal): Promise<Range[]> {
  const own = tables.flatMap((table) => table.storages);
  const before = own.flatMap((id) => beginnings.findLast((other) => other < id) ?? []);
  const sql = `SELECT range_id, start_key, end_key, storage_id, last_storage_id, leader, replicas, learners, non_voters, bytes
    FROM sharddb.ranges WHERE storage_id IN (${[...own, ...before].join()}) AND (storage_id IN (${own.join()}) OR last_storage_id > storage_id)`;
  const spans = own.length > 0 ? await query<Range>(sql, { signal }) : [];
  return spans.filter((span) => tables.some((table) => holds(span, table)));
}

/** The sizes of tables by their names, as far as the role can ask for them. */
export async function sizesOf(tables: Stored[], signal: AbortSignal): Promise<Map<string, number>> {
  const sizes = new Map<string, number>();
  for (const [database, own] of Map.groupBy(tables, (table) => table.database)) {
    if (database === null) continue;
    const sql = `SELECT current_database() || '.' || relname AS name, sum(pg_total_relation_size(oid)) AS size FROM pg_class
      WHERE relkind IN ('r', 'm') AND relfilenode::int8 IN (${own.flatMap((table) => table.storages).join()}) GROUP BY 1`;
    const rows = await query<{ name: string; size: number }>(sql, { database, signal }).catch(() => []);
    rows.forEach(({ name, size }) => sizes.set(name, size));
  }
  return sizes;
}
