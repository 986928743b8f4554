import type { EditorView } from "@codemirror/view";
import type { JSX } from "preact";
import { useContext, useEffect, useRef, useState } from "preact/hooks";
import { type Answer, type Outcome, type Report, query, savedLogin } from "../api";
import { Editor, type Names, chosenText } from "../editor";
import { EditorRunContext } from "../editor_run";
import { duration, plural } from "../format";
import { Grid } from "../grid";
import { type Entry, History } from "../history";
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

/** The outcome of a commit is not known after these errors. */
const IN_DOUBT = ["40003", "08007"];

/** How many results came before the transaction that an error has ended. Without BEGIN, a text is one transaction too. */
function settledCount({ results, error }: Answer): number {
  const endings = ["COMMIT", "PREPARE TRANSACTION"];
  return error ? results.findLastIndex(({ tag }) => endings.includes(tag)) + 1 : results.length;
}

function Results({ answer }: { answer: Answer | Error }): JSX.Element {
  if (answer instanceof Error) return <Failure>{answer.message}</Failure>;
  const settled = settledCount(answer);
  const [kept, undone] = [answer.results.slice(0, settled), answer.results.slice(settled)];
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
      {kept.map((outcome) => (
        <Result outcome={outcome} />
      ))}
      {undone.length > 0 && (
        <p class="note problem">
          {IN_DOUBT.includes(answer.error?.code ?? "")
            ? "It is not known whether the following was committed:"
            : "The following was rolled back because of the error:"}
        </p>
      )}
      {undone.map((outcome) => (
        <Result outcome={outcome} />
      ))}
    </>
  );
}

export function Sql(): JSX.Element {
  const view = useRef<EditorView | null>(null);
  const [database, setDatabase] = useState(sessionStorage.getItem("database") ?? savedLogin()?.database ?? "");
  const [long, setLong] = useState(false);
  const editorRun = useContext(EditorRunContext);
  const { running, last } = editorRun ?? {};
  const databases = useLive((signal) => query<{ datname: string }>(DATABASES, { signal }), 0);
  const names = useLive((signal) => loadNames(database, signal), 0, [database]);
  useEffect(() => sessionStorage.setItem("database", database), [database]);

  const start = async (prefix: string): Promise<void> => {
    if (!view.current || !editorRun || running) return;
    const { text, from } = chosenText(view.current);
    // EXPLAIN covers the first statement only: the others would run.
    const answer = await editorRun.start(prefix, text, { database, typed: true, long, single: prefix !== "" });

    // The user may have left the page meanwhile.
    if (answer instanceof Error || !view.current.dom.isConnected) return;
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
