//! The worker of a subscription: it copies new tables, then applies the publisher's stream.
//!
//! **The publisher's position commits with the rows, under the job's epoch, and is confirmed only afterwards.** After
//! any error all begins again from the stored checkpoint, so a commit of unknown outcome is never applied twice.

mod copy;
mod snapshot;
mod statement;
mod stream;
mod truncate;

use crate::memory;
use crate::node::own_session::{self, OwnClient};
use crate::remote::{self, Connection, SETTINGS, identifier};
use base::BoxFuture;
use catalog::record::get_field;
use catalog::wire::Wire;
use catalog::{Oid, Subscription};
use jobs::{Claim, JobError, JobResult, Worker};
use replication::Lsn;
use replication::subscription::Progress;
use sql::{ConnectParams, Engine, Session};
use std::sync::{Arc, Weak};
use std::time::Duration;
use types::{SqlError, SqlResult, sqlstate};

/// Pause after an error that may pass, and after one that needs someone's help.
const RETRY: Duration = Duration::from_secs(1);
const RETRY_LATER: Duration = Duration::from_secs(5);

/// The engine owns its workers.
pub(crate) struct Subscriber(pub(crate) Weak<Engine>);

impl Worker for Subscriber {
    fn run(&self, claim: Claim) -> BoxFuture<'static, JobResult<()>> {
        let engine = self.0.upgrade();
        Box::pin(async move { work(engine.ok_or(JobError::Lost)?, claim).await })
    }
}

/// What lasts over the attempts of a run.
#[derive(Clone)]
struct Run {
    engine: Arc<Engine>,
    claim: Claim,
    subscription: Arc<Subscription>,
    database: String,
    /// Transactions up to this one commit one by one, so that an error stops only its own.
    careful_upto: Lsn,
    /// It is shown until there is progress.
    failure: Option<JobError>,
}

/// One connection to the publisher, and one session here.
struct Attempt<'a> {
    run: &'a mut Run,
    session: Session,
    progress: Progress,
}

/// No error ends a subscription.
async fn work(engine: Arc<Engine>, claim: Claim) -> JobResult<()> {
    let oid: Oid = get_field(&claim.job.argument)?;

    // DROP SUBSCRIPTION holds this lock while it needs the publisher's slot.
    let mut txn = jobs::rows::begin(&claim.client);
    catalog::store::lock(&mut txn, oid).await?;
    txn.rollback().await;

    engine.catalog().adopt(claim.client.now().await?, None).await?;
    let catalog = engine.catalog().current();
    let Some(subscription) = catalog.get::<Subscription>(oid).cloned() else { return Ok(()) };
    let database = catalog
        .database(subscription.database)
        .map(|database| database.name.clone())
        .unwrap_or_default();
    drop(catalog);

    // The slot keeps the changes meanwhile. Each ALTER begins another run.
    if claim.job.checkpoint::<Progress>()?.awaits_refresh {
        let message = "a restored subscription has no tables until ALTER SUBSCRIPTION ... REFRESH PUBLICATION";
        let error = JobError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message);
        claim.save(|job| job.note(&error)).await?;
        return std::future::pending().await;
    }

    let mut run =
        Run { engine, claim, subscription, database, careful_upto: Lsn(0), failure: None };
    loop {
        run.wait_while_demoted().await?;
        let was_careful = run.careful_upto;
        let error = match memory::statement(Box::pin(run.attempt())).await {
            Err(JobError::Lost) => return Err(JobError::Lost),
            Err(_) if run.engine.catalog().is_standby() => continue,
            Err(error) if run.careful_upto == was_careful => error,
            _ => continue,
        };

        tracing::warn!(subscription = run.subscription.name, %error, "a subscription will try again");
        run.claim.save(|job| count_error(job, &error)).await?;
        if run.subscription.disables_on_error && !error.is_transient() {
            run.alter("DISABLE").await;
        }

        // After an ALTER the publisher may not have released the slot yet.
        let may_pass = error.is_transient() || error.code() == sqlstate::OBJECT_IN_USE;
        tokio::time::sleep(if may_pass { RETRY } else { RETRY_LATER }).await;
        run.failure = Some(error);
    }
}

fn count_error(job: &mut jobs::Job, error: &JobError) {
    job.note(error);
    if let Ok(mut progress) = job.checkpoint::<Progress>() {
        let is_copied = progress.uncopied().next().is_none();
        match is_copied {
            true => progress.apply_errors += 1,
            false => progress.sync_errors += 1,
        }
        job.checkpoint = progress.to_bytes();
    }
}

fn demoted() -> JobError {
    let message = "a subscription does not run on a demoted cluster";
    JobError::new(sqlstate::READ_ONLY_SQL_TRANSACTION, message)
}

