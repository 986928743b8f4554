// The key space: a strip of spans for each table, and below it a lane for each node.

import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { query } from "../api";
import { bytes, count, nodeColor, plural } from "../format";
import { type Reading, type Requests, rates, read } from "../heat";
import { Loaded, useLive } from "../live";
import { Bar, Card, type Column, Filter, NodeName, Table, figure } from "../parts";
import { type Range, findTables, holds, isShared, sizesOf, spansOf } from "../spans";

/** A range with its first few spans. */
interface Summary {
  range_id: number;
  leader: number | null;
  spans: number;
  bytes: number;
  starts: string[];
}

type HotRange = Summary & Requests & { heat: number };

interface Lane {
  node_id: number;
  is_live: boolean;
}

/** A strip has so many cells at most. Beyond that a cell stands for several spans, and a click opens it. */
const CELLS_MAX = 48;
/** Only the spans of a page are fetched: a large cluster has millions. */
const PAGE_TABLES = 10;
const LANES_MAX = 12;
const SPANS_MAX = 6;
const HOTTEST_MAX = 5;

async function summaries(ranges: number[], signal: AbortSignal): Promise<Summary[]> {
  const sql = `SELECT range_id, leader, count(*) AS spans, sum(bytes) AS bytes, (array_agg(start_key))[1:${SPANS_MAX}] AS starts
    FROM sharddb.ranges WHERE range_id IN (${ranges.join()}) GROUP BY 1, 2`;
  return ranges.length > 0 ? query<Summary>(sql, { signal }) : [];
}

function starts(range: Summary): string {
  return range.starts.join(", ") + (range.spans > SPANS_MAX ? ", …" : "");
}

/** One span for each range. */
function distinct(spans: Range[]): Range[] {
  return [...new Map(spans.map((span) => [span.range_id, span])).values()];
}

function sum(spans: Range[], field: "bytes" | "heat"): number {
  return (field === "heat" ? distinct(spans) : spans).reduce((sum, span) => sum + span[field], 0);
}

function heatColor(heat: number): string {
  return `color-mix(in oklab, var(--hot) ${Math.min(Math.log10(1 + heat) * 25, 100)}%, var(--cold))`;
}

function Replicas({ ranges, lane }: { ranges: Range[]; lane: Lane }): JSX.Element {
  const share = (test: (range: Range) => boolean): number => ranges.filter(test).length / ranges.length;
  const node = lane.node_id;
  const [leads, holds] = [share((range) => range.leader === node), share((range) => range.replicas.includes(node))];
  const isLearner = ranges.some((range) => range.learners.includes(node));
  const isNonVoter = ranges.some((range) => range.non_voters.includes(node));
  const color = lane.is_live ? nodeColor(node) : "var(--bad)";
  const strength = lane.is_live ? 25 * holds + 75 * leads : 45 * holds;
  return (
    <i
      class={isLearner ? "learner" : isNonVoter ? "non-voter" : ""}
      style={{ color, background: `color-mix(in srgb, ${color} ${strength}%, transparent)` }}
    />
  );
}

function OtherSpans({ range }: { range: number }): JSX.Element | null {
  const own = useLive((signal) => summaries([range], signal), 0, [range]).data?.[0];
  return own && own.spans > 1 ? (
    <span>
      one of {own.spans} spans with {bytes(own.bytes)}, which begin at <code>{starts(own)}</code>
    </span>
  ) : null;
}

function Detail({ ranges }: { ranges: Range[] }): JSX.Element {
  const [first, last] = [ranges[0], ranges.at(-1)];
  const own = ranges.length === 1 ? first : undefined;
  return (
    <>
      <strong>{own ? `Range ${own.range_id}` : plural(distinct(ranges).length, "range")}</strong>
      <code>
        {first?.start_key} → {last?.end_key}
      </code>
      <span>
        {bytes(sum(ranges, "bytes"))}
        {ranges.some(isShared) && " with any other tables in it"} · {count(sum(ranges, "heat"))} requests/s
      </span>
      {own && (
        <span>
          on nodes {own.replicas.join(", ")} · led by {own.leader ?? "none"}
          {own.non_voters.length > 0 && ` · non-voters on ${own.non_voters.join(", ")}`}
        </span>
      )}
      {own && <OtherSpans range={own.range_id} />}
    </>
  );
}

