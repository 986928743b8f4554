//! Rows that others reference: none may be left without the row it references, or the foreign key's
//! action changes it.

use super::action::{Action, Change};
use super::keys::{
    KeyColumns, equal_referenced, equality_rules, looks_same, referenced_key, referring_values,
    shown_values, type_of, values_of,
};
use super::unreferenced::may_have_rows;
use super::{Event, QueueRun, References, trigger_order};
use crate::errors::ExecResult;
use crate::host::TriggerEvent;
use crate::kv::is_changed;
use crate::op::RowKeys;
use crate::rows::RowDecoder;
use crate::state::Cx;
use base::api::lock::{LockStrength, LockWait};
use base::{Key, Span, layout};
use bytes::Bytes;
use plan::eval::hash_key;
use plan::eval::values::has_null;
use plan::physical::WriteTarget;
use plan::references::{ChildKey, Holder};
use plan::routes::RoutesNode;
use rustc_hash::FxHashMap;
use schema::descriptor::{ColumnId, ForeignKeyAction, IndexColumn, Table};
use schema::key_comparison::Referencing;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;
use txn::{LockMethod, RowLockRequest, Txn, TxnScan, ViewScope};
use types::collation::Rules;
use types::{Datum, Settings, SqlError, SqlResult, sqlstate};

/// Most keys of one statement of an action: if it has only a list of them, and if it may compare each row with each key.
const LISTED_KEYS_MAX: usize = 1_024;
const COMPARED_KEYS_MAX: usize = 256;

/// A referenced key that is no more.
#[derive(Clone)]
pub(in crate::write) struct RemovedKey {
    pub(super) values: Vec<Datum>,
    /// The key that the row has now; `None` if it is gone.
    pub(super) now: Option<Vec<Datum>>,
    pub(super) action: ForeignKeyAction,
    /// The partitioned table in which the row has moved to another partition: errors speak of it.
    pub(super) moved_in: Option<Arc<Table>>,
}

impl RemovedKey {
    /// What happens to the rows that refer to it; `None` if there must be none.
    pub(super) fn change(&self) -> Option<Change> {
        match self.action {
            ForeignKeyAction::NoAction | ForeignKeyAction::Restrict => None,
            ForeignKeyAction::Cascade if self.now.is_none() => Some(Change::Delete),
            ForeignKeyAction::Cascade => Some(Change::Follow),
            ForeignKeyAction::SetNull => Some(Change::SetNull),
            ForeignKeyAction::SetDefault => Some(Change::SetDefault),
        }
    }

    /// The key of a row that was deleted.
    fn gone(child: &ChildKey, values: Vec<Datum>) -> RemovedKey {
        RemovedKey { values, now: None, action: child.key.on_delete, moved_in: None }
    }

    /// The key of a row that has another one now.
    fn changed(child: &ChildKey, values: Vec<Datum>, now: Vec<Datum>) -> RemovedKey {
        RemovedKey { values, now: Some(now), action: child.key.on_update, moved_in: None }
    }
}

/// The values of a row that a foreign key refers to. For a temporal one those of the row's key follow: they find its lock.
pub(super) fn referenced_values(
    target: &WriteTarget,
    child: &ChildKey,
    row: &[Datum],
) -> Vec<Datum> {
    let mut values = values_of(&target.table, &child.key.referenced_columns, row);
    if child.key.has_period {
        let key = target.table.key.iter().filter_map(|part| target.table.position(part.column));
        values.extend(key.map(|at| row[at].clone()));
    }
    values
}

/// Notes rows that are gone.
pub(in crate::write) fn note_deleted(
    target: &Arc<WriteTarget>,
    gone: &[Vec<Datum>],
    cx: &mut Cx<'_>,
) {
    let of_child = |child: &ChildKey| -> RemovedKeys {
        gone.iter()
            .map(|row| RemovedKey::gone(child, referenced_values(target, child, row)))
            .enumerate()
            .collect()
    };
    note_in_order(target, target.children.iter().map(of_child).collect(), false, cx);
}

/// What one foreign key has lost, each key behind the number of its row.
type RemovedKeys = Vec<(usize, RemovedKey)>;

