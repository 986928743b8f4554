//! The locks of EXCLUDE constraints: a writer waits for those whose uncommitted rows conflict with its own.

use super::QueueRun;
use super::keys::prefix;
use crate::errors::ExecResult;
use crate::spill::shared_file::{put_row, take_row};
use crate::{Context, start};
use base::Key;
use base::codec::put_null;
use schema::descriptor::{Index, Table};
use std::collections::BTreeMap;
use txn::{ForeignPredicate, PredicateRequest, Predicates};
use types::{Datum, SqlResult};

/// The constrained values of rows, by [`group_of`].
type Groups<'v> = BTreeMap<Key, Vec<&'v [Datum]>>;

/// How far a request for such locks has come.
pub(super) enum ValueLocks {
    None,
    /// It has to wait for this foreign lock.
    Blocked(Key),
    Granted(PredicateRequest),
}

impl QueueRun<'_> {
    /// Locks the constrained values of some rows, so that no other transaction commits a conflicting one. The caller looks
    /// for stored conflicts next, and repeats both while the answer is `Blocked`: a certain violation needs no wait.
    pub(super) async fn lock_values(
        &mut self,
        table: &Table,
        index: &Index,
        rows: &[&[Datum]],
        last: ValueLocks,
    ) -> ExecResult<ValueLocks> {
        let (mut groups, mut wanted) = (Groups::new(), Predicates::new());
        for &values in rows {
            let (group, mut encoded) = (group_of(table, index, values)?, Vec::new());
            put_row(&mut encoded, Some(values));
            wanted.entry(group.clone()).or_default().push(encoded);
            groups.entry(group).or_default().push(values);
        }

        let awaited = if let ValueLocks::Blocked(key) = last { Some(key) } else { None };
        let request = PredicateRequest::take(self.txn, &wanted, awaited).await?;
        let conflict = self.first_conflict(table, index, &groups, &request.foreign).await?;

        if let Some(key) = conflict {
            request.withdraw(self.txn).await;
            return Ok(ValueLocks::Blocked(key));
        }
        request.grant(self.txn).await;
        Ok(ValueLocks::Granted(request))
    }

    /// The key of a foreign lock for which all operators of the constraint hold.
    async fn first_conflict(
        &mut self,
        table: &Table,
        index: &Index,
        own: &Groups<'_>,
        foreign: &[ForeignPredicate],
    ) -> ExecResult<Option<Key>> {
        let mut known = None;
        for lock in foreign {
            let other = lock.value.as_deref().and_then(|mut value| take_row(&mut value).ok()?);
            let Some(other) = other.filter(|other| other.len() == index.columns.len()) else {
                return Ok(Some(lock.key.clone()));
            };

            for &values in &own[&lock.group] {
                if are_disjoint(index, values, &other) {
                    continue;
                }
                let plan = match known.take() {
                    Some(plan) => plan,
                    None => self.host.plan_exclusion_test(table, index)?,
                };
                let context = Context { host: self.host.clone(), settings: self.settings.clone() };
                let params = [&other[..], values].concat();
                if !start(&plan, params.into(), context).rows_beside(self.txn).await?.is_empty() {
                    return Ok(Some(lock.key.clone()));
                }
                known = Some(plan);
            }
            if let Some(error) = self.host.interrupted() {
                return Err(error.into());
            }
        }
        Ok(None)
    }
}

/// Rows can conflict only if they have the same values in the first columns that are compared by `=`. No entry lies
/// under this key, as each has the key of its row at the end.
fn group_of(table: &Table, index: &Index, values: &[Datum]) -> SqlResult<Key> {
    let same = index.exclusion.iter().take_while(|operator| *operator == "=").count();
    let mut out = prefix(table, index, &values[..same])?;
    if let Some(next) = index.columns.get(same).or(index.columns.last()) {
        put_null(&mut out, next.direction);
    }
    Ok(out.into())
}

/// Most pairs have ranges that do not overlap, and need no query.
fn are_disjoint(index: &Index, a: &[Datum], b: &[Datum]) -> bool {
    index.exclusion.iter().zip(a.iter().zip(b)).any(|(operator, pair)| match pair {
        (Datum::Range(a), Datum::Range(b)) if operator == "&&" => a.is_before(b) || b.is_before(a),
        _ => false,
    })
}
