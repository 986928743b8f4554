//! One statement's work inside a transaction, for everything that reads or writes.

use super::notices::sending_notices;
use super::query;
use super::reading::Reading;
use crate::common::sink::{Format, RowSink};
use crate::common::tag::CommandTag;
use crate::copy;
use crate::prepare::planning::CachedPlan;
use crate::prepare::prepared::Statement;
use crate::resolve::statement_context::view_at;
use crate::state::inputs::Inputs;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use crate::utility::Command;
use grammar::ast;
use plan::Plan;
use plan::physical::Awaited;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use types::{Datum, SqlError, SqlResult};

/// How often a statement is run again after a conflict before the client hears of it.
pub(crate) const ATTEMPTS_MAX: u32 = 100;
/// First pause between attempts; doubles up to [`BACKOFF_MAX`].
pub(crate) const BACKOFF_MIN: Duration = Duration::from_millis(1);
pub(crate) const BACKOFF_MAX: Duration = Duration::from_millis(100);

/// How rows of a statement are sent.
#[derive(Clone, Copy)]
pub(crate) struct Output<'a> {
    /// RowDescription comes first (simple query).
    pub announce: bool,
    pub formats: &'a [Format],
}

impl Output<'static> {
    /// As the simple protocol sends rows.
    pub(crate) const SIMPLE: Output<'static> = Output { announce: true, formats: &[] };
}

/// Something to do in a transaction.
pub(crate) enum Job<'a> {
    /// Run a plan to its end.
    Plan {
        statement: &'a Statement,
        /// `None`: plan it (again) first.
        planned: Option<Arc<CachedPlan>>,
        params: &'a Arc<[Datum]>,
        output: Output<'a>,
    },
    /// Begin to read a plan piece by piece, with its first batch if rows are wanted.
    Open {
        statement: &'a Statement,
        planned: Option<Arc<CachedPlan>>,
        params: &'a Arc<[Datum]>,
        wanted: u64,
    },
    /// Read on, one batch.
    Part { reading: Option<Box<Reading>>, wanted: u64 },
    /// Run the login triggers.
    Login,
    /// Everything else that needs a transaction.
    Command { statement: &'a Statement, params: &'a [Datum] },
}

/// What a job came to.
pub(crate) enum JobResult {
    /// It is complete; the tag.
    Tag(CommandTag),
    /// A batch of a plan that is read piece by piece, and the plan.
    Batch { reading: Box<Reading>, rows: VecDeque<Vec<Datum>> },
}

impl Job<'_> {
    /// Whether an attempt of a statement that stands alone keeps its transaction after a conflict. The first one does if
    /// it may draw from sequences, whose values the next one can then use.
    pub(crate) fn retries_in_place(&self, attempt: u32) -> bool {
        let Job::Plan { planned, .. } = self else { return false };
        let has_effects =
            |plan: &Plan| plan.may_restart && plan.awaited.iter().any(Awaited::is_volatile);
        attempt > 1 || planned.as_ref().is_some_and(|planned| has_effects(&planned.plan))
    }

    /// True for LOCK TABLE.
    pub(crate) fn is_lock(&self) -> bool {
        let Job::Command { statement, .. } = self else { return false };
        matches!(statement.command(), Some(Command(ast::Statement::Lock(_))))
    }

    /// Another attempt sees another catalog, so it needs another plan.
    pub(crate) fn plan_again(&mut self) {
        if let Job::Plan { planned, .. } | Job::Open { planned, .. } = self {
            *planned = None;
        }
    }
}

// The work of a job in an open transaction.

pub(crate) async fn work(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    job: &mut Job<'_>,
    is_alone: bool,
    sink: &mut dyn RowSink,
) -> SqlResult<JobResult> {
    match job {
        Job::Plan { statement, planned, params, output } => {
            let values = (*params, output.announce);
            let (planned, params) =
                plan_of(shared, transaction, statement, planned.take(), values)?;
            // A run is large, and would be copied out of a result.
            planned.check()?;
            let (audit, settings) = (planned.audit(&params)?, shared.settings());
            let planned = match planned.key_queries() {
                [] => planned,
                _ => {
                    super::key_queries::pruned(transaction, planned, &params, &settings, false)
                        .await?
                }
            };
            let planned = planned.instance(&params, &settings)?.unwrap_or(planned);
            let mut run = planned.start_for(false, params, settings);
            run.audit = audit;
            query::run_plan(shared, transaction, &mut run, *output, is_alone, sink)
                .await
                .map(JobResult::Tag)
        }
        Job::Open { statement, planned, params, wanted } => {
            let (planned, params) =
                plan_of(shared, transaction, statement, planned.take(), (params, false))?;
            let mut reading =
                Box::pin(Reading::open_for(shared, transaction, &planned, &params, *wanted))
                    .await?;
            let rows = if *wanted > 0 {
                reading.next(transaction, *wanted).await?
            } else {
                VecDeque::new()
            };
            Ok(JobResult::Batch { reading, rows })
        }
        Job::Part { reading, wanted } => {
            let Some(mut reading) = reading.take() else {
                return Err(SqlError::internal("a paused query was run twice"));
            };

            let rows = reading.next(transaction, *wanted).await?;
            Ok(JobResult::Batch { reading, rows })
        }
        Job::Login => {
            Box::pin(crate::routine::events::fire_login(shared, transaction)).await?;
            Ok(JobResult::Tag(CommandTag::Text(String::new())))
        }
        Job::Command { statement, params } => {
            let tag = Box::pin(command(shared, transaction, statement, params, sink)).await?;
            if shared.domain_checks.has_any() {
                super::domain_condition::settle(shared, transaction).await?;
            }
            Ok(JobResult::Tag(CommandTag::Text(tag)))
        }
    }
}

/// The plan of a statement, made now where the job has none, and its parameters. See [`Statement::replan`].
fn plan_of(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    statement: &Statement,
    known: Option<Arc<CachedPlan>>,
    values: (&Arc<[Datum]>, bool),
) -> SqlResult<(Arc<CachedPlan>, Arc<[Datum]>)> {
    if let Some(planned) = known {
        return Ok((planned, values.0.clone()));
    }
    let snapshot = transaction.old_snapshot(shared);
    let view = Arc::new(view_at(shared, Some(transaction), snapshot));
    statement.replan(&view, &shared.settings(), values)
}

async fn command(
    shared: &Arc<SessionState>,
    transaction: &mut Transaction,
    statement: &Statement,
    params: &[Datum],
    sink: &mut dyn RowSink,
) -> SqlResult<String> {
    shared.check_read_at()?;

    match statement.command() {
        Some(Command(ast::Statement::Copy(ast))) => {
            copy::run(shared, transaction, ast, &statement.sql, sink).await
        }
        Some(command) => {
            let inputs = Inputs::Parameters(&statement.declared, params);
            sending_notices(
                shared,
                sink,
                Box::pin(command.run(shared, transaction, &statement.sql, inputs)).as_mut(),
            )
            .await
        }
        None => Err(SqlError::internal("an empty query has no work")),
    }
}
