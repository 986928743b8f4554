const SHORT = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });
const COMPACT = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
const WHOLE = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });

/** A whole number is either exact, or has a unit that shows it to be rounded. */
export function count(value: number | null): string {
  return value === null ? "–" : (value < 1_000 ? SHORT : value < 10_000 ? WHOLE : COMPACT).format(value);
}

export function percent(share: number | null): string {
  return share === null ? "–" : `${SHORT.format(100 * share)} %`;
}

export function plural(value: number, word: string): string {
  return `${value.toLocaleString("en")} ${word}${value === 1 ? "" : "s"}`;
}

export function bytes(value: number | null): string {
  if (value === null) return "–";
  const power = Math.min(Math.floor(Math.log2(Math.max(value, 1)) / 10), 5);
  return `${SHORT.format(value / 1024 ** power)} ${["B", "kB", "MB", "GB", "TB", "PB"][power]}`;
}

export function duration(millis: number | null): string {
  if (millis === null) return "–";
  const units = [
    [86_400_000, "d"],
    [3_600_000, "h"],
    [60_000, "min"],
    [1_000, "s"],
  ] as const;
  const [size, unit] = units.find(([size]) => millis >= size) ?? [1, "ms"];
  return `${SHORT.format(Math.max(millis, 0) / size)} ${unit}`;
}

/** In the browser's zone, and in a form that SQL and `sharddb backup restore` read. */
export function moment(time: string | null, { isExact = false } = {}): string {
  const at = new Date(time ?? NaN);
  if (Number.isNaN(at.getTime())) return time ?? "–";
  const offset = -60_000 * at.getTimezoneOffset();
  const local = new Date(at.getTime() + offset).toISOString().slice(0, 19).replace("T", " ");
  const fraction = isExact ? (time?.match(/\.\d+/)?.[0] ?? "") : "";
  return `${local}${fraction}${offset < 0 ? "-" : "+"}${new Date(Math.abs(offset)).toISOString().slice(11, 16)}`;
}

/** The colour of a node on every page. */
export function nodeColor(node: number): string {
  return ["#3b82f6", "#14b8a6", "#a855f7", "#f59e0b", "#ec4899", "#84cc16", "#06b6d4", "#f97316"][(node + 7) % 8] ?? "";
}
