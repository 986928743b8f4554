//! `ctid` and `xmin` of OLD and NEW, for triggers whose code names them.

use crate::errors::ExecResult;
use crate::state::Cx;
use base::Key;
use plan::physical::{TargetTriggers, WriteTarget};
use schema::TriggerTiming;
use schema::layout::{STAMP, row_key};
use txn::ViewScope;
use types::{Datum, Settings, SqlResult};

/// What a row trigger is told beside the values of its rows. Each is NULL without such a row.
#[derive(Clone)]
pub struct SystemColumns {
    pub old_ctid: Datum,
    /// Also NULL if the transaction itself has written that version.
    pub old_xmin: Datum,
    pub new_ctid: Datum,
}

impl SystemColumns {
    pub(super) fn to_row(&self) -> [Datum; 3] {
        [self.old_ctid.clone(), self.old_xmin.clone(), self.new_ctid.clone()]
    }

    pub(super) fn from_row(row: Vec<Datum>) -> Option<Box<SystemColumns>> {
        let [old_ctid, old_xmin, new_ctid] = row.try_into().ok()?;
        Some(Box::new(SystemColumns { old_ctid, old_xmin, new_ctid }))
    }
}

/// The triggers of a stored table, if one of those that run at a time may read system columns.
fn readers(target: &WriteTarget, timing: TriggerTiming) -> Option<&TargetTriggers> {
    target.triggers.as_ref().filter(|triggers| triggers.system_readers.contains(&timing))
}

/// For the triggers BEFORE a row is written. The new one has no place yet.
pub(super) async fn before(
    target: &WriteTarget,
    old: Option<&[Datum]>,
    cx: &mut Cx<'_>,
) -> ExecResult<Option<Box<SystemColumns>>> {
    let (Some(triggers), Some(old)) = (readers(target, TriggerTiming::Before), old) else {
        return Ok(None);
    };
    let key = row_key(&target.table, old)?;
    Ok(Some(Box::new(Box::pin(of_old(&key, triggers.shown(old), cx)).await?)))
}

/// Precedes the update or deletion of a locked row. Its version is gone when [`after`] needs it.
pub(super) async fn note_replaced(
    target: &WriteTarget,
    old: &[Datum],
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    if let Some(triggers) = readers(target, TriggerTiming::After) {
        let key = row_key(&target.table, old)?;
        let columns = Box::pin(of_old(&key, triggers.shown(old), cx)).await?;
        cx.state.references.replaced.insert(key, columns);
    }
    Ok(())
}

/// For the triggers AFTER a row was written.
pub(super) fn after(
    target: &WriteTarget,
    (old, new): (Option<&[Datum]>, Option<&[Datum]>),
    cx: &mut Cx<'_>,
) -> SqlResult<Option<Box<SystemColumns>>> {
    if readers(target, TriggerTiming::After).is_none() {
        return Ok(None);
    }

    let key = |row: Option<&[Datum]>| row.map(|row| row_key(&target.table, row)).transpose();
    let (old, new) = (key(old)?, key(new)?);
    let replaced = old.as_ref().and_then(|key| cx.state.references.replaced.remove(key));

    let settings = &cx.state.settings;
    let place = |key: Option<Key>, stamp: Datum| {
        key.map_or(Datum::Null, |key| ctid(&key, &stamp, settings))
    };
    let new_ctid =
        place(new, if old.is_some() { functions::update_stamp(settings) } else { Datum::Null });
    let (old_ctid, old_xmin) = replaced
        .map_or_else(|| (place(old, Datum::Null), Datum::Null), |own| (own.old_ctid, own.old_xmin));
    Ok(Some(Box::new(SystemColumns { old_ctid, old_xmin, new_ctid })))
}

fn ctid(key: &Key, stamp: &Datum, settings: &Settings) -> Datum {
    Datum::Bytea(types::tid::of_row(&key.0, stamp, settings))
}

/// What a query reads of a locked row with these values.
async fn of_old(key: &Key, mut values: Vec<Datum>, cx: &mut Cx<'_>) -> ExecResult<SystemColumns> {
    let is_own = cx.txn.has_written(key).await?;

    // The statement may have waited for a version that its snapshot does not show.
    let stored =
        ViewScope::latest(cx).await?.txn.get(std::slice::from_ref(key)).await?.pop().flatten();
    let mut stamp = [Datum::Null];
    if let Some(stored) = stored {
        types::tuple::read_into(&stored, &[(STAMP, 0)], &mut stamp)?;
    }

    let old_ctid = ctid(key, &stamp[0], &cx.state.settings);
    values.extend(stamp);
    let old_xmin = if is_own { Datum::Null } else { functions::row_version(&values) };
    Ok(SystemColumns { old_ctid, old_xmin, new_ctid: Datum::Null })
}
