//! What a statement gives its transaction's change log.
//!
//! Rows may take unique values that later rows of the same statement leave, as in `SET id = id + 1`. A subscriber applies
//! changes one by one, so a change is logged after those whose keys it takes. In a cycle one update becomes a deletion and
//! an insertion.

use super::exclusion_order::Dependencies;
use base::Key;
use base::change_log::{LogPlace, RowChange};
use base::codec::Blob;
use schema::Table;
use schema::descriptor::{Column, Index};
use std::collections::BTreeMap;
use types::{Datum, tuple};

/// A change with the unique keys that it leaves and takes.
pub(super) struct LoggedChange {
    pub(super) place: LogPlace,
    pub(super) change: RowChange,
    pub(super) leaves: Vec<Key>,
    pub(super) takes: Vec<Key>,
}

/// The columns of an old row that its replica identity may have.
pub(super) fn identity_of(table: &Table, row: &[Datum]) -> Blob {
    let keys = table.indexes.iter().filter(|index| index.is_primary || index.is_replica_identity);
    let is_whole = table.replica_identity == b'f' || keys.clone().next().is_none();
    let has =
        |index: &Index, column: &Column| index.columns.iter().any(|part| part.column == column.id);

    let columns = table.columns.iter().zip(row).filter(|(column, _)| {
        column.is_visible() && (is_whole || keys.clone().any(|index| has(index, column)))
    });
    tuple::encode(columns.map(|(column, datum)| (column.id, datum))).into()
}

/// Gives the changes in their order, as far as they can be applied in it.
pub(super) fn in_applicable_order(
    changes: Vec<LoggedChange>,
    exclusions: Dependencies,
    mut log: impl FnMut(LogPlace, RowChange),
) {
    let places: Vec<LogPlace> = changes.iter().map(|own| own.place).collect();
    let mut log = |at: usize, change: Option<RowChange>| {
        change.into_iter().for_each(|change| log(places[at], change));
    };

    let mut leavers: BTreeMap<Key, usize> = BTreeMap::new();
    let mut taking = Vec::with_capacity(changes.len());
    let has_takers = changes.iter().any(|own| !own.takes.is_empty());
    for (at, LoggedChange { change, leaves, takes, .. }) in changes.into_iter().enumerate() {
        leavers.extend(leaves.into_iter().filter(|_| has_takers).map(|key| (key, at)));
        taking.push((change, takes));
    }

    let mut waiting: Vec<(Option<RowChange>, Vec<usize>)> = Vec::with_capacity(taking.len());
    for (change, takes) in taking {
        waiting.push((
            Some(change),
            takes.iter().filter_map(|key| leavers.get(key)).copied().collect(),
        ));
    }
    for (at, leaver) in exclusions.waits {
        waiting[at].1.push(leaver);
    }
    for at in exclusions.deleted_first {
        log(at, split_deletion(&mut waiting[at].0));
    }

    // A depth-first search, whose path may be as long as the statement.
    let (mut is_visited, mut path) = (vec![false; waiting.len()], Vec::new());
    for first in 0..waiting.len() {
        path.push(first);
        while let Some(&at) = path.last() {
            is_visited[at] = true;
            let Some(leaver) = waiting[at].1.pop() else {
                log(at, waiting[at].0.take());
                path.pop();
                continue;
            };

            if !is_visited[leaver] {
                path.push(leaver);
            } else if leaver != at {
                log(leaver, split_deletion(&mut waiting[leaver].0));
            }
        }
    }
}

/// Takes the deletion of the old row out of a change that is not logged yet.
fn split_deletion(waiting: &mut Option<RowChange>) -> Option<RowChange> {
    if waiting.as_ref()?.new.is_none() {
        return waiting.take();
    }
    let change = waiting.as_mut()?;
    Some(RowChange {
        table: change.table,
        old: Some(change.old.take()?),
        new: None,
        changes_key: false,
    })
}