/// Notes one event for each foreign key, or one for each row and foreign key where their order matters.
fn note_in_order(
    target: &Arc<WriteTarget>,
    removed: Vec<RemovedKeys>,
    is_update: bool,
    cx: &mut Cx<'_>,
) {
    let kind = if is_update { TriggerEvent::Update } else { TriggerEvent::Delete };
    let has_actions = removed.iter().flatten().any(|(_, key)| key.change().is_some());
    let among = trigger_order::is_needed(target, kind, has_actions, cx).then_some(kind);

    let mut ordered = BTreeSet::new();
    if among.is_none() && removed.iter().flatten().any(|(row, _)| *row > 0) {
        let concerned = target.children.iter().zip(&removed).filter(|(_, keys)| !keys.is_empty());
        let concerned: Vec<&ChildKey> = concerned.map(|(child, _)| child).collect();
        ordered = cx.state.host.ordered_keys(&concerned, is_update);
    }

    let mut events: Vec<(usize, usize, Vec<RemovedKey>)> = Vec::new();
    for (number, keys) in removed.into_iter().enumerate() {
        if among.is_some() || ordered.contains(&target.children[number].key.oid) {
            events.extend(keys.into_iter().map(|(row, key)| (row, number, vec![key])));
        } else if let Some(&(first, _)) = keys.first() {
            events.push((first, number, keys.into_iter().map(|(_, key)| key).collect()));
        }
    }
    events.sort_by_key(|(row, ..)| *row);
    for (_, number, left) in events {
        note_left(target, number, left, among, cx);
    }
}

/// Notes keys that were changed away.
pub(in crate::write) fn note_changed(
    target: &Arc<WriteTarget>,
    changed: &[(Vec<Datum>, Vec<Datum>)],
    cx: &mut Cx<'_>,
) {
    if !changed.iter().any(|(old, new)| super::may_concern(target, old, new)) {
        return;
    }

    let mut removed = Vec::new();
    for child in &target.children {
        let mut left = Vec::new();
        for (row, (old, new)) in changed.iter().enumerate() {
            let values = referenced_values(target, child, old);
            let now = referenced_values(target, child, new);

            // Rows follow a key that changes from 1.0 to 1.00, though both are equal.
            if !looks_same(&values, &now) {
                left.push((row, RemovedKey::changed(child, values, now)));
            }
        }
        removed.push(left);
    }
    note_in_order(target, removed, true, cx);
}

/// Notes the keys that rows have lost, each row before and after, as under NO ACTION: whatever a foreign key would do to
/// the rows that refer to them, there must be none.
pub(in crate::write) fn note_unreferenced(
    target: &Arc<WriteTarget>,
    rows: &[(Option<&[Datum]>, Option<&[Datum]>)],
    cx: &mut Cx<'_>,
) {
    for (number, child) in target.children.iter().enumerate() {
        let left = rows.iter().filter_map(|(old, new)| {
            let values = referenced_values(target, child, (*old)?);
            let now = new.map(|new| referenced_values(target, child, new));
            let is_kept = now.as_ref().is_some_and(|now| looks_same(&values, now));
            let action = ForeignKeyAction::NoAction;
            (!is_kept).then_some(RemovedKey { values, now, action, moved_in: None })
        });
        note_left(target, number, left.collect(), None, cx);
    }
}

/// Notes rows that an UPDATE of a partitioned table has moved to other partitions. For rows that
/// refer to that table they have changed; for rows that refer to the partition they are gone.
pub(in crate::write) fn note_moved(
    target: &Arc<WriteTarget>,
    routes: &RoutesNode,
    moved: &[(Vec<Datum>, Vec<Datum>)],
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    let root = routes.tree.root();
    for (number, child) in target.children.iter().enumerate() {
        let is_of_root = child.above(root).is_some();

        // The foreign key refers to a table between the partition and the named one.
        if !is_of_root && child.key.parent != 0 && !moved.is_empty() {
            return Err(referenced_between(child, routes, root).into());
        }

        let mut left = Vec::new();
        for (old, new) in moved {
            let values = referenced_values(target, child, old);
            let now = referenced_values(target, child, new);

            // For a foreign key that refers to the partition alone, the row is gone.
            if !is_of_root {
                left.push(RemovedKey::gone(child, values));
            } else if !looks_same(&values, &now) {
                left.push(RemovedKey {
                    moved_in: Some(root.clone()),
                    ..RemovedKey::changed(child, values, now)
                });
            }
        }
        note_left(target, number, left, None, cx);
    }
    Ok(())
}

