// A table as SQL. The server quotes every name, and qualifies it, since the page's search path has only pg_catalog.

import { type Options, query } from "../api";

export interface Attribute {
  name: string;
  quoted: string;
  type: string;
  collation: string | null;
  not_null: boolean;
  /** DEFAULT or GENERATED. */
  source: string | null;
  is_local: boolean;
  is_key: boolean;
  comment: string | null;
}

const SEQUENCE_OPTIONS = `concat_ws(' ', 'START ' || nullif(seqstart, CASE WHEN seqincrement > 0 THEN seqmin ELSE seqmax END),
  'INCREMENT ' || nullif(seqincrement, 1), CASE WHEN seqincrement < 0 OR seqmin <> 1 THEN 'MINVALUE ' || seqmin END,
  CASE WHEN seqincrement < 0 OR (seqtypid::int, seqmax) NOT IN ((21, 32767), (23, 2147483647), (20, 9223372036854775807)) THEN 'MAXVALUE ' || seqmax END,
  'CACHE ' || nullif(seqcache, 1), CASE WHEN seqcycle THEN 'CYCLE' END)`;
const SEQUENCES = `SELECT seqrelid::regclass AS sequence, seqtypid::regtype, refobjsubid, deptype, nullif(${SEQUENCE_OPTIONS}, '') AS options
  FROM pg_sequence JOIN pg_depend ON objid = seqrelid AND classid = 'pg_class'::regclass WHERE refobjid = $1::oid`;

export const ATTRIBUTES = `SELECT attname AS name, quote_ident(attname) AS quoted, format_type(atttypid, atttypmod) AS type,
    (SELECT format('%s.%I', collnamespace::regnamespace, collname) FROM pg_collation WHERE oid = nullif(attcollation, typcollation)) AS collation,
    CASE WHEN attidentity <> '' THEN
        format('GENERATED %s AS IDENTITY%s', CASE attidentity WHEN 'a' THEN 'ALWAYS' ELSE 'BY DEFAULT' END, ' (' || options || ')')
      WHEN attgenerated <> '' THEN
        format('GENERATED ALWAYS AS (%s) %s', pg_get_expr(adbin, adrelid), CASE attgenerated WHEN 's' THEN 'STORED' ELSE 'VIRTUAL' END)
      ELSE 'DEFAULT ' || pg_get_expr(adbin, adrelid) END AS source,
    attnotnull AS not_null, attislocal AS is_local, col_description(attrelid, attnum) AS comment,
    EXISTS (SELECT FROM pg_constraint WHERE conrelid = $1::oid AND contype = 'p' AND attnum = ANY (conkey)) AS is_key
  FROM pg_attribute JOIN pg_type t ON t.oid = atttypid LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
    LEFT JOIN (${SEQUENCES}) s ON refobjsubid = attnum AND deptype = 'i'
  WHERE attrelid = $1::oid AND attnum > 0 AND NOT attisdropped ORDER BY attnum`;

export const POLICIES = `SELECT polname AS name, polpermissive AS is_permissive,
    CASE polcmd WHEN 'r' THEN 'SELECT' WHEN 'a' THEN 'INSERT' WHEN 'w' THEN 'UPDATE' WHEN 'd' THEN 'DELETE' ELSE 'ALL' END AS command,
    (SELECT string_agg(CASE WHEN id = 0 THEN 'PUBLIC' ELSE id::regrole::text END, ', ') FROM unnest(polroles) id) AS roles,
    concat_ws(' ', 'USING (' || pg_get_expr(polqual, polrelid) || ')', 'WITH CHECK (' || pg_get_expr(polwithcheck, polrelid) || ')') AS rule,
    (SELECT relrowsecurity FROM pg_class WHERE oid = $1::oid) AS is_enabled
  FROM pg_policy WHERE polrelid = $1::oid ORDER BY 1`;

interface Relation {
  name: string;
  is_unlogged: boolean;
  parents: string | null;
  bound: string | null;
  partitioning: string | null;
  options: string | null;
  view: string | null;
}

const RELATION = `SELECT oid::regclass::text AS name, relpersistence = 'u' AS is_unlogged, pg_get_expr(relpartbound, oid) AS bound,
    (SELECT string_agg(inhparent::regclass::text, ', ' ORDER BY inhseqno) FROM pg_inherits WHERE inhrelid = $1::oid) AS parents,
    (SELECT string_agg(format('%s = %L', option_name, option_value), ', ') FROM pg_options_to_table(reloptions)) AS options,
    pg_get_partkeydef(oid) AS partitioning, CASE relkind WHEN 'm' THEN pg_get_viewdef(oid) END AS view
  FROM pg_class WHERE oid = $1::oid`;

const TABLE = "$1::oid::regclass";

