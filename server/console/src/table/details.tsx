// What opens below a table on the page Data.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { query } from "../api";
import { bytes, count } from "../format";
import { Loaded, useLive } from "../live";
import { Badge, Card, Choice, type Column, Table, figure } from "../parts";
import { Changes } from "./changes";
import { ATTRIBUTES, type Attribute, POLICIES, definition } from "./definition";
import { Rows } from "./rows";

interface Place {
  database: string;
  /** Its OID. */
  table: string;
}

const ATTRIBUTE_COLUMNS: Column<Attribute>[] = [
  {
    title: "Column",
    cell: (own) => (
      <>
        {own.name} {own.is_key && <Badge tone="quiet">primary key</Badge>}
      </>
    ),
  },
  { title: "Type", cell: (own) => <code>{own.type}</code> },
  { title: "Nullable", cell: (own) => (own.not_null ? "no" : "yes") },
  { title: "Default", cell: (own) => <code>{own.source?.replace(/^DEFAULT /, "")}</code> },
  { title: "Comment", wide: true, cell: (own) => <span title={own.comment ?? ""}>{own.comment}</span> },
];

interface Index {
  name: string;
  definition: string;
  is_unique: boolean;
  is_primary: boolean;
  is_valid: boolean;
  size: number;
  idx_scan: number;
  idx_tup_read: number;
}

const INDEXES = `SELECT indexrelname AS name, pg_get_indexdef(indexrelid) AS definition, indisunique AS is_unique, indisprimary AS is_primary,
    indisvalid AS is_valid, pg_relation_size(indexrelid) AS size, idx_scan, idx_tup_read FROM pg_stat_user_indexes JOIN pg_index USING (indexrelid) WHERE relid = $1 ORDER BY 1`;

const INDEX_COLUMNS: Column<Index>[] = [
  {
    title: "Index",
    cell: (own) => (
      <>
        {own.name}{" "}
        {own.is_valid ? (
          own.idx_scan === 0 && !own.is_unique && <Badge tone="warn">not used</Badge>
        ) : (
          <span title="Its build has failed, or is still running. No query uses it, and it may let duplicates in.">
            <Badge tone="bad">invalid</Badge>
          </span>
        )}
      </>
    ),
  },
  { title: "Definition", wide: true, cell: (own) => <code title={own.definition}>{own.definition}</code> },
  figure("Size", (own) => (own.is_primary ? null : own.size), bytes),
  figure("Scans", (own) => own.idx_scan, count),
  figure("Rows read", (own) => own.idx_tup_read, count),
];

interface Grant {
  role: string;
  is_owner: boolean;
  attname: string | null;
  privileges: string;
  grantor: string;
}

const GRANTS = `SELECT CASE WHEN grantee = 0 THEN 'PUBLIC' ELSE grantee::regrole::text END AS role, attname, grantor::regrole::text,
    grantee = (SELECT relowner FROM pg_class WHERE oid = $1::oid) AS is_owner,
    string_agg(privilege_type, ', ' ORDER BY privilege_type) || CASE WHEN is_grantable THEN ' WITH GRANT OPTION' ELSE '' END AS privileges
  FROM (SELECT NULL::name AS attname, coalesce(relacl, acldefault('r', relowner)) AS acl FROM pg_class WHERE oid = $1::oid
    UNION ALL SELECT attname, attacl FROM pg_attribute WHERE attrelid = $1::oid AND NOT attisdropped) lists, aclexplode(acl)
  GROUP BY grantee, attname, grantor, is_grantable ORDER BY is_owner DESC, 1, 2 NULLS FIRST`;

const GRANT_COLUMNS: Column<Grant>[] = [
  {
    title: "Role",
    cell: (own) => (
      <>
        {own.role} {own.is_owner && <Badge tone="quiet">owner</Badge>}
      </>
    ),
  },
  { title: "On", cell: (own) => (own.attname === null ? "the table" : `column ${own.attname}`) },
  { title: "Privileges", wide: true, cell: (own) => <code title={own.privileges}>{own.privileges}</code> },
  { title: "Granted by", cell: (own) => own.grantor },
];

interface Policy {
  name: string;
  is_permissive: boolean;
  is_enabled: boolean;
  command: string;
  roles: string;
  rule: string;
}

const POLICY_COLUMNS: Column<Policy>[] = [
  {
    title: "Policy",
    cell: (own) => (
      <>
        {own.name} {!own.is_enabled && <Badge tone="warn">row security is off</Badge>}
      </>
    ),
  },
  { title: "Kind", cell: (own) => (own.is_permissive ? "permissive" : "restrictive") },
  { title: "Command", cell: (own) => own.command },
  { title: "Roles", cell: (own) => own.roles },
  { title: "Rule", wide: true, cell: (own) => <code title={own.rule}>{own.rule}</code> },
];

/** A tab with the rows of a query whose parameter is the table. */
function list<Row>(sql: string, columns: Column<Row>[], empty: string): (place: Place) => JSX.Element {
  return ({ database, table }) => {
    const live = useLive((signal) => query<Row>(sql, { database, params: [table], signal }), 10_000);
    return (
      <Card>
        <Loaded live={live}>
          {(rows) => <Table columns={columns} rows={rows} id={(row) => rows.indexOf(row)} empty={empty} />}
        </Loaded>
      </Card>
    );
  };
}

function Definition({ database, table }: Place): JSX.Element {
  const live = useLive((signal) => definition({ database, params: [table], signal }), 0);
  return (
    <Card>
      <Loaded live={live}>{(text) => <pre>{text}</pre>}</Loaded>
    </Card>
  );
}

const TABS = {
  Columns: list(ATTRIBUTES, ATTRIBUTE_COLUMNS, "This table has no column."),
  Rows,
  Changes,
  Indexes: list(INDEXES, INDEX_COLUMNS, "This table has no index."),
  DDL: Definition,
  Grants: list(GRANTS, GRANT_COLUMNS, "No role has a privilege."),
  Policies: list(POLICIES, POLICY_COLUMNS, "This table has no policy."),
};

export function TableDetails(place: Place): JSX.Element {
  const [title, setTitle] = useState<keyof typeof TABS>("Columns");
  const Tab = TABS[title];
  return (
    <div class="stack">
      <div class="tools">
        <Choice label="Details" value={title} options={Object.keys(TABS) as (typeof title)[]} set={setTitle} />
      </div>
      <Tab {...place} />
    </div>
  );
}
