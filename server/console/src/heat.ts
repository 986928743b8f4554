// Requests a second of each range, from two readings of the replicas' counters.

import { query } from "./api";

export interface Requests {
  reads: number;
  writes: number;
}

export interface Reading {
  time: number;
  replicas: (Requests & { range_id: number; node_id: number })[];
}

export async function read(signal: AbortSignal): Promise<Reading> {
  const replicas = await query<Reading["replicas"][number]>("TABLE sharddb.range_requests", { signal });
  return { time: performance.now(), replicas };
}

/** By range. */
export function rates(before: Reading, now: Reading): Map<number, Requests> {
  const earlier = new Map(before.replicas.map((own) => [`${own.range_id} ${own.node_id}`, own]));
  const [seconds, all] = [(now.time - before.time) / 1000, new Map<number, Requests>()];
  for (const own of now.replicas) {
    // Its node may have missed the first reading, or restarted since.
    const old = earlier.get(`${own.range_id} ${own.node_id}`) ?? own;
    const rate = (kind: keyof Requests): number =>
      (all.get(own.range_id)?.[kind] ?? 0) + Math.max(own[kind] - old[kind], 0) / seconds;
    all.set(own.range_id, { reads: rate("reads"), writes: rate("writes") });
  }
  return all;
}