/// The error for rows that move although a table between them and the written one is referenced.
fn referenced_between(child: &ChildKey, routes: &RoutesNode, root: &Table) -> SqlError {
    let referenced = child.declared().references;
    let found = routes.tree.node(referenced);
    let name = found.map_or("", |fork| &fork.table.name);
    let root = &root.name;
    SqlError::not_supported(
        "cannot move tuple across partitions when a non-root ancestor of the source partition is \
         directly referenced in a foreign key",
    )
    .with_detail(format!(
        "A foreign key points to ancestor \"{name}\" but not the root ancestor \"{root}\"."
    ))
    .with_hint(format!("Consider defining the foreign key on table \"{root}\"."))
}

/// `among`: the event waits for the triggers of its row, for this kind of change.
fn note_left(
    target: &Arc<WriteTarget>,
    number: usize,
    mut left: Vec<RemovedKey>,
    among: Option<TriggerEvent>,
    cx: &mut Cx<'_>,
) {
    left.retain(|left| !has_null(&left.values));
    let Some(first) = left.first().filter(|_| !cx.state.host.is_replica()) else { return };

    // Only the check of NO ACTION can wait for the end of the transaction.
    let key = &target.children[number].key;
    let is_deferred =
        first.action == ForeignKeyAction::NoAction && cx.state.host.is_deferred(key.timing());
    let event = Event::Left { target: target.clone(), number, left };
    match among.filter(|_| !is_deferred) {
        Some(kind) => cx.state.references.held.push(target, kind, event),
        None => cx.state.references.note(event, is_deferred),
    }
}

/// The keys that a transaction would have to lock to add a reference.
pub(super) fn row_keys(
    target: &WriteTarget,
    number: usize,
    left: &[RemovedKey],
) -> SqlResult<Vec<Key>> {
    let columns = &target.children[number].key.referenced_columns;
    left.iter().map(|left| referenced_key(&target.table, columns, &left.values)).collect()
}

