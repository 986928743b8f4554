import type { JSX } from "preact";
import { query } from "../api";
import { count, duration, moment } from "../format";
import { Loaded, useLive } from "../live";
import { Badge, Card, type Column, Table, type Tone, figure } from "../parts";

interface Run {
  jobid: number;
  runid: number | null;
  jobname: string | null;
  command: string;
  status: string | null;
  return_message: string | null;
  start_time: string | null;
  millis: number | null;
}

/** With its last run. */
interface Job extends Run {
  schedule: string;
  active: boolean;
  client: string;
  runs: number | null;
  failures: number | null;
}

const RUN = "runid, status, return_message, start_time, 1000 * extract(epoch FROM end_time - start_time) AS millis";
const JOBS = `SELECT j.jobid, jobname, j.command, schedule, active, concat(j.username, '@', j.database) AS client, runs, failures, ${RUN}
  FROM cron.job j LEFT JOIN (
    SELECT jobid, max(runid) AS last, count(*) AS runs, count(*) FILTER (WHERE status = 'failed') AS failures
    FROM cron.job_run_details GROUP BY 1) s ON s.jobid = j.jobid
  LEFT JOIN cron.job_run_details r ON r.runid = s.last ORDER BY j.jobid`;
const FAILED = `SELECT r.jobid, jobname, r.command, ${RUN} FROM cron.job_run_details r LEFT JOIN cron.job j ON j.jobid = r.jobid
  WHERE status = 'failed' ORDER BY runid DESC LIMIT 200`;
const DATABASE = "SELECT datname FROM pg_database WHERE datname = current_setting('cron.database_name')";
const EXTENSION = "SELECT extname FROM pg_extension WHERE extname = 'pg_cron'";

const TONES: Record<string, Tone> = { succeeded: "good", failed: "bad" };

const NAME: Column<Run> = { title: "Job", cell: (own) => `${own.jobid} ${own.jobname ?? ""}` };
const COMMAND: Column<Run> = {
  title: "Command",
  wide: true,
  cell: (own) => <code title={own.command}>{own.command}</code>,
};

const JOB_COLUMNS: Column<Job>[] = [
  NAME,
  {
    title: "Schedule",
    cell: (job) => (job.active ? <code>{job.schedule}</code> : <Badge tone="quiet">inactive</Badge>),
  },
  COMMAND,
  { title: "As", cell: (job) => job.client },
  { title: "Last run", cell: (job) => moment(job.start_time) },
  { title: "Outcome", cell: ({ status }) => status && <Badge tone={TONES[status] ?? "quiet"}>{status}</Badge> },
  figure("Runs", (job) => job.runs, count),
  figure("Failed", (job) => job.failures, count),
];

const RUN_COLUMNS: Column<Run>[] = [
  { title: "Time", cell: (run) => moment(run.start_time) },
  NAME,
  COMMAND,
  figure("Took", (run) => run.millis, duration),
];

/** Null without the extension. */
async function load(signal: AbortSignal): Promise<[Job[], Run[]] | null> {
  const database = (await query<{ datname: string }>(DATABASE, { signal }))[0]?.datname;
  const options = { signal, database };
  if (database === undefined || (await query(EXTENSION, options)).length === 0) return null;
  return Promise.all([query<Job>(JOBS, options), query<Run>(FAILED, options)]);
}

function problem({ status, return_message }: Run): JSX.Element | false {
  return status === "failed" && <span class="problem">{return_message}</span>;
}

export function Cron(): JSX.Element {
  // Each load reads all runs.
  const live = useLive(load, 15_000);
  return (
    <Loaded live={live}>
      {(found) => (
        <>
          <Card title="Jobs of pg_cron">
            <Table
              columns={JOB_COLUMNS}
              rows={found?.[0] ?? []}
              id={(job) => job.jobid}
              empty={found ? "There is no job that you may see." : "To schedule statements: CREATE EXTENSION pg_cron"}
              below={problem}
            />
          </Card>
          {found && (
            <Card title="The latest failed runs">
              <Table
                columns={RUN_COLUMNS}
                rows={found[1]}
                id={(run) => run.runid ?? 0}
                empty="No run that you may see has failed."
                below={problem}
              />
            </Card>
          )}
        </>
      )}
    </Loaded>
  );
}
