// What the cluster's jobs say of it: whether it is a standby, and which cron jobs fail.

import type { JSX } from "preact";
import { duration, plural } from "./format";
import type { Tone } from "./parts";

export interface JobsReport {
  role: "primary" | "standby" | "demoted";
  replay: string | null;
  as_of: string | null;
  lag_seconds: number | null;
  failing_cron_jobs: number[];
}

/** That of the alert ShardDBStandbyBehind. */
const LAG_SECONDS_MAX = 120;

function role({ role, replay, as_of, lag_seconds: lag }: JobsReport): { tone: Tone; text: string } | null {
  if (role === "primary") return null;
  if (role === "demoted")
    return { tone: "bad", text: `This cluster is demoted and read-only: a standby has taken over as of ${as_of}.` };

  const state = lag === null ? "in its first load" : `${duration(1000 * lag)} behind its primary`;
  const problem = replay === "running" ? "" : ` Its replay is ${replay}: see Jobs.`;
  const isWell = problem === "" && (lag ?? 0) <= LAG_SECONDS_MAX;
  return { tone: isWell ? "quiet" : "warn", text: `This cluster is a read-only standby, ${state}.${problem}` };
}

/** Nothing for a primary whose cron jobs succeed. */
export function Role({ jobs }: { jobs: JobsReport }): JSX.Element {
  const [shown, failing] = [role(jobs), jobs.failing_cron_jobs.length];
  return (
    <>
      {shown && (
        <p class={`health ${shown.tone}`} role="status">
          {shown.text}
        </p>
      )}
      {failing > 0 && (
        <p class="health warn" role="status">
          The last run of {plural(failing, "cron job")} has failed. <a href="#cron">Show the errors</a>
        </p>
      )}
    </>
  );
}
