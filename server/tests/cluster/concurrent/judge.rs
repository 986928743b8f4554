//! Compares ShardDB's trace of a history with PostgreSQL's.
//!
//! They have to be equal up to a point at which PostgreSQL has a choice itself: the victim of a deadlock, the winner
//! among waiters that wake together, and who fails at SERIALIZABLE. **From there on a [`witness`] has to give the
//! same results, and each abort needs a [`cause`].**

use super::player::Player;
use super::spec::Level;
use super::trace::{DEADLOCK, Event, Outcome, SERIALIZATION_FAILURE, Trace};
use super::{cause, witness};

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Equal,
    /// They part at such a point, and the rest is explained.
    Choice(&'static str),
    /// `statement: PostgreSQL's outcome -> ShardDB's`, or what else is wrong. There are several descriptions of one
    /// difference if several witnesses come equally close.
    Difference(Vec<String>),
}

/// One history, and what both servers have made of it.
#[derive(Clone, Copy)]
pub(super) struct Case<'a> {
    pub(super) level: Level,
    /// PostgreSQL serves its waiters in the order of their arrival.
    pub(super) is_fifo: bool,
    pub(super) theirs: &'a Trace,
    pub(super) ours: &'a Trace,
}

pub(super) async fn verdict(postgres: &mut Player<'_>, case: Case<'_>) -> Verdict {
    if case.theirs == case.ours {
        return Verdict::Equal;
    }
    let explained = match postgres.spec.has_ddl {
        true => explain_ddl(postgres, case).await,
        false => explain_rows(postgres, case).await,
    };
    explained.map_or_else(Verdict::Difference, Verdict::Choice)
}

/// The name of a choice, or the descriptions of a difference.
type Explanation = Result<&'static str, Vec<String>>;

async fn explain_rows(postgres: &mut Player<'_>, case: Case<'_>) -> Explanation {
    let choice = first_choice(case).map_err(|difference| vec![difference])?;
    witness::order_of_waiters(postgres, case.level, case.ours).await?;
    cause::of_deadlocks(postgres, case).await?;
    if case.level == Level::Serializable {
        cause::of_serialization_failures(postgres, case.ours).await?;
    }
    Ok(choice)
}

/// Statements with DDL lock several tables in turn, so their witness is an order of whole transactions.
async fn explain_ddl(postgres: &mut Player<'_>, case: Case<'_>) -> Explanation {
    let Case { level, theirs, ours, .. } = case;
    if let Some(victim) = ours.find(DEADLOCK).filter(|_| theirs.find(DEADLOCK).is_none()) {
        return Err(vec![format!("{}: no deadlock -> {DEADLOCK}", victim.kind)]);
    }

    // Other waits may be accepted, but they must not hide other results.
    let (choice, other) = (first_choice(case), other_result(theirs, ours));
    if let Some(difference) = &other {
        if !witness::serial_order(postgres, level, ours).await {
            return Err(vec![format!("{difference}, in no serial order")]);
        }
        cause::of_serialization_failures(postgres, ours).await?;
    }
    choice.map_err(|first| match other {
        Some(other) if other != first => vec![format!("{first}, then {other}")],
        _ => vec![first],
    })
}

/// The first result that is not PostgreSQL's, whoever has waited.
fn other_result(theirs: &Trace, ours: &Trace) -> Option<String> {
    let expected = theirs.calls();
    let other = ours.calls().into_iter().find_map(|call| {
        let outcome = call.among(&expected).map_or(&Outcome::Waits, |own| own.outcome);
        (outcome != call.outcome).then(|| call.differs_from(outcome))
    });
    other.or_else(|| (theirs.final_rows != ours.final_rows).then(|| "other final rows".into()))
}

/// The choice at which the traces part, or else their first difference.
fn first_choice(case: Case<'_>) -> Result<&'static str, String> {
    let Case { level, is_fifo, theirs, ours } = case;
    let Some(step) = theirs.events.iter().zip(&ours.events).position(|(a, b)| a != b) else {
        return if theirs.has_race() {
            Ok("another winner of a race")
        } else {
            Err("other final rows".into())
        };
    };

    // The traces were equal so far, so both events have the same statements.
    let (expected, found) = (&theirs.events[step], &ours.events[step]);
    let counts = |class| [expected, found].map(|event| count(event, class));
    if counts(DEADLOCK).iter().all(|victims| *victims > 0) {
        return Ok("another victim of a deadlock");
    }
    if level == Level::Serializable && counts(SERIALIZATION_FAILURE) != [0, 0] {
        return Ok("other serialization failures");
    }

    let waiters =
        theirs.events[..step].last().map_or(0, |before| count(before, Outcome::Waits.class()));
    if !is_fifo && !leaves_compatible_waiter(expected, found) {
        if waiters > 1 {
            return Ok("another order of waiters");
        }
        if expected.len() - waiters > 1 {
            return Ok("another winner of a race");
        }
    }

    // A needless victim explains why others go on.
    let differing = || expected.values().zip(found.values()).filter(|(a, b)| a != b);
    let victim = differing().find(|(_, (_, own))| own.class() == DEADLOCK);
    let ((statement, expected), (_, found)) =
        victim.or_else(|| differing().next()).expect("they differ");
    Err(format!("{}: {} -> {}", statement.kind, expected.class(), found.class()))
}

fn count(event: &Event, class: &str) -> usize {
    event.values().filter(|(_, outcome)| outcome.class() == class).count()
}

/// True if all went as in PostgreSQL, except that some still wait who have got their rows there beside the same others.
fn leaves_compatible_waiter(expected: &Event, found: &Event) -> bool {
    let mut pairs = expected.values().zip(found.values());
    pairs
        .all(|((_, a), (_, b))| a == b || matches!((a, b), (Outcome::Done(_, 1..), Outcome::Waits)))
}

/// What no choice and no accepted difference excuses.
pub(super) async fn violations(postgres: &mut Player<'_>, case: Case<'_>) -> Vec<String> {
    let Case { level, theirs, ours, .. } = case;
    let mut classes = vec![Outcome::Stalls.class(), "40003", "XX000"];
    classes.extend((level == Level::Committed).then_some(SERIALIZATION_FAILURE));
    classes.retain(|class| theirs.find(class).is_none());
    let mut found: Vec<String> = classes
        .iter()
        .filter_map(|class| Some(format!("{}: {class}", ours.find(class)?.kind)))
        .collect();

    // With DDL the verdict has looked for one, and PostgreSQL's own results may have none.
    let needs_order = found.is_empty() && level == Level::Serializable && !postgres.spec.has_ddl;
    if needs_order && !witness::serial_order_of_commits(postgres, ours).await {
        found.push("no serial order".into());
    }
    found
}
