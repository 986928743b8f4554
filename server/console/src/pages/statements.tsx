import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { query, run } from "../api";
import { count, duration } from "../format";
import { Loaded, useLive } from "../live";
import { Bar, Card, type Column, Filter, Table, figure, matches } from "../parts";
import { type Explained, Plan, parsePlan } from "../plan";

interface Statement {
  id: string;
  query: string;
  sample: string | null;
  role: string | null;
  database: string;
  calls: number;
  rows: number;
  total_ms: number;
  mean_ms: number;
  max_ms: number;
}

const STATEMENTS = `SELECT concat_ws(' ', role_id, database_id, query_id) AS id, query, sample, rolname AS role, datname AS database,
    calls, rows, total_ms, mean_ms, max_ms
  FROM sharddb.statements JOIN pg_database d ON d.oid = database_id LEFT JOIN pg_roles r ON r.oid = role_id
  WHERE query_id IS NOT NULL ORDER BY total_ms DESC LIMIT 1000`;

async function explain({ sample, role, database }: Statement, signal: AbortSignal): Promise<Explained | undefined> {
  if (sample === null || role === null) return undefined;
  const answer = await run(sample, { database, signal, explain_as: role });
  if (answer.error) throw new Error(`There is no plan: ${answer.error.message}.`);
  return parsePlan(answer.results.at(-1)?.rows[0]?.[0]);
}

function Details({ statement }: { statement: Statement }): JSX.Element {
  const plan = useLive(async (signal) => (await explain(statement, signal)) ?? null, 0, [statement.id]);
  return (
    <>
      <pre>{statement.query}</pre>
      <Loaded live={plan}>
        {(plan) => (plan ? <Plan explained={plan} /> : <p class="empty">No plan is kept for this statement.</p>)}
      </Loaded>
    </>
  );
}

export function Statements(): JSX.Element {
  const [filter, setFilter] = useState("");
  const [open, setOpen] = useState<string>();
  const live = useLive((signal) => query<Statement>(STATEMENTS, { signal }), 5000);
  const total = (live.data ?? []).reduce((sum, own) => sum + own.total_ms, 0);

  const columns: Column<Statement>[] = [
    {
      title: "Statement",
      wide: true,
      cell: (own) => (
        <button
          class="plain opener"
          aria-expanded={own.id === open}
          onClick={() => setOpen(own.id === open ? undefined : own.id)}
        >
          <code>{own.query}</code>
        </button>
      ),
    },
    { title: "Database", cell: (own) => own.database },
    { title: "Role", cell: (own) => own.role },
    {
      title: "Total time",
      number: (own) => own.total_ms,
      cell: (own) => <Bar share={own.total_ms / total} label={duration(own.total_ms)} />,
    },
    figure("Calls", (own) => own.calls, count),
    figure("Mean", (own) => own.mean_ms, duration),
    figure("Slowest", (own) => own.max_ms, duration),
    figure("Rows", (own) => own.rows, count),
  ];
  return (
    <Card
      title="On all nodes, since they started"
      tools={<Filter label="Find a statement" value={filter} set={setFilter} />}
    >
      <Loaded live={live}>
        {(all) => (
          <Table
            columns={columns}
            rows={all.filter((own) => matches(own.query, filter))}
            id={(own) => own.id}
            empty="No statement that you may see has run."
            below={(own) => own.id === open && <Details statement={own} />}
          />
        )}
      </Loaded>
    </Card>
  );
}
