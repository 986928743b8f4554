// The rows of a result, with their export.

import type { ComponentChildren, JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Outcome } from "./api";
import { download, isNumeric } from "./export";
import { Failure } from "./live";
import { Card } from "./parts";

const SHOWN_MAX = 1000;

export function Grid({
  title,
  outcome,
  children,
}: {
  title: string;
  outcome: Outcome;
  children?: ComponentChildren;
}): JSX.Element {
  const [error, setError] = useState<string>();
  useEffect(() => setError(undefined), [outcome]);
  const [columns, rows] = [outcome.columns ?? [], outcome.rows.slice(0, SHOWN_MAX)];
  const kind = (at: number): string => (isNumeric(columns[at]?.[1]) ? "number" : "");

  const save = (format: "csv" | "xlsx"): void => {
    try {
      download(outcome, format);
      setError(undefined);
    } catch (error) {
      setError((error as Error).message);
    }
  };
  const tools = (
    <span class="actions">
      {rows.length < outcome.count && (
        <span class="quiet">
          {rows.length.toLocaleString("en")} are shown, and an export has {outcome.rows.length.toLocaleString("en")}
        </span>
      )}
      {children}
      <button title="For spreadsheets: every value stays as it is" onClick={() => save("xlsx")}>
        Export XLSX
      </button>
      <button title="Text that looks like a formula gets an apostrophe" onClick={() => save("csv")}>
        Export CSV
      </button>
    </span>
  );
  return (
    <Card title={title} tools={tools}>
      {error !== undefined && <Failure>{error}</Failure>}
      <div class="scroll grid" tabIndex={0}>
        <table>
          <thead>
            <tr>
              {columns.map(([name, type], at) => (
                <th class={kind(at)}>
                  {name}
                  <small>{type}</small>
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.map((row) => (
              <tr>
                {row.map((value, at) => (
                  <td class={kind(at)}>{value ?? <em>NULL</em>}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </Card>
  );
}
