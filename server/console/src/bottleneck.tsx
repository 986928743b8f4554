// What limits the cluster now?

import type { JSX } from "preact";
import { query } from "./api";
import { useLive } from "./live";

const TITLES = {
  none: "Nothing limits the cluster now.",
  disk: "A disk limits the cluster.",
  leader_writes: "The writes of one leader limit the cluster.",
  processor: "Processors limit the cluster.",
};

interface Limit {
  resource: keyof typeof TITLES;
  detail: string;
  hint: string | null;
}

export function Bottleneck(): JSX.Element | null {
  const live = useLive((signal) => query<Limit>("SELECT * FROM sharddb.bottleneck", { signal }), 5000);
  const limit = live.error === undefined ? live.data?.[0] : undefined;
  if (!limit) return null;
  return (
    <p class={`health ${limit.resource === "none" ? "quiet" : "warn"}`}>
      {TITLES[limit.resource]} {limit.detail} {limit.hint}
    </p>
  );
}
