// What all pages are made of.

import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { nodeColor } from "./format";

export interface Column<Row> {
  title: string;
  cell: (row: Row) => ComponentChildren;
  /** Makes it a column of numbers that can be sorted. */
  number?: (row: Row) => number | null;
  wide?: boolean;
}

/** A column of numbers. */
export function figure<Row>(
  title: string,
  number: (row: Row) => number | null,
  format: (value: number | null) => string,
): Column<Row> {
  return { title, number, cell: (row) => format(number(row)) };
}

interface TableProps<Row> {
  columns: Column<Row>[];
  rows: Row[];
  id: (row: Row) => string | number;
  empty: string;
  /** Shown below a row, if there is any. */
  below?: (row: Row) => ComponentChildren;
}

const PAGE_ROWS = 100;

export function Table<Row>({ columns, rows, id, empty, below }: TableProps<Row>): JSX.Element {
  const [order, setOrder] = useState<string>();
  const [shown, setShown] = useState(PAGE_ROWS);
  if (rows.length === 0) return <p class="empty">{empty}</p>;

  const number = columns.find((column) => column.title === order)?.number;
  const sorted = number ? [...rows].sort((a, b) => (number(b) ?? -1) - (number(a) ?? -1)) : rows;
  const kind = (column: Column<Row>): string => (column.number ? "number" : column.wide ? "wide" : "");
  return (
    <div class="scroll">
      <table>
        <thead>
          <tr>
            {columns.map((column) => (
              <th class={kind(column)} aria-sort={column.title === order ? "descending" : undefined}>
                {column.number ? (
                  <button class="plain" onClick={() => setOrder(column.title === order ? undefined : column.title)}>
                    {column.title}
                  </button>
                ) : (
                  column.title
                )}
              </th>
            ))}
          </tr>
        </thead>
        {sorted.slice(0, shown).map((row) => {
          const more = below?.(row);
          return (
            <tbody key={id(row)}>
              <tr>
                {columns.map((column) => (
                  <td class={kind(column)}>{column.cell(row)}</td>
                ))}
              </tr>
              {more && (
                <tr class="below">
                  <td colSpan={columns.length}>{more}</td>
                </tr>
              )}
            </tbody>
          );
        })}
      </table>
      {rows.length > shown && (
        <button class="more" onClick={() => setShown(2 * shown)}>
          Show more of {rows.length}
        </button>
      )}
    </div>
  );
}

export function Card({
  title,
  tools,
  children,
}: {
  title?: string;
  tools?: ComponentChildren;
  children: ComponentChildren;
}): JSX.Element {
  return (
    <section class="card">
      {title !== undefined && (
        <header>
          <h2>{title}</h2>
          {tools}
        </header>
      )}
      {children}
    </section>
  );
}

/** Shows or hides what is below a row. */
export function Opener<Id>({
  id,
  open,
  set,
  children,
}: {
  id: Id;
  open: Id | undefined;
  set: (id: Id | undefined) => void;
  children: ComponentChildren;
}): JSX.Element {
  return (
    <button class="plain opener" aria-expanded={id === open} onClick={() => set(id === open ? undefined : id)}>
      {children}
    </button>
  );
}

export function Facts({ facts }: { facts: Record<string, string | null | undefined> }): JSX.Element {
  return (
    <dl class="facts">
      {Object.entries(facts).map(([name, value]) => (
        <div>
          <dt>{name}</dt>
          <dd>{value || "–"}</dd>
        </div>
      ))}
    </dl>
  );
}

export type Tone = "good" | "warn" | "bad" | "quiet";

export function Badge({ tone, children }: { tone: Tone; children: ComponentChildren }): JSX.Element {
  return <span class={`badge ${tone}`}>{children}</span>;
}

export function Bar({ share, label }: { share: number; label: string }): JSX.Element {
  return (
    <span class="bar">
      <i>
        <b style={{ width: `${100 * Math.min(share || 0, 1)}%` }} />
      </i>
      {label}
    </span>
  );
}

export function NodeName({ node }: { node: number }): JSX.Element {
  return (
    <span class="node">
      <i style={{ background: nodeColor(node) }} />
      node {node}
    </span>
  );
}

export function Choice<T extends string>({
  label,
  value,
  options,
  set,
}: {
  label: string;
  value: T;
  options: readonly T[];
  set: (value: T) => void;
}): JSX.Element {
  return (
    <div class="choice" role="group" aria-label={label}>
      {options.map((option) => (
        <button aria-pressed={option === value} onClick={() => set(option)}>
          {option}
        </button>
      ))}
    </div>
  );
}

export function Filter({
  label,
  value,
  set,
}: {
  label: string;
  value: string;
  set: (value: string) => void;
}): JSX.Element {
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      value={value}
      onInput={(event) => set(event.currentTarget.value)}
    />
  );
}

export function matches(text: string, filter: string): boolean {
  return text.toLowerCase().includes(filter.toLowerCase());
}