impl QueueRun<'_> {
    /// A foreign key with its table and partitions as they are by now: a trigger may have dropped or added some.
    pub(super) fn child_now<'c>(&mut self, child: &'c ChildKey) -> SqlResult<Cow<'c, ChildKey>> {
        if let Some(newer) = self.host.after_own_ddl(self.txn) {
            self.host = newer;
            self.plans.clear();
            self.batched.clear();
        }
        let Some(table) = self.host.table_now(&child.table) else {
            return Ok(Cow::Borrowed(child));
        };

        let planned = child.partitions.as_ref().map(|(tree, _)| tree);
        let changed = planned.map(|tree| self.host.changed_partitions(tree)).transpose()?.flatten();
        if changed.is_none() && Arc::ptr_eq(&table, &child.table) {
            return Ok(Cow::Borrowed(child));
        }
        ChildKey::new(&child.key, table, changed.or_else(|| planned.cloned())).map(Cow::Owned)
    }

    /// A transaction that adds a reference holds a lock on the key up to its commit, but leaves no
    /// version there. So the references are looked for in the newest state, once no transaction can
    /// add one any more; and the commit rests on that being so to the end.
    pub(super) async fn settle_left(
        &mut self,
        target: &WriteTarget,
        number: usize,
        left: Vec<RemovedKey>,
    ) -> ExecResult<References> {
        // The keys of an event all have the same action.
        let mut more = References::default();
        let Some(change) = left.first().map(RemovedKey::change) else { return Ok(more) };
        let keys = row_keys(target, number, &left)?;
        self.txn.hold(keys.clone()).await?;
        let child = self.child_now(&target.children[number])?;
        let mut latest = ViewScope::latest(&mut *self).await?;

        let rows = latest.txn.get(&keys).await?;
        if let Some(change) = change {
            // Where another row has taken a key over, a referencing row may change twice.
            let is_batched = left.len() > 1
                && rows.iter().all(Option::is_none)
                && latest.may_batch(&child.table);
            let is_listed = change != Change::Follow
                && matches!((&child.key.columns[..], &child.key.referenced_columns[..]), ([own], [other])
                    if type_of(&child.table, *own) == type_of(&target.table, *other));
            let most = match is_batched {
                true if is_listed => LISTED_KEYS_MAX,
                true => COMPARED_KEYS_MAX,
                false => 1,
            };
            for (part, rows) in left.chunks(most).zip(rows.chunks(most)) {
                more.extend(latest.act(target, &child, change, part).await?);
                latest.bound(&mut more).await?;

                // Rows that had their defaults before did not change: nothing else looks at them.
                if change == Change::SetDefault && rows[0].is_none() {
                    latest.refuse_references(target, &child, part).await?;
                }
            }
        } else {
            // For NO ACTION it is as good if another row has taken the key over.
            let gone: Vec<RemovedKey> = (left.into_iter().zip(rows))
                .filter(|(left, row)| row.is_none() || left.action == ForeignKeyAction::Restrict)
                .map(|(left, _)| left)
                .collect();
            latest.refuse_references(target, &child, &gone).await?;
        }
        Ok(more)
    }

    /// Changes the rows that reference some keys.
    async fn act(
        &mut self,
        target: &WriteTarget,
        ChildKey { key, table: child, .. }: &ChildKey,
        change: Change,
        left: &[RemovedKey],
    ) -> ExecResult<References> {
        let parent = &target.table;

        // `ON DELETE SET NULL (a)` changes only the columns that it names.
        let set = match left[0].now {
            None if !key.on_delete_columns.is_empty() => &key.on_delete_columns,
            _ => &key.columns,
        };

        // Keys are repeated, so that a few plans serve batches of all sizes.
        let action =
            Action { key, child, parent, change, set, keys: left.len().next_power_of_two() };
        let mut params = Vec::new();
        for left in left.iter().cycle().take(action.keys) {
            params.extend_from_slice(&left.values);
            if change == Change::Follow {
                params.extend(left.now.iter().flatten().cloned());
            }
        }
        self.run_action(&action, params).await
    }

    async fn refuse_references(
        &mut self,
        target: &WriteTarget,
        child: &ChildKey,
        gone: &[RemovedKey],
    ) -> ExecResult<()> {
        let (holders, is_newer) = self.pin_holders(target, child, gone).await?;
        if is_newer {
            self.txn.advance_latest().await?;
        }

        // As in PostgreSQL, a referencing row is locked: another transaction may be deleting it.
        while let Some((at, row)) = self.first_referenced(target, child, &holders, gone).await? {
            let keys = [row];
            let request = RowLockRequest::new(&keys, LockStrength::KeyShared, LockWait::Block);
            let locked = self.txn.lock_rows(request.by(LockMethod::Snapshot(&|_, _| true))).await?;
            if !locked.iter().any(is_changed) {
                return Err(self.still_referenced(target, child, &gone[at]).into());
            }
            self.txn.advance_latest().await?;
        }
        Ok(())
    }

    pub(super) fn still_referenced(
        &self,
        target: &WriteTarget,
        child: &ChildKey,
        left: &RemovedKey,
    ) -> SqlError {
        let ChildKey { key, table, .. } = child;
        let (code, setting, still) =
            match left.action == ForeignKeyAction::Restrict && self.settings.version.is_18() {
                true => (sqlstate::RESTRICT_VIOLATION, "RESTRICT setting of ", ""),
                false => (sqlstate::FOREIGN_KEY_VIOLATION, "", "still "),
            };
        let shown =
            shown_values(&target.table, &key.referenced_columns, &left.values, &self.settings);
        let detail = format!("Key {shown} is {still}referenced from table \"{}\".", table.name);

        // Of a row that moves the table speaks in which it does.
        let moved_in = left.moved_in.as_ref().and_then(|root| Some((root, child.above(root)?)));
        let (parent, key) = moved_in.unwrap_or((&target.table, key));
        let message = format!(
            "update or delete on table \"{}\" violates {setting}foreign key constraint \"{}\" on table \"{}\"",
            parent.name, key.name, table.name
        );
        let error =
            SqlError::new(code, message).with_detail(detail).with_constraint(key.name.clone());
        error.with_table(target.schema.clone(), table.name.clone())
    }
}

// Rows that refer to keys which are no more: looked for together, for all keys that a statement has taken away.

/// Keys that are looked up in an index at the same time.
const KEYS_AT_ONCE: usize = 16;

