//! nextval, currval, lastval, setval, and a sequence read as a table.

use super::oid_arg;
use crate::delegation::reserve;
use crate::execute::pins::pin_after_ddl;
use crate::resolve::statement_context::StatementContext;
use crate::state::engine::Engine;
use crate::state::errors;
use crate::transaction::Transaction;
use crate::transaction::misplaced::read_only;
use base::KvError;
use base::api::increment::Counter;
use catalog::acl::right;
use catalog::{CatalogChanges, CatalogError, Descriptor, Sequence, changes, layout, store};
use catalog::{OrderedSequences, TableLock};
use executor::TxnOwner;
use futures::future::select;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use txn::Isolation;
use types::{Datum, Oid, SqlError, SqlResult, sqlstate};

/// How long a statement that is over waits for the counter's range. Nothing worse than a gap comes of giving up.
const GIVE_BACK_WAIT: Duration = Duration::from_secs(2);

/// How long `setval` waits for the lock of a descriptor. Another `setval` holds it for a moment, a GRANT until its commit.
const RENEW_WAIT: Duration = Duration::from_millis(250);

/// Before `nextval` and `setval`: waits for ALTER SEQUENCE, and keeps it waiting until the transaction ends.
pub(crate) async fn pin(
    view: &StatementContext,
    args: &[Datum],
    txn: &mut dyn TxnOwner,
) -> SqlResult<()> {
    let sequence = oid_arg(args, 0).ok().and_then(|oid| view.catalog.sequence(oid));
    let (Some(sequence), Some(transaction)) = (sequence, Transaction::behind(txn)) else {
        return Ok(());
    };
    if transaction.has_pinned(sequence.oid, TableLock::RowExclusive) {
        return Ok(());
    }
    pin_after_ddl(&view.shared, transaction, sequence.oid, TableLock::RowExclusive).await?;

    let (catalog, oid) = (view.shared.engine.catalog(), sequence.oid);
    let is_dropped = catalog.current_id() != view.catalog.base_id()
        && !transaction.changes.has_changed(oid)
        && catalog.current().sequence(oid).is_none();
    if is_dropped { Err(no_relation(oid)) } else { Ok(()) }
}

pub(crate) async fn nextval(view: &StatementContext, oid: Oid) -> SqlResult<Datum> {
    let sequence = find(view, oid)?;
    // Who may insert into a table may use its identity columns.
    if !sequence.owned_by.is_some_and(|column| column.is_identity) {
        view.need_of(oid, right::USAGE | right::UPDATE)?;
    }
    check_writable(view, &sequence, "nextval")?;

    let (shared, engine) = (&view.shared, &view.shared.engine);
    shared.sequences.lock().count_value(&sequence);
    let value = if shared.draws_in_order(&sequence) {
        next_ordered(view, &sequence).await?
    } else {
        // Values that a gateway has reserved are older than the locks of its shadow.
        shared.note_ordered_value()?;
        let unused = shared.sequences.lock().take_unused(&sequence);
        match (unused, &shared.shadow) {
            (Some(value), _) => Some(value),
            (None, Some(shadow)) => Some(shadow.take(
                reserve::Counter::Sequence(oid),
                reserve::edition(&sequence),
                1,
            )?),
            (None, None) => {
                let value = engine.counters().next_value(engine.client(), &sequence).await;
                value.map_err(|error| errors::from_kv(error, &view.catalog))?
            }
        }
    };
    let value = value.ok_or_else(|| exhausted(&sequence))?;

    // `currval` and `lastval` answer with it.
    view.shared.sequences.lock().note_value(&sequence, value);
    Ok(Datum::Int8(value))
}

/// The next value from those that the statement has fetched, or from the leader.
async fn next_ordered(view: &StatementContext, sequence: &Arc<Sequence>) -> SqlResult<Option<i64>> {
    let (shared, engine) = (&view.shared, &view.shared.engine);
    let ordered = &engine.counters().ordered;
    let observations = shared.transaction.rows.observations();

    let mut value = shared.sequences.lock().prefetch(sequence).next(observations);
    if value.is_none() {
        let demand = {
            let mut used = shared.sequences.lock();
            used.put_back(ordered, sequence);
            used.prefetch(sequence).demand()
        };
        let values = ordered.take(engine.client(), sequence, demand).await;
        let values = values.map_err(|error| errors::from_kv(error, &view.catalog))?;
        value = shared.sequences.lock().prefetch(sequence).fill(values);
    }
    if let (Some(shadow), Some(value)) = (&shared.shadow, value) {
        shadow.note_drawn(sequence, value)?;
    }
    Ok(value)
}

/// The statement is about to take so many further values.
pub(crate) fn expect_values(view: &StatementContext, oid: Oid, count: usize) {
    let Some(sequence) = view.catalog.sequence(oid) else { return };
    let (shared, count) = (&view.shared, u32::try_from(count).unwrap_or(u32::MAX));
    shared
        .sequences
        .lock()
        .prefetch(sequence)
        .expect(count, shared.transaction.rows.observations());
}

