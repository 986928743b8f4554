//! One run of a job of `pg_cron`, in a session of its owner.

use crate::audit::redact;
use crate::common::api::{ConnectParams, TxnStatus};
use crate::common::quote::literal;
use crate::common::sink::RowCounter;
use crate::common::values::first_value;
use crate::session::{Failed, Session};
use crate::state::cancel::CancelToken;
use crate::state::engine::Engine;
use crate::state::guc::system;
use crate::state::session_state::oldest_superuser;
use catalog::Oid;
use futures::FutureExt;
use futures::channel::oneshot;
use jobs::{Claim, JobError, JobResult};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;
use types::{Datum, SqlError, SqlResult};

/// Pause between two attempts to record an outcome.
const RETRY: Duration = Duration::from_secs(1);

/// A row of `cron.job`.
#[derive(Clone)]
pub(super) struct CronJob {
    pub id: i64,
    pub schedule: String,
    command: String,
    host: String,
    database: String,
    user: String,
}

impl CronJob {
    /// By id.
    pub(super) async fn active(session: &mut Session) -> SqlResult<Vec<CronJob>> {
        let query = "SELECT jobid, schedule, command, nodename, database, username FROM cron.job WHERE active ORDER BY 1";
        Ok(session.rows_of_text(query).await?.iter().filter_map(|row| CronJob::of(row)).collect())
    }

    fn of(row: &[Datum]) -> Option<CronJob> {
        let Datum::Int8(id) = row[0] else { return None };
        let [schedule, command, host, database, user] = [1, 2, 3, 4, 5].map(|at| match &row[at] {
            Datum::Text(text) => text.to_string(),
            _ => String::new(),
        });
        Some(CronJob { id, schedule, command, host, database, user })
    }

    /// All rules of a login apply, but for authentication.
    async fn log_in(&self, engine: &Arc<Engine>) -> SqlResult<Session> {
        let (catalog, host) = (engine.catalog().current(), self.host.as_str());
        if !["", "localhost", "127.0.0.1", "::1"].contains(&host) && !host.starts_with('/') {
            return Err(SqlError::not_supported("jobs on other servers are not supported"));
        }
        if catalog.role_named(&self.user).is_some_and(|role| role.is_superuser)
            && !system::is_on(&catalog, "cron.enable_superuser_jobs")
        {
            return Err(crate::access::refused("cron.enable_superuser_jobs is off"));
        }

        let (user, database) = (self.user.clone(), self.database.clone());
        let options = vec![("application_name".to_owned(), "pg_cron".to_owned())];
        engine.connect(ConnectParams { user, database, options, ..ConnectParams::default() }).await
    }
}

/// A session for the tables of the extension.
pub(super) fn connect(engine: &Arc<Engine>, database: Oid) -> JobResult<Session> {
    let catalog = engine.catalog().current();
    let database = catalog.database(database).ok_or(JobError::Lost)?;
    let settings = [("application_name", "pg_cron scheduler"), ("search_path", "pg_catalog")];
    Ok(engine.connect_for_job((oldest_superuser(&catalog)?, database), false, &settings)?)
}

/// A run that has not started.
pub(super) struct Run {
    engine: Arc<Engine>,
    job: CronJob,
    session: SqlResult<Session>,
    /// The database and the id of its row in `cron.job_run_details`.
    details: Option<(Oid, i64)>,
}

/// Dropping it cancels the run.
pub(super) struct RunHandle {
    token: Option<Arc<CancelToken>>,
    /// Tells whether it has succeeded.
    outcome: oneshot::Receiver<bool>,
}

impl RunHandle {
    pub(super) fn cancel(&self) {
        self.token.iter().for_each(|token| token.terminate());
    }

    /// Once it has ended, whether it has succeeded. It answers only once.
    pub(super) fn take_outcome(&mut self) -> Option<bool> {
        self.outcome.try_recv().unwrap_or(Some(false))
    }
}

impl Drop for RunHandle {
    fn drop(&mut self) {
        self.cancel();
    }
}