interface StripProps {
  name: string;
  ranges: Range[];
  /** That of the table itself. */
  size?: number;
  lanes: Lane[];
}

function Strip({ name, ranges, size, lanes }: StripProps): JSX.Element {
  const [[from, to], setZoom] = useState([0, Infinity]);
  const [pointed, setPointed] = useState<number>();
  const shown = from < ranges.length ? ranges.slice(from, to) : ranges;
  const step = Math.ceil(shown.length / CELLS_MAX);
  const cells = Array.from({ length: Math.ceil(shown.length / step) }, (_, at) =>
    shown.slice(at * step, (at + 1) * step),
  );
  const weight = (spans: Range[]): number => Math.min(sum(spans, "bytes"), size ?? Infinity);
  const mean = cells.reduce((total, own) => total + weight(own), 0) / cells.length || 1;
  const isOwn = (spans: Range[]): boolean => name === "" || !spans.some(isShared);
  const total =
    size !== undefined && shown.length === ranges.length
      ? bytes(size)
      : `${isOwn(shown) ? "" : "at most "}${bytes(weight(shown))}`;
  const used =
    lanes.length <= LANES_MAX
      ? lanes
      : lanes.filter((lane) => shown.some((range) => range.replicas.includes(lane.node_id))).slice(0, LANES_MAX);
  const detail = pointed === undefined ? undefined : cells[pointed];

  const cell = (own: Range[], at: number): JSX.Element => {
    const [id, heat] = [own[0]?.range_id, Math.max(...own.map((range) => range.heat))];
    const label = own.length === 1 ? `Range ${id}` : `${own.length} spans from ${own[0]?.start_key}`;
    const open = (): void => (step > 1 ? setZoom([from + at * step, from + (at + 1) * step]) : setPointed(at));
    return (
      <button
        key={at}
        class="cell"
        style={{ flexGrow: 1 + (3 * weight(own)) / mean }}
        aria-label={label}
        onClick={open}
        onFocus={() => setPointed(at)}
        onPointerEnter={() => setPointed(at)}
      >
        <b style={{ background: heatColor(heat) }}>
          {cells.length <= 16 && (isOwn(own) ? bytes(sum(own, "bytes")) : "shared")}
        </b>
        {used.map((lane) => (
          <Replicas ranges={own} lane={lane} />
        ))}
      </button>
    );
  };

  const tools = (
    <span class="quiet">
      {shown.length < ranges.length && (
        <button class="plain link" onClick={() => setZoom([0, Infinity])}>
          Show all
        </button>
      )}{" "}
      {plural(distinct(shown).length, "range")} · {total} · {count(sum(shown, "heat"))} requests/s
    </span>
  );
  return (
    <Card title={name || "Catalog, and tables without a range of their own"} tools={tools}>
      <div class="strip">
        <div class="lanes">
          <b>{step > 1 ? `${step} in a cell` : "heat"}</b>
          {used.map((lane) => (
            <NodeName node={lane.node_id} />
          ))}
        </div>
        {cells.map(cell)}
      </div>
      <p class="detail" aria-live="polite">
        {detail && <Detail ranges={detail} />}
      </p>
    </Card>
  );
}

function Hottest({ ranges, total }: { ranges: HotRange[]; total: number }): JSX.Element {
  const columns: Column<HotRange>[] = [
    { title: "Range", cell: (range) => range.range_id },
    { title: "Begins at", wide: true, cell: (range) => <code title={starts(range)}>{starts(range)}</code> },
    { title: "Leader", cell: ({ leader }) => (leader === null ? "–" : <NodeName node={leader} />) },
    {
      title: "Share",
      number: (range) => range.heat,
      cell: ({ heat }) => <Bar share={heat / total} label={`${Math.round((100 * heat) / total)} %`} />,
    },
    figure("Reads/s", (range) => range.reads, count),
    figure("Writes/s", (range) => range.writes, count),
    figure("Size", (range) => range.bytes, bytes),
  ];
  return (
    <Card title="Hottest ranges">
      <div class="hottest">
        <Table columns={columns} rows={ranges} id={(range) => range.range_id} empty="No range has requests now." />
      </div>
    </Card>
  );
}