/// Gives back what a statement has fetched in bulk and not used, before its client can ask another node for a value.
pub(crate) async fn end_bulk(engine: &Engine, sequences: Vec<(Arc<Sequence>, i64)>) {
    let give_back = async {
        for (sequence, taken) in &sequences {
            engine.counters().end_bulk(engine.client(), sequence, *taken).await;
        }
    };
    select(pin!(give_back), engine.clock().sleep(GIVE_BACK_WAIT)).await;
}

pub(super) fn currval(view: &StatementContext, oid: Oid) -> SqlResult<Datum> {
    let sequence = find(view, oid)?;
    view.need_of(oid, right::USAGE | right::SELECT)?;
    match view.shared.sequences.lock().current.get(&oid) {
        Some(value) => Ok(Datum::Int8(*value)),
        None => Err(not_defined(format!(
            "currval of sequence \"{}\" is not yet defined in this session",
            sequence.name
        ))),
    }
}

pub(super) fn lastval(view: &StatementContext) -> SqlResult<Datum> {
    let used = view.shared.sequences.lock();
    let last = used.last.filter(|oid| view.catalog.sequence(*oid).is_some());
    match last.and_then(|oid| used.current.get_key_value(&oid)) {
        Some((oid, value)) => {
            view.need_of(*oid, right::USAGE | right::SELECT)?;
            Ok(Datum::Int8(*value))
        }
        None => Err(not_defined("lastval is not yet defined in this session".to_owned())),
    }
}

pub(crate) async fn setval(
    view: &StatementContext,
    oid: Oid,
    value: i64,
    is_called: bool,
) -> SqlResult<Datum> {
    let sequence = find(view, oid)?;
    view.need_of(oid, right::UPDATE)?;
    check_writable(view, &sequence, "setval")?;

    if value < sequence.min || value > sequence.max {
        return Err(out_of_bounds(&sequence, value));
    }

    // The value is set outside the transaction: ROLLBACK does not return to the old one.
    let engine = &view.shared.engine;
    let to_sql = |error| errors::from_kv(error, &view.catalog);
    let set = engine.counters().set_value(engine.client(), &sequence, value, is_called);
    set.await.map_err(to_sql)?;
    view.shared.sequences.lock().forget_unused();
    view.shared.sequences.lock().prefetch(&sequence).values = Default::default();
    // Other processes may hold values that were fetched before.
    let renewed = renew(engine, &sequence).await;
    renewed.map_err(|error| errors::from_catalog(error, &view.catalog))?;

    // `currval` answers with this value from now on, unless it is still to be used.
    if is_called {
        view.shared.sequences.lock().set_current(oid, value);
    }
    Ok(Datum::Int8(value))
}

/// Gives a sequence a new generation: what processes have fetched under the old one is void.
async fn renew(engine: &Arc<Engine>, sequence: &Sequence) -> Result<(), CatalogError> {
    // No other process has fetched values of a counter that this transaction has made.
    let committed = engine.catalog().current().sequence(sequence.oid).cloned();
    let Some(committed) = committed.filter(|known| known.storage_id == sequence.storage_id) else {
        return Ok(());
    };
    if committed.version >= sequence.version {
        match next_generation(engine, sequence.oid, Some(RENEW_WAIT)).await {
            Err(CatalogError::Kv(KvError::LockTimeout { .. })) => {}
            renewed => return renewed,
        }
    }

    // An open transaction has locked the descriptor, maybe the caller's own.
    let (own, oid) = (engine.clone(), sequence.oid);
    engine.clock().spawn(Box::pin(async move {
        if let Err(error) = next_generation(&own, oid, None).await {
            tracing::warn!(%error, "other nodes may keep values from before a setval");
        }
    }));
    Ok(())
}

async fn next_generation(
    engine: &Engine,
    sequence: Oid,
    patience: Option<Duration>,
) -> Result<(), CatalogError> {
    // Like the value itself, the new generation stays after a ROLLBACK.
    let mut txn = engine.client().begin(Isolation::ReadCommitted, false);
    txn.set_lock_timeout(patience);
    let mut changes = CatalogChanges::default();
    let Some(old) = store::lock(&mut txn, sequence).await? else { return Ok(()) };
    let mut new = old.clone();
    if let Descriptor::Sequence(sequence) = &mut new {
        Arc::make_mut(sequence).generation += 1;
    }
    store::replace(&mut txn, &mut changes, &old, new).await?;
    let draw = engine.client().now().await?;
    changes::note(&mut txn, &changes, &[], draw);

    match txn.commit().await? {
        // Other nodes drop the values that they have fetched once they hear of the change.
        Some(at) => engine.catalog().publish(draw, at).await,
        None => Ok(()),
    }
}

/// `pg_sequence_last_value`: NULL before the first `nextval`.
pub(super) async fn last_value(view: &StatementContext, oid: Oid) -> SqlResult<Datum> {
    let sequence = find(view, oid)?;
    view.need_of(oid, right::SELECT | right::USAGE)?;
    Ok(match state(view, &sequence).await?.concat().as_slice() {
        [last, _, Datum::Bool(true)] => last.clone(),
        _ => Datum::Null,
    })
}

