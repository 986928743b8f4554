//! Searches for a *witness*: an order of a trace's statements in which PostgreSQL gives the same results.
//!
//! **What was answered before something else was sent stays before it.** A victim is made to fail where it has failed;
//! whether it had to, is the question of [`super::cause`].

use super::history::{Statement, Step};
use super::player::{PlayOptions, Player};
use super::spec::Level;
use super::trace::{
    Call, DEADLOCK, LOCK_NOT_AVAILABLE, Outcome, SERIALIZATION_FAILURE, Trace, Transaction,
};

/// PostgreSQL's own waiters race when they wake together, so a search that fails is repeated.
const SEARCHES: usize = 2;

/// Where a play parts from the trace.
struct Mismatch {
    /// So many statements of the order have decided it.
    prefix: usize,
    /// The event of the trace.
    event: usize,
    description: String,
}

/// Finds an order of the waiters with the trace's results, or describes where the closest ones part from it.
pub(super) async fn order_of_waiters(
    postgres: &mut Player<'_>,
    level: Level,
    trace: &Trace,
) -> Result<(), Vec<String>> {
    search(postgres, level, trace, None).await
}

/// True if the statements up to an event deadlock on PostgreSQL too, in some order of the waiters.
pub(super) async fn deadlock(
    postgres: &mut Player<'_>,
    level: Level,
    trace: &Trace,
    event: usize,
) -> bool {
    search(postgres, level, trace, Some(event)).await.is_ok()
}

async fn search(
    postgres: &mut Player<'_>,
    level: Level,
    trace: &Trace,
    deadlock_at: Option<usize>,
) -> Result<(), Vec<String>> {
    let mut calls = trace.calls();
    let is_victim = |call: &Call<'_>| match call.outcome.class() {
        DEADLOCK => deadlock_at.is_none_or(|event| call.answered < event),
        SERIALIZATION_FAILURE => level == Level::Serializable,
        _ => false,
    };
    calls.iter_mut().filter(|call| is_victim(call)).for_each(|call| call.sent = call.answered);

    // BEGIN alone does nothing, so its place does not matter.
    let precedes = |a: usize, b: usize| {
        calls[a].answered < calls[b].sent || a < b && calls[a].statement.sql == "BEGIN"
    };
    let orders = linear_extensions(calls.len(), &precedes);

    // SERIALIZABLE is REPEATABLE READ with more victims, and PostgreSQL must not choose others.
    let level = if level == Level::Serializable { Level::Repeatable } else { level };
    let mut mismatches: Vec<Mismatch> = Vec::new();
    for _ in 0..SEARCHES {
        let mut refuted: Vec<&[usize]> = Vec::new();
        for order in &orders {
            if refuted.iter().any(|prefix| order.starts_with(prefix)) {
                continue;
            }
            let ordered: Vec<Call<'_>> = order.iter().map(|place| calls[*place]).collect();
            let played = play(postgres, level, &ordered, &is_victim).await;
            let Some(mismatch) = compare(trace, &ordered, &played, deadlock_at) else {
                return Ok(());
            };
            refuted.push(&order[..mismatch.prefix.min(order.len())]);
            mismatches.push(mismatch);
        }
    }

    let furthest = mismatches.iter().map(|own| own.event).max();
    mismatches.retain(|own| Some(own.event) == furthest);
    Err(mismatches.into_iter().map(|own| own.description).collect())
}