/// Bytes of index entries after which a request ends: a single one is enough to know.
const ENTRY_BYTES: u64 = 4 << 10;

/// A key as the columns that refer to it hold it, and its number.
type WantedKey = (usize, Vec<Datum>);

impl QueueRun<'_> {
    /// The tables that may refer to some keys, as they are once they are pinned. True if DDL has come between: an earlier
    /// snapshot may not see their storage.
    pub(super) async fn pin_holders<'c>(
        &mut self,
        target: &WriteTarget,
        child: &'c ChildKey,
        left: &[RemovedKey],
    ) -> SqlResult<(Vec<Holder<'c>>, bool)> {
        let referenced = (&*target.table, child.key.referenced_columns.as_slice());
        let own = (&*child.table, child.key.columns.as_slice());

        // Under a nondeterministic collation, equal values may lie in different partitions.
        let mut holders = child.holders(left.len(), &|at| match referring_values(
            referenced,
            own,
            &left[at].values,
            &self.settings,
        ) {
            Referencing::Only(values) if equality_rules(referenced).is_empty() => Some(values),
            _ => None,
        });
        let mut newer = None;
        if child.partitions.is_some() {
            let tables = holders.iter().map(|holder| holder.table.oid).collect();
            newer = self.host.pin_partitions(tables, self.txn).await?;
        }

        // With a table its references are gone.
        let host = newer.as_ref().unwrap_or(&self.host);
        holders.retain_mut(|holder| {
            host.table_now(&holder.table).map(|now| holder.table = now).is_some()
        });
        Ok((holders, newer.is_some()))
    }

    /// The number of the first key that a row still refers to, and that row's key.
    async fn first_referenced(
        &mut self,
        target: &WriteTarget,
        child: &ChildKey,
        holders: &[Holder<'_>],
        gone: &[RemovedKey],
    ) -> ExecResult<Option<(usize, Key)>> {
        let mut first: Option<(usize, Key)> = None;
        // The rows of a partitioned table lie in several tables, and each has its own columns.
        for Holder { table, columns, keys } in holders {
            let referenced = (&*target.table, child.key.referenced_columns.as_slice());
            let own = (&**table, *columns);

            // Keys behind one that is referenced no longer matter.
            let end = first.as_ref().map_or(gone.len(), |(at, _)| *at);
            let keys = &keys[..keys.partition_point(|at| *at < end)];
            let spans = match referring_keys((referenced, own), gone, keys, &self.settings) {
                Some(wanted) if wanted.is_empty() => continue,
                Some(wanted) => {
                    index_prefixes(table, columns, &equality_rules(referenced), &wanted)?
                }
                None => None,
            };

            let found = match spans {
                Some(spans) => first_in_index(table, spans, self.txn).await?,
                None => {
                    first_in_table((referenced, own), (gone, keys), &self.settings, self.txn)
                        .await?
                }
            };
            first = found.or(first);
        }
        Ok(first)
    }
}

/// Some removed keys as referencing rows hold them, without those that none can hold. `None` if a key has many forms there.
pub(super) fn referring_keys(
    (referenced, own): (KeyColumns<'_>, KeyColumns<'_>),
    gone: &[RemovedKey],
    keys: &[usize],
    settings: &Settings,
) -> Option<Vec<WantedKey>> {
    let mut wanted = Vec::with_capacity(keys.len());
    for at in keys {
        match referring_values(referenced, own, &gone[*at].values, settings) {
            Referencing::None => {}
            Referencing::Only(values) => wanted.push((*at, values)),
            Referencing::Unknown => return None,
        }
    }
    Some(wanted)
}

/// Where an index that begins with the columns has the entries of each key.
pub(super) fn index_prefixes(
    table: &Table,
    columns: &[ColumnId],
    rules: &[Option<Rules>],
    wanted: &[WantedKey],
) -> SqlResult<Option<Vec<(usize, Span)>>> {
    let index = table
        .ordered_indexes()
        // A partial index, or one that is still being built, does not have all rows.
        .filter(|i| i.is_readable() && i.predicate.is_none())
        .map(|i| (i.id, i.columns.as_slice()))
        .chain(std::iter::once((layout::PRIMARY_INDEX, table.key.as_slice())))
        .filter(|(_, own)| {
            own.iter().zip(rules).all(|(key, rules)| rules.is_none() || key.rules() == *rules)
        })
        .find(|(_, own)| begins_with(own, columns));

    let Some((id, _)) = index else { return Ok(None) };
    let mut spans = Vec::with_capacity(wanted.len());
    for (at, values) in wanted {
        let prefixes = schema::layout::key_prefixes(table, id, values)?;
        spans.extend(prefixes.into_iter().map(|prefix| (*at, Span::prefix(prefix))));
    }
    Ok(Some(spans))
}