/// `pg_get_sequence_data`: last_value and is_called, or NULLs for all that the role cannot read.
pub(super) async fn data(view: &StatementContext, oid: Oid) -> SqlResult<Vec<Datum>> {
    let readable = find(view, oid).ok().filter(|_| view.need_of(oid, right::SELECT).is_ok());
    let Some(sequence) = readable else { return Ok(vec![Datum::Null; 2]) };
    let mut row = state(view, &sequence).await?.concat();
    row.remove(1);
    Ok(row)
}

/// The one row of a sequence read as a table: last_value, log_cnt, is_called.
pub async fn state(
    view: &StatementContext,
    sequence: &Arc<Sequence>,
) -> SqlResult<Vec<Vec<Datum>>> {
    let (client, ordered) = (view.shared.engine.client(), &view.shared.engine.counters().ordered);
    let (counter, unused, reserved) = if OrderedSequences::covers(sequence)
        && !view.shared.is_in_past()
    {
        let own = std::mem::take(&mut view.shared.sequences.lock().prefetch(sequence).values);
        ordered.put_back(sequence, own);
        let state = ordered.state(client, sequence).await;
        let (counter, reserved) = state.map_err(|error| errors::from_kv(error, &view.catalog))?;
        (counter, 0, i64::from(reserved))
    } else {
        let (counter, unused) = stored_state(view, sequence).await?;
        (counter, unused, unused)
    };

    let (last, is_called) = match counter {
        None => (sequence.first_value(), false),
        Some(Counter { value, is_called: false }) => (value, false),
        // The counter is ahead by the values that this process has fetched and not used yet.
        Some(Counter { value, .. }) => {
            let last = value.saturating_sub(unused.saturating_mul(sequence.increment));
            let first = sequence.first_value();
            let before_first = first.saturating_sub(sequence.increment);

            // All fetched values are unused then, and no other was ever taken.
            if last == before_first { (first, false) } else { (last, true) }
        }
    };

    Ok(vec![vec![Datum::Int8(last), Datum::Int8(reserved), Datum::Bool(is_called)]])
}

/// The stored counter, and how many of its values this process has not handed out.
async fn stored_state(
    view: &StatementContext,
    sequence: &Sequence,
) -> SqlResult<(Option<Counter>, i64)> {
    let engine = &view.shared.engine;

    // The counter belongs to no transaction, so its newest value counts.
    let mut txn = view.shared.reader_apart();
    let stored = txn.get(&[layout::sequence_key(sequence)]).await;
    let stored = stored.map_err(|error| errors::from_kv(error, &view.catalog))?;
    let counter = stored.into_iter().flatten().next().map(|bytes| Counter::decode(&bytes));

    let counter = counter.transpose()?;
    let present = counter.filter(|_| !view.shared.is_in_past());
    let unused = match present {
        Some(counter) => engine.counters().unused_values(sequence, counter.value).await,
        None => 0,
    };
    Ok((counter, unused))
}

/// A read-only transaction changes no sequences but temporary ones.
fn check_writable(view: &StatementContext, sequence: &Sequence, function: &str) -> SqlResult<()> {
    let is_read_only = view.shared.modes.lock().is_read_only;
    if is_read_only && (view.shared.is_in_past() || !view.is_own_temp_schema(sequence.schema)) {
        return Err(read_only(&format!("{function}()")));
    }
    Ok(())
}

fn find(view: &StatementContext, oid: Oid) -> SqlResult<Arc<Sequence>> {
    if let Some(sequence) = view.catalog.sequence(oid) {
        // It may have been restarted since the statement began.
        let catalog = view.shared.engine.catalog();
        let is_current = catalog.current_id() == view.catalog.base_id() || view.shared.is_in_past();
        let newest = (!is_current).then(|| catalog.current().sequence(oid).cloned()).flatten();
        return Ok(newest.filter(|own| own.version > sequence.version).unwrap_or(sequence.clone()));
    }
    match view.catalog.relation_by_oid(oid) {
        Some(relation) => Err(SqlError::new(
            sqlstate::WRONG_OBJECT_TYPE,
            format!("\"{}\" is not a sequence", relation.name()),
        )),
        None => Err(no_relation(oid)),
    }
}

fn no_relation(oid: Oid) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_TABLE, format!("could not open relation with OID {oid}"))
}

fn exhausted(sequence: &Sequence) -> SqlError {
    let (what, bound) =
        if sequence.increment > 0 { ("maximum", sequence.max) } else { ("minimum", sequence.min) };
    let name = &sequence.name;
    let message = format!("nextval: reached {what} value of sequence \"{name}\" ({bound})");
    SqlError::new(sqlstate::SEQUENCE_GENERATOR_LIMIT_EXCEEDED, message)
}

fn out_of_bounds(sequence: &Sequence, value: i64) -> SqlError {
    let (name, min, max) = (&sequence.name, sequence.min, sequence.max);
    let message =
        format!("setval: value {value} is out of bounds for sequence \"{name}\" ({min}..{max})");
    SqlError::new(sqlstate::NUMERIC_VALUE_OUT_OF_RANGE, message)
}

fn not_defined(message: String) -> SqlError {
    SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
}