/** The statements around CREATE TABLE, whose place is 0. */
const STATEMENTS = `WITH serials AS (${SEQUENCES} AND deptype = 'a'), own AS (SELECT * FROM pg_class WHERE oid = $1::oid)
  SELECT -1 AS place, format('CREATE SEQUENCE %s AS %s%s', sequence, seqtypid, ' ' || options) AS text FROM serials
  UNION ALL SELECT 1, format('ALTER SEQUENCE %s OWNED BY %s.%I', sequence, ${TABLE}, attname)
    FROM serials JOIN pg_attribute ON attrelid = $1::oid AND attnum = refobjsubid
  UNION ALL SELECT CASE contype WHEN 'p' THEN 2 WHEN 'f' THEN 5 ELSE 3 END,
      format('ALTER TABLE %s ADD CONSTRAINT %I %s', ${TABLE}, conname, pg_get_constraintdef(oid))
    FROM pg_constraint WHERE conrelid = $1::oid AND contype NOT IN ('n', 't')
      AND (conislocal OR contype <> 'f' AND (SELECT relispartition FROM own))
  UNION ALL SELECT 4, CASE WHEN indisvalid THEN pg_get_indexdef(indexrelid)
      ELSE '-- INVALID: ' || translate(pg_get_indexdef(indexrelid), chr(10) || chr(13), '  ') END
    FROM pg_index WHERE indrelid = $1::oid
    AND indexrelid NOT IN (SELECT conindid FROM pg_constraint WHERE conrelid = $1::oid AND contype <> 'f')
  UNION ALL SELECT 6, pg_get_triggerdef(oid) FROM pg_trigger WHERE tgrelid = $1::oid AND NOT tgisinternal AND tgparentid = 0
  UNION ALL SELECT 6, rtrim(pg_get_ruledef(oid), ';') FROM pg_rewrite WHERE ev_class = $1::oid AND rulename <> '_RETURN'
  UNION ALL SELECT 7, format('ALTER TABLE %s %s %s %I', ${TABLE},
      CASE state WHEN 'D' THEN 'DISABLE' WHEN 'R' THEN 'ENABLE REPLICA' ELSE 'ENABLE ALWAYS' END, kind, name)
    FROM (SELECT 'TRIGGER', tgname, tgenabled FROM pg_trigger WHERE tgrelid = $1::oid AND NOT tgisinternal AND tgparentid = 0
      UNION ALL SELECT 'RULE', rulename, ev_enabled FROM pg_rewrite WHERE ev_class = $1::oid) fired (kind, name, state) WHERE state <> 'O'
  UNION ALL SELECT 8, format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY', ${TABLE}) FROM own WHERE relrowsecurity
  UNION ALL SELECT 8, format('ALTER TABLE %s FORCE ROW LEVEL SECURITY', ${TABLE}) FROM own WHERE relforcerowsecurity
  UNION ALL SELECT 9, format('CREATE POLICY %I ON %s%s FOR %s TO %s %s', name, ${TABLE},
    CASE WHEN NOT is_permissive THEN ' AS RESTRICTIVE' END, command, roles, rule) FROM (${POLICIES}) p
  UNION ALL SELECT 10, format('COMMENT ON %s %s%s IS %L',
      CASE WHEN objsubid > 0 THEN 'COLUMN' WHEN relkind = 'm' THEN 'MATERIALIZED VIEW' ELSE 'TABLE' END, ${TABLE}, '.' || quote_ident(attname), description)
    FROM own, pg_description LEFT JOIN pg_attribute ON attrelid = $1::oid AND attnum = objsubid
    WHERE objoid = $1::oid AND classoid = 'pg_class'::regclass
  UNION ALL SELECT 11, format('ALTER TABLE %s OWNER TO %s', ${TABLE}, relowner::regrole) FROM own
  ORDER BY 1, 2`;

const words = (...all: (string | false | null)[]): string => all.filter(Boolean).join(" ");

function create(
  { name, is_unlogged, parents, bound, partitioning, options, view }: Relation,
  attributes: Attribute[],
): string {
  const storage = options && `WITH (${options})`;
  if (view !== null) return words("CREATE MATERIALIZED VIEW", name, storage, `AS\n${view.replace(/;$/, "")}`);

  const columns = attributes
    .filter((own) => own.is_local || bound !== null)
    .map((own) =>
      words(
        `\n  ${own.quoted}`,
        own.type,
        own.collation && `COLLATE ${own.collation}`,
        own.source,
        own.not_null && "NOT NULL",
      ),
    );
  return words(
    "CREATE",
    is_unlogged && "UNLOGGED",
    `TABLE ${name} (${columns.join(",")}\n)`,
    bound === null && parents && `INHERITS (${parents})`,
    partitioning && `PARTITION BY ${partitioning}`,
    storage,
  );
}

/** The only parameter is the table's OID. */
export async function definition(options: Options): Promise<string> {
  const [[relation], attributes, others] = await Promise.all([
    query<Relation>(RELATION, options),
    query<Attribute>(ATTRIBUTES, options),
    query<{ place: number; text: string }>(STATEMENTS, options),
  ]);
  if (!relation) throw new Error("The table has been dropped.");

  const all = [...others, { place: 0, text: create(relation, attributes) }]
    .sort((a, b) => a.place - b.place)
    .map((own) => own.text);
  if (relation.bound !== null)
    all.push(`ALTER TABLE ${relation.parents} ATTACH PARTITION ${relation.name} ${relation.bound}`);
  return all.map((text) => `${text};\n`).join("");
}
