import type { EditorView } from "@codemirror/view";
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { type Answer, type Outcome, type Report, query, run, savedLogin } from "../api";
import { Editor, type Names, chosenText } from "../editor";
import { duration, plural } from "../format";
import { Grid } from "../grid";
import { type Entry, History, remember } from "../history";
import { Failure, useLive } from "../live";
import { Card } from "../parts";
import { Plan, parsePlan } from "../plan";

const DATABASES =
  "SELECT datname FROM pg_database WHERE NOT datistemplate AND has_database_privilege(oid, 'CONNECT') ORDER BY 1";
const COLUMNS = `SELECT nspname, relname, array_agg(attname ORDER BY attnum) AS columns
  FROM pg_attribute JOIN pg_class c ON c.oid = attrelid JOIN pg_namespace n ON n.oid = relnamespace
  WHERE relkind IN ('r', 'p', 'v', 'm') AND attnum > 0 AND NOT attisdropped GROUP BY 1, 2`;

async function loadNames(database: string, signal: AbortSignal): Promise<Names> {
  // A schema may be called __proto__.
  const names = Object.create(null) as Names;
  for (const row of await query<{ nspname: string; relname: string; columns: string[] }>(COLUMNS, {
    database,
    signal,
  })) {
    (names[row.nspname] ??= Object.create(null) as Names[string])[row.relname] = row.columns;
  }
  return names;
}

function Message({ report }: { report: Report }): JSX.Element {
  return (
    <span>
      <strong>
        {report.severity} {report.code}
      </strong>{" "}
      {[report.message, report.detail, report.hint].filter(Boolean).join("\n")}
    </span>
  );
}

function Result({ outcome }: { outcome: Outcome }): JSX.Element {
  const { columns, rows, count, tag } = outcome;
  const plan = columns?.[0]?.[0] === "QUERY PLAN" ? parsePlan(rows[0]?.[0]) : undefined;
  if (plan)
    return (
      <Card
        title="Plan"
        tools={
          plan["Execution Time"] !== undefined && <span class="quiet">ran in {duration(plan["Execution Time"])}</span>
        }
      >
        <Plan explained={plan} />
      </Card>
    );
  if (!columns)
    return (
      <p class="note">
        <code>{tag}</code>
      </p>
    );
  return <Grid title={plural(count, "row")} outcome={outcome} />;
}

function Results({ answer }: { answer: Answer | Error }): JSX.Element {
  if (answer instanceof Error) return <Failure>{answer.message}</Failure>;
  return (
    <>
      {answer.error && (
        <Failure>
          <Message report={answer.error} />
        </Failure>
      )}
      {answer.notices.map((notice) => (
        <p class="note">
          <Message report={notice} />
        </p>
      ))}
      {answer.results.map((outcome) => (
        <Result outcome={outcome} />
      ))}
    </>
  );
}

export function Sql(): JSX.Element {
  const view = useRef<EditorView | null>(null);
  const [database, setDatabase] = useState(sessionStorage.getItem("database") ?? savedLogin()?.database ?? "");
  const [long, setLong] = useState(false);
  const [running, setRunning] = useState<AbortController>();
  const [last, setLast] = useState<{ answer: Answer | Error; millis: number }>();
  const databases = useLive((signal) => query<{ datname: string }>(DATABASES, { signal }), 0);
  const names = useLive((signal) => loadNames(database, signal), 0, [database]);
  useEffect(() => () => running?.abort(), [running]);
  useEffect(() => sessionStorage.setItem("database", database), [database]);

  const start = async (prefix: string): Promise<void> => {
    if (!view.current || running) return;
    const [{ text, from }, stop, begun] = [chosenText(view.current), new AbortController(), performance.now()];
    setRunning(stop);
    // EXPLAIN covers the first statement only: the others would run.
    const answer = await run(prefix + text, {
      database,
      typed: true,
      long,
      single: prefix !== "",
      signal: stop.signal,
    }).catch((error: Error) => error);
    remember(text, database, answer instanceof Error || answer.error !== null);
    setLast({ answer, millis: performance.now() - begun });
    setRunning(undefined);

    if (answer instanceof Error) return;
    if (answer.results.some(({ tag }) => /^(CREATE|ALTER|DROP)/.test(tag)))
      [names, databases].forEach((live) => live.refresh());
    // The server counts characters, the editor units of UTF-16.
    const position = (answer.error?.position ?? 0) - prefix.length - 1;
    const anchor = from + [...text].slice(0, position).join("").length;
    if (position >= 0 && view.current.state.selection.main.empty)
      view.current.dispatch({ selection: { anchor: Math.min(anchor, view.current.state.doc.length) } });
  };

  const recall = ({ text, database }: Entry): void => {
    view.current?.dispatch({
      changes: { from: 0, to: view.current.state.doc.length, insert: text },
      selection: { anchor: 0 },
      scrollIntoView: true,
    });
    view.current?.focus();
    setDatabase(database);
  };

  return (
    <>
      <section class="card">
        <Editor view={view} names={names.data} run={() => void start("")} />
        <div class="tools under">
          <span class="actions">
            {running ? (
              <button class="primary" onClick={() => running.abort()}>
                Cancel
              </button>
            ) : (
              <button class="primary" title="Ctrl+Enter" onClick={() => void start("")}>
                Run
              </button>
            )}
            <button disabled={!!running} onClick={() => void start("EXPLAIN (FORMAT JSON) ")}>
              Explain
            </button>
            <button
              disabled={!!running}
              title="Runs the statement, with its writes"
              onClick={() => void start("EXPLAIN (ANALYZE, FORMAT JSON) ")}
            >
              Explain analyze
            </button>
            <select aria-label="Database" value={database} onChange={(event) => setDatabase(event.currentTarget.value)}>
              {[...new Set([database, ...(databases.data ?? []).map((own) => own.datname)])].sort().map((name) => (
                <option value={name}>{name}</option>
              ))}
            </select>
            <select aria-label="Most rows" onChange={(event) => setLong(event.currentTarget.selectedIndex > 0)}>
              <option>1,000 rows</option>
              <option>100,000 rows</option>
            </select>
          </span>
          <span class="quiet" role="status">
            {running
              ? "Running…"
              : last
                ? duration(last.millis)
                : "Ctrl+Enter runs the selection, or all. Each run is a session of its own."}
          </span>
        </div>
      </section>
      {last && <Results answer={last.answer} />}
      <History choose={recall} />
    </>
  );
}
