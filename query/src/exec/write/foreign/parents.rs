//! Rows that others reference: none may be left without the row it references, or the foreign key's
//! action changes it.

use super::action::{Action, Change};
use super::keys::{looks_same, referenced_key, shown_values, values_of};
use super::{Event, References, Settling};
use crate::exec::errors::ExecResult;
use crate::exec::state::Cx;
use crate::exec::values::has_null;
use crate::plan::physical::WriteTarget;
use crate::plan::references::ChildKey;
use crate::plan::routes::RoutesNode;
use base::Key;
use catalog::descriptor::{ForeignKeyAction, Table};
use std::sync::Arc;
use types::{Datum, Oid, SqlError, sqlstate};

/// A referenced key that is no more.
#[derive(Clone)]
pub(in crate::exec::write) struct Left {
    values: Vec<Datum>,
    /// The key that the row has now; `None` if it is gone.
    now: Option<Vec<Datum>>,
    action: ForeignKeyAction,
    /// The partitioned table in which the row has moved to another partition: errors speak of it.
    moved_in: Option<Arc<Table>>,
}

impl Left {
    /// The key of a row that was deleted.
    fn gone(child: &ChildKey, values: Vec<Datum>) -> Left {
        Left { values, now: None, action: child.key.on_delete, moved_in: None }
    }

    /// The key of a row that has another one now.
    fn changed(child: &ChildKey, values: Vec<Datum>, now: Vec<Datum>) -> Left {
        Left { values, now: Some(now), action: child.key.on_update, moved_in: None }
    }
}

/// The values of a row that a foreign key refers to.
fn referenced_values(target: &WriteTarget, child: &ChildKey, row: &[Datum]) -> Vec<Datum> {
    values_of(&target.table, &child.key.referenced_columns, row)
}

/// Notes rows that are gone.
pub(in crate::exec::write) fn note_deleted(
    target: &Arc<WriteTarget>,
    gone: &[Vec<Datum>],
    cx: &mut Cx<'_>,
) {
    // Where several keys change the rows of one table, all of them follow a row before the next one's turn.
    let most = if acts_several_times(target) { 1 } else { gone.len().max(1) };
    for gone in gone.chunks(most) {
        for (number, child) in target.children.iter().enumerate() {
            let left = |row: &Vec<Datum>| Left::gone(child, referenced_values(target, child, row));
            note_left(target, number, gone.iter().map(left).collect(), cx);
        }
    }
}

/// True when rows of one table may change by several foreign keys once a row is gone.
fn acts_several_times(target: &WriteTarget) -> bool {
    use ForeignKeyAction::{NoAction, Restrict};
    let acts = |child: &&ChildKey| !matches!(child.key.on_delete, NoAction | Restrict);
    let acting: Vec<Oid> =
        target.children.iter().filter(acts).map(|child| child.table.oid).collect();
    acting.iter().enumerate().any(|(at, table)| acting[..at].contains(table))
}

/// Notes keys that were changed away.
pub(in crate::exec::write) fn note_changed(
    target: &Arc<WriteTarget>,
    changed: &[(Vec<Datum>, Vec<Datum>)],
    cx: &mut Cx<'_>,
) {
    for (number, child) in target.children.iter().enumerate() {
        let mut left = Vec::new();
        for (old, new) in changed {
            let values = referenced_values(target, child, old);
            let now = referenced_values(target, child, new);

            // Rows follow a key that changes from 1.0 to 1.00, though both are equal.
            if !looks_same(&values, &now) {
                left.push(Left::changed(child, values, now));
            }
        }
        note_left(target, number, left, cx);
    }
}

/// Notes rows that an UPDATE of a partitioned table has moved to other partitions. For rows that
/// refer to that table they have changed; for rows that refer to the partition they are gone.
pub(in crate::exec::write) fn note_moved(
    target: &Arc<WriteTarget>,
    routes: &RoutesNode,
    moved: &[(Vec<Datum>, Vec<Datum>)],
    cx: &mut Cx<'_>,
) -> ExecResult<()> {
    let Some(root) = routes.forks.first().map(|fork| &fork.table) else { return Ok(()) };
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
                left.push(Left::gone(child, values));
            } else if !looks_same(&values, &now) {
                left.push(Left {
                    moved_in: Some(root.clone()),
                    ..Left::changed(child, values, now)
                });
            }
        }
        note_left(target, number, left, cx);
    }
    Ok(())
}