async function findHottest(
  all: [number, Requests][],
  signal: AbortSignal,
): Promise<{ ranges: HotRange[]; total: number }> {
  const busy = all.map(([id, own]) => ({ id, ...own, heat: own.reads + own.writes })).filter((own) => own.heat > 0);
  const top = busy.sort((a, b) => b.heat - a.heat).slice(0, HOTTEST_MAX);
  const found = await summaries(
    top.map((own) => own.id),
    signal,
  );
  return {
    ranges: top.flatMap((own) =>
      found.filter((range) => range.range_id === own.id).map((range) => ({ ...range, ...own })),
    ),
    total: busy.reduce((sum, own) => sum + own.heat, 0),
  };
}

export function Ranges(): JSX.Element {
  const [filter, setFilter] = useState("");
  const [wanted, setPage] = useState(0);
  const before = useRef<Reading | null>(null);

  const live = useLive(
    async (signal) => {
      // The first picture needs two readings too.
      if (!before.current) {
        before.current = await read(signal);
        await new Promise((resolve) => setTimeout(resolve, 500));
      }
      const [{ tables, beginnings }, lanes, requests] = await Promise.all([
        findTables(filter, signal),
        query<Lane>("SELECT node_id, is_live FROM sharddb.nodes WHERE roles ~ 'shard|reader' ORDER BY 1", { signal }),
        read(signal),
      ]);
      const heat = rates(before.current, requests);
      before.current = requests;

      const pages = Math.ceil(tables.length / PAGE_TABLES);
      const page = Math.max(Math.min(wanted, pages - 1), 0);
      const shown = tables.slice(page * PAGE_TABLES, (page + 1) * PAGE_TABLES);
      const [spans, sizes] = await Promise.all([spansOf(shown, beginnings, signal), sizesOf(shown, signal)]);
      for (const span of spans) {
        const own = heat.get(span.range_id);
        span.heat = own ? own.reads + own.writes : 0;
      }

      const strips = shown.map((table) => ({
        name: table.name,
        ranges: spans.filter((span) => holds(span, table)),
        size: sizes.get(table.name),
      }));
      const ids = new Set(spans.map((span) => span.range_id));
      const hottest = await findHottest(
        [...heat].filter(([id]) => filter === "" || ids.has(id)),
        signal,
      );
      return { strips: strips.filter((strip) => strip.ranges.length > 0), hottest, lanes, page, pages };
    },
    2000,
    [filter, wanted],
  );

  return (
    <>
      <div class="tools">
        <Filter label="Find a table" value={filter} set={setFilter} />
        <p class="legend">
          <span>width: size</span>
          <span>
            <i class="scale" />0 to 10,000 requests/s
          </span>
          <span>
            <i class="leader" />
            leader
          </span>
          <span>
            <i class="follower" />
            follower
          </span>
          <span>
            <i class="non-voter" />
            non-voter
          </span>
          <span>
            <i class="learner" />
            catching up
          </span>
          <span>
            <i class="dead" />
            node is down
          </span>
        </p>
      </div>
      <Loaded live={live}>
        {({ strips, hottest, lanes, page, pages }) => (
          <>
            <Hottest {...hottest} />
            {strips.map((strip) => (
              <Strip key={strip.name} {...strip} lanes={lanes} />
            ))}
            {strips.length === 0 && (
              <Card>
                <p class="empty">There is no table of this name.</p>
              </Card>
            )}
            {pages > 1 && (
              <p class="empty">
                <button disabled={page === 0} onClick={() => setPage(page - 1)}>
                  Previous
                </button>{" "}
                Page {page + 1} of {pages}{" "}
                <button disabled={page === pages - 1} onClick={() => setPage(page + 1)}>
                  Next
                </button>
              </p>
            )}
          </>
        )}
      </Loaded>
    </>
  );
}