impl Run {
    /// Writes its row in the scheduler's transaction.
    pub(super) async fn prepare(
        engine: &Arc<Engine>,
        scheduler: &mut Session,
        database: Oid,
        job: CronJob,
    ) -> SqlResult<Run> {
        let (session, mut details) = (job.log_in(engine).await, None);

        if system::is_on(&engine.catalog().current(), "cron.log_run") {
            let pid =
                session.as_ref().map_or("NULL".to_owned(), |own| own.process_id().to_string());
            let texts =
                [&job.database, &job.user, &job.command].map(|text| literal(text)).join(", ");
            let insert = format!(
                "INSERT INTO cron.job_run_details (jobid, job_pid, database, username, command, status, start_time) \
                 VALUES ({}, {pid}, {texts}, 'running', clock_timestamp()) RETURNING runid",
                job.id
            );
            if let Datum::Int8(id) = first_value(scheduler.rows_of_text(&insert).await?) {
                details = Some((database, id));
            }
        }
        Ok(Run { engine: engine.clone(), job, session, details })
    }

    /// Also answers the id of its job.
    pub(super) fn start(mut self, claim: &Claim) -> (i64, RunHandle) {
        let ((sender, outcome), id) = (oneshot::channel(), self.job.id);
        let token = self.session.as_ref().ok().map(Session::cancel_token);
        self.session.iter_mut().for_each(|session| session.work_for(claim));
        claim.client.clock().spawn_long(Box::pin(async move {
            let _ = sender.send(self.complete().await);
        }));
        (id, RunHandle { token, outcome })
    }

    /// True if it has succeeded.
    async fn complete(self) -> bool {
        let Run { engine, job: CronJob { id: job, command, user, database, .. }, session, details } =
            self;
        if system::is_on(&engine.catalog().current(), "cron.log_statement") {
            tracing::info!(target: "query", job, user, database, command = &*redact(&command).text, "a cron job starts");
        }

        let outcome = match session {
            Ok(session) => {
                let caught = AssertUnwindSafe(execute(session, &command)).catch_unwind().await;
                caught.unwrap_or_else(|_| Err("connection lost".to_owned()))
            }
            Err(error) => Err(format!("connection failed: {}", error.message)),
        };
        if let Err(error) = &outcome {
            tracing::warn!(job, error = error.lines().next(), "a cron job has failed");
        }

        let has_succeeded = outcome.is_ok();
        let Some((database, id)) = details else { return has_succeeded };
        let status = if has_succeeded { "succeeded" } else { "failed" };
        let update = format!(
            "UPDATE cron.job_run_details SET status = '{status}', return_message = {}, end_time = now() WHERE runid = {id}",
            literal(&outcome.unwrap_or_else(|error| error))
        );
        while record(&engine, database, &update).await.is_err_and(|error| error.is_transient())
            && engine.catalog().current().database(database).is_some()
        {
            engine.clock().sleep(RETRY).await;
        }
        has_succeeded
    }
}

async fn record(engine: &Arc<Engine>, database: Oid, update: &str) -> JobResult<()> {
    let mut session = connect(engine, database)?;
    let outcome = session.rows_of_text(update).await;
    session.close().await;
    Ok(outcome.map(drop)?)
}

/// Answers the `return_message`.
async fn execute(mut session: Session, command: &str) -> Result<String, String> {
    let mut sink = RowCounter::default();
    let outcome = match session.fire_login_triggers().await {
        Ok(_) => session.run_text(command, &mut sink).await,
        Err(error) => Err(error),
    };
    if let Err(error) = &outcome {
        session.log_error(error, Failed::Text(command));
    }
    let (is_cancelled, status) = (session.cancel_token().is_terminated(), session.status());
    session.close().await;

    match outcome {
        Err(_) if is_cancelled => Err("job canceled".to_owned()),
        Err(error) => Err(report(&error)),
        Ok(()) if status != TxnStatus::Idle => {
            Err("transaction left open, and rolled back".to_owned())
        }
        Ok(()) if sink.rows == 1 => Ok("1 row".to_owned()),
        Ok(()) if sink.rows > 0 || sink.tag == "SELECT 0" => Ok(format!("{} rows", sink.rows)),
        Ok(()) => Ok(sink.tag),
    }
}

/// An error as libpq prints it.
fn report(error: &SqlError) -> String {
    let fields = [("DETAIL", &error.detail), ("HINT", &error.hint), ("CONTEXT", &error.context)];
    let lines =
        fields.iter().filter_map(|(name, text)| Some(format!("{name}:  {}\n", text.as_ref()?)));
    format!("ERROR:  {}\n{}", error.message, lines.collect::<String>())
}