/// The error for rows that move although a table between them and the written one is referenced.
fn referenced_between(child: &ChildKey, routes: &RoutesNode, root: &Table) -> SqlError {
    let referenced = child.declared().references;
    let found = routes.forks.iter().find(|fork| fork.table.oid == referenced);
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

fn note_left(target: &Arc<WriteTarget>, number: usize, mut left: Vec<Left>, cx: &mut Cx<'_>) {
    left.retain(|left| !has_null(&left.values));
    let Some(first) = left.first().filter(|_| !cx.state.host.is_replica()) else { return };

    // Only the check of NO ACTION can wait for the end of the transaction.
    let key = &target.children[number].key;
    let is_deferred =
        first.action == ForeignKeyAction::NoAction && cx.state.host.is_deferred(key.timing());
    let event = Event::Left { target: target.clone(), number, left };
    cx.state.references.note(event, is_deferred);
}

impl Settling<'_> {
    /// A transaction that adds a reference holds a lock on the key up to its commit, but leaves no
    /// version there. So the references are looked for in the newest state, once no transaction can
    /// add one any more; and the commit rests on that being so to the end.
    pub(super) async fn settle_left(
        &mut self,
        target: &WriteTarget,
        number: usize,
        left: Vec<Left>,
    ) -> ExecResult<References> {
        let columns = &target.children[number].key.referenced_columns;
        let referenced = |left: &Left| referenced_key(&target.table, columns, &left.values);
        let keys = left.iter().map(referenced).collect::<Result<Vec<Key>, _>>()?;
        self.txn.hold(keys.clone()).await?;
        self.txn.read_newest().await?;

        let rows = self.txn.get(&keys).await?;
        let mut more = References::default();
        let mut gone = Vec::new();
        for (left, row) in left.into_iter().zip(rows) {
            match left.action {
                // Another row may have taken the key over: that is as good.
                ForeignKeyAction::NoAction if row.is_some() => {}
                ForeignKeyAction::NoAction | ForeignKeyAction::Restrict => gone.push(left),
                ForeignKeyAction::Cascade if left.now.is_none() => {
                    more.extend(self.act(target, number, Change::Delete, left).await?);
                }
                ForeignKeyAction::Cascade => {
                    more.extend(self.act(target, number, Change::Follow, left).await?);
                }
                ForeignKeyAction::SetNull => {
                    more.extend(self.act(target, number, Change::SetNull, left).await?);
                }
                ForeignKeyAction::SetDefault => {
                    more.extend(self.act(target, number, Change::SetDefault, left.clone()).await?);
                    // Rows that had their defaults before did not change: nothing else looks at them.
                    if row.is_none() {
                        self.refuse_references(target, number, &[left]).await?;
                    }
                }
            }
        }
        self.refuse_references(target, number, &gone).await?;

        // Only the search for references reads the newest state.
        self.txn.read_snapshot();
        Ok(more)
    }

    /// Changes the rows that reference a key.
    async fn act(
        &mut self,
        target: &WriteTarget,
        number: usize,
        change: Change,
        left: Left,
    ) -> ExecResult<References> {
        let ChildKey { key, table: child, .. } = &target.children[number];
        let parent = &target.table;

        // `ON DELETE SET NULL (a)` changes only the columns that it names.
        let set = match left.now {
            None if !key.on_delete_columns.is_empty() => &key.on_delete_columns,
            _ => &key.columns,
        };
        let action = Action { key, child, parent, change, set };
        let mut params = left.values;

        // The referencing rows get the new key, so the action needs both.
        if change == Change::Follow {
            params.extend(left.now.into_iter().flatten());
        }
        self.run_action(&action, params).await
    }

    async fn refuse_references(
        &mut self,
        target: &WriteTarget,
        number: usize,
        gone: &[Left],
    ) -> ExecResult<()> {
        let child = &target.children[number];
        let keys: Vec<&[Datum]> = gone.iter().map(|left| left.values.as_slice()).collect();

        // Without a reference the rows may go.
        let Some(at) = self.first_referenced(target, child, &keys).await? else { return Ok(()) };
        let left = &gone[at];
        let ChildKey { key, table, .. } = child;
        let shown =
            shown_values(&target.table, &key.referenced_columns, &left.values, &self.settings);
        let detail = format!("Key {shown} is still referenced from table \"{}\".", table.name);

        // Of a row that moves the table speaks in which it does.
        let moved_in = left.moved_in.as_ref().and_then(|root| Some((root, child.above(root)?)));
        let (parent, key) = moved_in.unwrap_or((&target.table, key));
        let error = SqlError::new(
            sqlstate::FOREIGN_KEY_VIOLATION,
            format!(
                "update or delete on table \"{}\" violates foreign key constraint \"{}\" on table \
                 \"{}\"",
                parent.name, key.name, table.name
            ),
        );
        let error = error.with_detail(detail).with_constraint(key.name.clone());
        Err(error.with_table(target.schema.clone(), table.name.clone()).into())
    }
}
