import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { query } from "../api";
import { bytes, count, duration, moment } from "../format";
import { Failure, Loaded, useLive } from "../live";
import { Badge, Bar, Card, type Column, Table, type Tone, figure } from "../parts";

interface Job {
  id: string;
  kind: string;
  description: string;
  state: string;
  progress: number | null;
  bytes_done: number;
  as_of: string | null;
  restorable_from: string | null;
  next_run: string | null;
  /** Milliseconds since `as_of`. */
  lag: number | null;
  created: string;
  error: string | null;
}

interface Command {
  pid: number;
  command: string | null;
  datname: string;
  done: number | null;
  total: number | null;
}

const JOBS = `SELECT job_id::text AS id, kind, description, state, progress, bytes_done, as_of, created, error,
    restorable_from, next_run, 1000 * extract(epoch FROM now() - as_of) AS lag
  FROM sharddb.jobs ORDER BY finished IS NULL DESC, created DESC`;
const COMMANDS = `SELECT pid, command, datname, tuples_done AS done, tuples_total AS total FROM pg_stat_progress_create_index
  UNION ALL SELECT pid, command, datname, tuples_processed, NULL FROM pg_stat_progress_copy`;

const TONES: Record<string, Tone> = { running: "good", paused: "warn", reverting: "warn", failed: "bad" };

/** The server refuses to cancel these: they end with a promotion, or with their schedule. */
const ONLY_PAUSED = ["standby", "cron", "row expiry"];

const COMMAND_COLUMNS: Column<Command>[] = [
  { title: "Process", cell: (own) => own.pid },
  { title: "Command", wide: true, cell: (own) => own.command ?? "hidden" },
  { title: "Database", cell: (own) => own.datname },
  {
    title: "Rows",
    number: (own) => own.done,
    cell: ({ done, total }) => (total ? <Bar share={(done ?? 0) / total} label={count(done)} /> : count(done)),
  },
];

function progress(job: Job): JSX.Element | string {
  if (job.next_run !== null && job.state === "running") return `due ${moment(job.next_run)}`;

  // A standby, and a backup that goes on after its first layer, have no end to come near.
  if (["backup", "standby"].includes(job.kind) && job.as_of !== null && job.state !== "succeeded")
    return ["running", "paused"].includes(job.state) ? `${duration(job.lag)} behind` : "–";
  return job.progress === null ? "–" : <Bar share={job.progress} label={`${Math.round(100 * job.progress)} %`} />;
}

function remarks({ restorable_from: from, as_of: to, state, error }: Job): JSX.Element | null {
  if (to === null && error === null) return null;

  // Its place may have been pruned since it last looked.
  const can = { running: "Can restore", succeeded: "Has backed up" }[state] ?? "When it stopped, it could restore";

  // A restore needs the exact time.
  const time = (own: string): JSX.Element => <time dateTime={own}>{moment(own, { isExact: true })}</time>;
  return (
    <>
      {to !== null && (
        <div class="quiet">
          {from === null ? (
            "As of "
          ) : from === to ? (
            `${can} `
          ) : (
            <>
              {can} each moment from {time(from)} to{" "}
            </>
          )}
          {time(to)}
        </div>
      )}
      {error !== null && <div class="problem">{error}</div>}
    </>
  );
}

export function Jobs(): JSX.Element {
  const [error, setError] = useState<string>();
  const jobs = useLive((signal) => query<Job>(JOBS, { signal }), 2000);
  const commands = useLive((signal) => query<Command>(COMMANDS, { signal }), 2000);

  const order = (job: Job, word: "Pause" | "Resume" | "Cancel"): JSX.Element => {
    const give = (): void => {
      const risk = job.kind === "demotion" ? " This cluster will take writes beside the promoted standby." : "";
      if (word === "Cancel" && !confirm(`Cancel this ${job.kind}?${risk}`)) return;
      setError(undefined);
      query(`SELECT sharddb.${word}_job($1)`, { params: [job.id] }).then(jobs.refresh, (error: Error) =>
        setError(error.message),
      );
    };
    return <button onClick={give}>{word}</button>;
  };
  const columns: Column<Job>[] = [
    { title: "Job", cell: (job) => job.id },
    { title: "Kind", cell: (job) => <span title={`Begun ${moment(job.created)}`}>{job.kind}</span> },
    { title: "Of", wide: true, cell: (job) => <code class="wrapped">{job.description}</code> },
    {
      title: "State",
      cell: (job) => (
        <Badge tone={job.state === "running" && job.error ? "warn" : (TONES[job.state] ?? "quiet")}>{job.state}</Badge>
      ),
    },
    { title: "Progress", cell: progress },
    figure("Data", (job) => job.bytes_done, bytes),
    {
      title: "Control",
      cell: (job) =>
        job.kind !== "subscription" &&
        ["running", "paused"].includes(job.state) && (
          <span class="actions">
            {order(job, job.state === "paused" ? "Resume" : "Pause")}
            {!ONLY_PAUSED.includes(job.kind) && order(job, "Cancel")}
          </span>
        ),
    },
  ];

  return (
    <>
      {error !== undefined && <Failure>{error}</Failure>}
      <Card title="Background jobs">
        <Loaded live={jobs}>
          {(all) => (
            <Table
              columns={columns}
              rows={all}
              id={(job) => job.id}
              empty="There is no job that you may see. Start a backup with: sharddb backup create"
              below={remarks}
            />
          )}
        </Loaded>
      </Card>
      <Card title="Statements in progress">
        <Loaded live={commands}>
          {(all) => (
            <Table
              columns={COMMAND_COLUMNS}
              rows={all}
              id={(own) => own.pid}
              empty="No COPY or index build is running."
            />
          )}
        </Loaded>
      </Card>
    </>
  );
}