impl Run {
    /// Leaves the publisher's slot to the promoted standby.
    async fn wait_while_demoted(&self) -> JobResult<()> {
        if self.engine.catalog().is_standby() {
            self.claim.save(|job| job.note(&demoted())).await?;
        }
        while self.engine.catalog().is_standby() {
            tokio::time::sleep(RETRY).await;
        }
        Ok(())
    }

    /// Ends the run after a change that gives the job no new epoch, such as another owner or name.
    fn check_current(&self) -> JobResult<()> {
        let catalog = self.engine.catalog().current();
        let is_newer = |own: &Arc<Subscription>| own.version > self.subscription.version;
        match catalog.get(self.subscription.oid).is_some_and(is_newer) {
            true => Err(JobError::Lost),
            false => Ok(()),
        }
    }

    async fn attempt(&mut self) -> JobResult<()> {
        self.check_current()?;
        let mut progress = self.stored_progress().await?;
        if progress.uncopied().next().is_some() {
            self.copy_tables(progress.uncopied().collect()).await?;
            progress = self.stored_progress().await?;
        }

        let mut attempt = self.begin(progress).await?;
        let outcome = attempt.follow().await;
        attempt.session.close().await;
        outcome
    }

    /// The write excludes an earlier commit whose outcome is open.
    async fn stored_progress(&mut self) -> JobResult<Progress> {
        let (mut checkpoint, failure) = (Ok(Progress::default()), self.failure.take());
        let read = |job: &mut jobs::Job| {
            checkpoint = job.checkpoint();
            failure.inspect(|error| job.note(error));
        };
        self.claim.save(read).await?;
        checkpoint
    }

    async fn begin(&mut self, progress: Progress) -> JobResult<Attempt<'_>> {
        let mut session = self.engine.connect(self.login()).await?;
        session.become_subscriber();
        Ok(Attempt { run: self, session, progress })
    }

    /// As its owner, with the triggers and foreign keys of a replica.
    fn login(&self) -> ConnectParams {
        let own = [
            ("session_replication_role", "replica"),
            ("default_transaction_isolation", "read committed"),
            ("application_name", &self.subscription.name),
        ];
        let options = SETTINGS
            .into_iter()
            .chain(own)
            .map(|(name, value)| (name.to_owned(), value.to_owned()));

        let owner = self
            .engine
            .catalog()
            .current()
            .role(self.subscription.owner)
            .map(|role| role.name.clone());
        ConnectParams {
            user: owner.unwrap_or_default(),
            database: self.database.clone(),
            options: options.collect(),
            ..ConnectParams::default()
        }
    }

    /// Its commit ends this run, so it has a task of its own.
    async fn alter(&self, change: &str) {
        let (engine, database) = (self.engine.clone(), self.database.clone());
        let sql = format!("ALTER SUBSCRIPTION {} {change}", identifier(&self.subscription.name));
        if let Ok(Err(error)) =
            tokio::spawn(async move { own_session::run_in(&engine, &database, &sql).await }).await
        {
            tracing::warn!(
                subscription = self.subscription.name,
                change,
                error,
                "a subscription stays as it is"
            );
        }
    }
}

impl Attempt<'_> {
    /// Opens a replication connection.
    async fn connect(&mut self) -> SqlResult<Connection> {
        let (subscription, needs_password) = (&self.run.subscription, self.needs_password());
        remote::publisher(&subscription.connection, &subscription.name, needs_password).await
    }

    /// `password_required`, which PostgreSQL 15 lacks. It counts for an owner who is no superuser any more.
    fn needs_password(&self) -> bool {
        let (subscription, catalog) = (&self.run.subscription, self.run.engine.catalog().current());
        self.session.postgres_version().is_18()
            && !subscription.waives_password
            && catalog.role(subscription.owner).is_none_or(|owner| !owner.is_superuser)
    }

    /// With `run_as_owner = false`, the statements that follow run for the owner of their table. Without a table they
    /// run for that of the subscription.
    fn act_for_owner_of(&mut self, table: Option<&catalog::Table>) {
        if self.run.subscription.runs_as_table_owner {
            let catalog = self.run.engine.catalog().current();
            let owner =
                table.and_then(|table| catalog.role(table.owner)).filter(|role| !role.is_superuser);
            self.session.apply_as(owner.map(|role| role.oid));
        }
    }

    async fn run_sql(&mut self, sql: &str) -> SqlResult<()> {
        Box::pin(self.session.simple_query(&sql.into(), &mut OwnClient::default())).await
    }
}

/// A job keeps only the message of an error.
fn told(mut error: SqlError, context: &str) -> SqlError {
    let detail = error.detail.take().map(|detail| format!(" ({detail})")).unwrap_or_default();
    error.message = format!("{}{detail}, {context}", error.message);
    error
}