/// The first mismatch of a play, in which event and place in the order have the same number until then.
fn compare(
    trace: &Trace,
    ordered: &[Call<'_>],
    played: &Trace,
    deadlock_at: Option<usize>,
) -> Option<Mismatch> {
    let answers = played.calls();
    let due = |event| ordered.iter().position(|next| next.sent > event).unwrap_or(ordered.len());
    let mismatch = |call: &Call<'_>| {
        let due = due(call.answered);
        let (step, outcome) = match call.among(&answers) {
            Some(own) if own.answered < due => (own.answered, own.outcome),
            _ => (due, &Outcome::Waits),
        };
        let description = call.differs_from(outcome);
        let mismatch = Mismatch { prefix: step + 1, event: call.answered, description };
        (outcome != call.outcome).then_some(mismatch)
    };
    let judged = ordered.iter().filter(|call| deadlock_at.is_none_or(|at| call.answered < at));
    if let Some(first) = judged.filter_map(mismatch).min_by_key(|own| own.prefix) {
        return Some(first);
    }

    let (holds, prefix) = match deadlock_at {
        None => (played.final_rows == trace.final_rows, ordered.len()),
        Some(event) => {
            let is_new =
                |own: &&Call<'_>| own.among(ordered).is_some_and(|it| it.answered >= event);
            let mut in_time = answers.iter().filter(is_new).filter(|own| own.answered < due(event));
            (in_time.any(|own| own.outcome.class() == DEADLOCK), due(event) + 1)
        }
    };
    (!holds).then(|| Mismatch { prefix, event: usize::MAX, description: "other final rows".into() })
}

/// True if the committed transactions, one after the other, give the same answers and rows.
pub(super) async fn serial_order_of_commits(postgres: &mut Player<'_>, trace: &Trace) -> bool {
    let mut committed = trace.transactions();
    committed.retain(Transaction::has_committed);
    serial(postgres, Level::Serializable, &committed, trace).await
}

/// The same for all transactions.
pub(super) async fn serial_order(postgres: &mut Player<'_>, level: Level, trace: &Trace) -> bool {
    serial(postgres, level, &trace.transactions(), trace).await
}

async fn serial(
    postgres: &mut Player<'_>,
    level: Level,
    units: &[Transaction<'_>],
    trace: &Trace,
) -> bool {
    // Such a conflict tells nothing about the rows.
    let conflicts = [SERIALIZATION_FAILURE, DEADLOCK, LOCK_NOT_AVAILABLE];
    let is_victim = |call: &Call<'_>| conflicts.contains(&call.outcome.class());

    // Who has waited for DDL must not act on what was before it.
    let has_ddl = postgres.spec.has_ddl;
    let precedes = |a: usize, b: usize| {
        units[a].precedes(&units[b]) || has_ddl && units[a].has_delayed(&units[b])
    };
    for order in linear_extensions(units.len(), &precedes) {
        let calls: Vec<Call<'_>> = order.iter().flat_map(|at| &units[*at].0).copied().collect();
        let played = play(postgres, level, &calls, &is_victim).await;
        let outcomes = played.calls().into_iter().map(|call| call.outcome);
        if played.final_rows == trace.final_rows && outcomes.eq(calls.iter().map(|own| own.outcome))
        {
            return true;
        }
    }
    false
}

async fn play(
    postgres: &mut Player<'_>,
    level: Level,
    calls: &[Call<'_>],
    is_victim: &dyn Fn(&Call<'_>) -> bool,
) -> Trace {
    let step = |call: &Call<'_>| {
        let mut statement: Statement = call.statement.clone();
        if is_victim(call) {
            let end = if statement.kind == "COMMIT" { "ROLLBACK; " } else { "" };
            statement.sql =
                format!("{end}DO $$ BEGIN RAISE SQLSTATE '{}'; END $$", call.outcome.class());
        }
        Step::Send(vec![statement])
    };
    let steps: Vec<Step> = calls.iter().map(step).collect();
    postgres.play(level, &steps, PlayOptions::default()).await
}

/// All orders of so many things that agree with a partial order, lexicographically.
fn linear_extensions(count: usize, precedes: &dyn Fn(usize, usize) -> bool) -> Vec<Vec<usize>> {
    let mut orders = vec![Vec::new()];
    for _ in 0..count {
        let mut longer = Vec::new();
        for order in &orders {
            let rest = || (0..count).filter(|one| !order.contains(one));
            let minimal = rest().filter(|one| !rest().any(|other| precedes(other, *one)));
            longer.extend(minimal.map(|one| [&order[..], &[one]].concat()));
        }
        orders = longer;
    }
    orders
}