/// Whether these are the first columns of an index, in this order.
fn begins_with(index: &[IndexColumn], columns: &[ColumnId]) -> bool {
    index.len() >= columns.len() && index.iter().zip(columns).all(|(key, id)| key.column == *id)
}

async fn first_in_index(
    table: &Table,
    mut spans: Vec<(usize, Span)>,
    txn: &mut Txn,
) -> ExecResult<Option<(usize, Key)>> {
    if spans.len() > 1 {
        spans = may_have_rows(spans, 1, txn).await?;
        spans.sort_unstable_by_key(|(at, _)| *at);
    }
    for part in spans.chunks(KEYS_AT_ONCE) {
        // Mostly there is no entry for any of them.
        if part.len() > 1
            && any_entry(part.iter().map(|(_, span)| span.clone()), txn).await?.is_none()
        {
            continue;
        }
        for (at, span) in part {
            if let Some(entry) = any_entry(std::iter::once(span.clone()), txn).await? {
                return Ok(Some((*at, RowKeys::new(table).row_key(table, &entry)?)));
            }
        }
    }
    Ok(None)
}

/// A row or index entry in any of some spans.
async fn any_entry(spans: impl Iterator<Item = Span>, txn: &mut Txn) -> ExecResult<Option<Bytes>> {
    let mut spans: Vec<Span> = spans.collect();
    while let Some((span, also)) = spans.split_first() {
        let page = txn
            .scan(TxnScan {
                scatter: !also.is_empty(),
                also: also.to_vec(),
                limit_bytes: ENTRY_BYTES,
                ..TxnScan::forward(span.clone())
            })
            .await?;

        if let Some((_, entry)) = page.rows.first() {
            return Ok(Some(entry.clone()));
        }
        spans = page.resume.into_iter().chain(page.more).collect();
    }
    Ok(None)
}

/// Reads the whole table once for all keys, and compares as the referenced index does.
async fn first_in_table(
    (referenced, own): (KeyColumns<'_>, KeyColumns<'_>),
    (gone, keys): (&[RemovedKey], &[usize]),
    settings: &Settings,
    txn: &mut Txn,
) -> ExecResult<Option<(usize, Key)>> {
    let mut types: Vec<_> = referenced.1.iter().map(|id| type_of(referenced.0, *id)).collect();
    for (ty, rules) in types.iter_mut().zip(equality_rules(referenced)) {
        *ty = rules.map_or(*ty, Rules::sql_type);
    }
    let hashed = |values: &[Datum]| hash_key::of_values(values, types.iter().copied());
    let mut numbers = FxHashMap::default();
    for at in keys {
        numbers.insert(hashed(&gone[*at].values)?, *at);
    }

    let ((table, columns), mut equal) = (own, Vec::new());
    let mut decoder = RowDecoder::of_table(table, columns)?;
    let mut first: Option<(usize, Key)> = None;
    let mut rest = Some(schema::layout::row_span(table));
    while let Some(span) = rest.take() {
        let page = crate::large_values::scan(TxnScan::forward(span), columns.to_vec(), txn).await?;
        for (key, row) in &page.rows {
            let values = decoder.decode(&[], row)?;
            // A key with a NULL refers to nothing.
            if has_null(values)
                || !equal_referenced((referenced, own), values.iter(), settings, &mut equal)?
            {
                continue;
            }
            if let Some(at) = numbers.get(&hashed(&equal)?)
                && first.as_ref().is_none_or(|(first, _)| at < first)
            {
                first = Some((*at, key.clone()));
            }
        }

        // No key comes before the first one.
        if first.as_ref().zip(keys.first()).is_some_and(|(found, least)| found.0 == *least) {
            break;
        }
        rest = page.resume;
    }
    Ok(first)
}
