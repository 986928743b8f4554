import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { query, run } from "../api";
import { count, duration, percent } from "../format";
import { Loaded, useLive } from "../live";
import { Bar, Card, Choice, type Column, Facts, Filter, Opener, Table, figure, matches } from "../parts";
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
  median_ms: number | null;
  p95_ms: number | null;
  p99_ms: number | null;
  max_ms: number | null;
  local_read_share: number | null;
  local_calls: number;
  retries: number;
  failures: number;
  sqlstates: string[];
  sqlstate_counts: number[];
}

const WINDOWS = { "15 min": "minutes = 15", "1 h": "minutes = 60", "Since the start": "minutes IS NULL" };

/** A statement that only fails has no time, and must not fall off the list for that. */
const statements = (span: keyof typeof WINDOWS): string => `SELECT * FROM (
    SELECT concat_ws(' ', role_id, database_id, query_id) AS id, rolname AS role, datname AS database, s.*,
      row_number() OVER (ORDER BY total_ms DESC) AS by_time, row_number() OVER (ORDER BY failures DESC, total_ms DESC) AS by_failures
    FROM sharddb.statement_windows s JOIN pg_database d ON d.oid = database_id LEFT JOIN pg_roles r ON r.oid = role_id
    WHERE ${WINDOWS[span]}) ranked
  WHERE by_time <= 1000 OR by_failures <= 200 ORDER BY by_time`;

async function explain({ sample, role, database }: Statement, signal: AbortSignal): Promise<Explained | undefined> {
  if (sample === null || role === null) return undefined;
  const answer = await run(sample, { database, signal, explain_as: role });
  if (answer.error) throw new Error(`There is no plan: ${answer.error.message}.`);
  return parsePlan(answer.results.at(-1)?.rows[0]?.[0]);
}

function Details({ statement }: { statement: Statement }): JSX.Element {
  const plan = useLive(async (signal) => (await explain(statement, signal)) ?? null, 0, [statement.id]);
  const facts = {
    Role: statement.role,
    Rows: count(statement.rows),
    Mean: duration(statement.calls > 0 ? statement.total_ms / statement.calls : null),
    p95: duration(statement.p95_ms),
    Slowest: duration(statement.max_ms),
    "Calls read locally": count(statement.local_calls),
    "Failures by SQLSTATE": statement.sqlstates
      .map((code, at) => `${count(statement.sqlstate_counts[at] ?? null)} × ${code}`)
      .join(", "),
  };
  return (
    <div class="stack">
      <pre>{statement.query}</pre>
      <Facts facts={facts} />
      <Loaded live={plan}>
        {(plan) => (plan ? <Plan explained={plan} /> : <p class="empty">No plan is kept for this statement.</p>)}
      </Loaded>
    </div>
  );
}

export function Statements(): JSX.Element {
  const [filter, setFilter] = useState("");
  const [open, setOpen] = useState<string>();
  const [span, setSpan] = useState<keyof typeof WINDOWS>("Since the start");
  const live = useLive((signal) => query<Statement>(statements(span), { signal }), 5000, [span]);
  const total = (live.data ?? []).reduce((sum, own) => sum + own.total_ms, 0);

  const columns: Column<Statement>[] = [
    {
      title: "Statement",
      wide: true,
      cell: (own) => (
        <Opener id={own.id} open={open} set={setOpen}>
          <code>{own.query}</code>
        </Opener>
      ),
    },
    { title: "Database", cell: (own) => <span title={`as ${own.role}`}>{own.database}</span> },
    {
      title: "Total time",
      number: (own) => own.total_ms,
      cell: (own) => <Bar share={own.total_ms / total} label={duration(own.total_ms)} />,
    },
    figure("Calls", (own) => own.calls, count),
    figure("Median", (own) => own.median_ms, duration),
    figure("p99", (own) => own.p99_ms, duration),
    figure("Local reads", (own) => own.local_read_share, percent),
    figure("Retries", (own) => own.retries, count),
    {
      title: "Failures",
      number: (own) => own.failures,
      cell: (own) => <span class={own.failures > 0 ? "problem" : ""}>{count(own.failures)}</span>,
    },
  ];
  return (
    <Card
      title="On all nodes"
      tools={
        <div class="tools">
          <Filter label="Find a statement" value={filter} set={setFilter} />
          <Choice label="Time" value={span} options={["15 min", "1 h", "Since the start"]} set={setSpan} />
        </div>
      }
    >
      <Loaded live={live}>
        {(all) => (
          <Table
            columns={columns}
            rows={all.filter((own) => matches([own.query, own.role, own.database, ...own.sqlstates].join(" "), filter))}
            id={(own) => own.id}
            empty="No statement that you may see has run."
            below={(own) => own.id === open && <Details statement={own} />}
          />
        )}
      </Loaded>
    </Card>
  );
}
