// The editor's earlier runs, which end with the tab or the login, and the queries that a role has saved in this browser.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { ownKey } from "./api";
import { moment } from "./format";
import { Failure } from "./live";
import { Badge, Card, Choice, type Column, Filter, Table, matches } from "./parts";

export interface Entry {
  text: string;
  database: string;
  time: string;
  has_failed: boolean;
}

const ENTRIES_MAX = 100;
const LENGTH_MAX = 20_000;

/** Passwords, connection strings, and the keys of backups. */
const SECRET = /\b(password|passphrase|subscription)\b|secret|(backup|restore|crypt\w{0,6})"?\s*\(/i;

const STORES = { History: sessionStorage, Saved: localStorage };
type List = keyof typeof STORES;

const id = ({ database, text }: Entry): string => JSON.stringify([database, text]);

function entries(list: List): Entry[] {
  return JSON.parse(STORES[list].getItem(ownKey(list)) ?? "[]") as Entry[];
}

function without(list: List, entry: Entry): Entry[] {
  return entries(list).filter((own) => id(own) !== id(entry));
}

/** False if the browser has no room. */
function store(list: List, all: Entry[]): boolean {
  try {
    STORES[list].setItem(ownKey(list), JSON.stringify(all));
    return true;
  } catch {
    return false;
  }
}

export function remember(text: string, database: string, has_failed: boolean): void {
  if (text.trim() === "" || text.length > LENGTH_MAX || SECRET.test(text)) return;
  const entry = { text, database, has_failed, time: new Date().toISOString() };
  store("History", [entry, ...without("History", entry)].slice(0, ENTRIES_MAX));
}

export function History({ choose }: { choose: (entry: Entry) => void }): JSX.Element {
  const [list, setList] = useState<List>("History");
  const [filter, setFilter] = useState("");
  const [lastChange, setLastChange] = useState({ isStored: true });
  const change = (list: List, all: Entry[]): void => setLastChange({ isStored: store(list, all) });
  const saved = new Set(entries("Saved").map(id));

  const columns: Column<Entry>[] = [
    {
      title: "Statement",
      wide: true,
      cell: (own) => (
        <button class="plain link cut" title={own.text} onClick={() => choose(own)}>
          <code>{own.text}</code>
        </button>
      ),
    },
    { title: "Database", cell: (own) => own.database },
    {
      title: "Run",
      cell: (own) => (
        <>
          {moment(own.time)} {own.has_failed && <Badge tone="bad">failed</Badge>}
        </>
      ),
    },
    {
      title: "Keep",
      cell: (own) => (
        <span class="actions">
          {list === "History" && (
            <button disabled={saved.has(id(own))} onClick={() => change("Saved", [own, ...without("Saved", own)])}>
              Save
            </button>
          )}
          <button onClick={() => change(list, without(list, own))}>Remove</button>
        </span>
      ),
    },
  ];
  const tools = (
    <div class="tools">
      <Filter label="Find a query" value={filter} set={setFilter} />
      <Choice label="Queries" value={list} options={["History", "Saved"]} set={setList} />
    </div>
  );
  return (
    <Card title="Earlier queries" tools={tools}>
      {!lastChange.isStored && <Failure>The browser has no room for it.</Failure>}
      <Table
        columns={columns}
        rows={entries(list).filter((own) => matches(own.text, filter))}
        id={id}
        empty="There is no such query."
      />
    </Card>
  );
}
