//! Triggers as `pg_trigger`, the information schema and `pg_get_triggerdef` show them.

mod definition;
mod part;

use super::own;
use crate::session::view::SessionView;
use catalog::{Descriptor, Oid, Table, Trigger};
use std::sync::Arc;

/// What the OIDs begin with of triggers that partitions have from the tables above them.
const OF_PARTITION: Oid = 0xC000_0000;

/// A trigger with what it belongs to.
#[derive(Clone)]
pub(in crate::views) struct Found {
    /// The table; for a view one that has its columns.
    pub table: Arc<Table>,
    pub trigger: Trigger,
    /// The same trigger of the table above a partition, or 0.
    pub parent: Oid,
}

/// The triggers of the database: those of these tables or with these OIDs, or all.
pub(in crate::views) fn triggers(view: &SessionView, oids: Option<&[Oid]>) -> Vec<Found> {
    let mut out = Vec::new();

    // A partition has its triggers from the tables above, so one of those is found only by looking
    // at all tables.
    let oids = oids.filter(|oids| oids.iter().all(|oid| *oid < OF_PARTITION));
    for object in own::objects(view, oids) {
        if let Descriptor::Table(table) = &object {
            out.extend(of_partition(view, table));
        }
        let (table, triggers) = match &object {
            Descriptor::Table(table) if !table.triggers.is_empty() => {
                (table.clone(), &table.triggers)
            }
            Descriptor::View(found) if !found.triggers.is_empty() => {
                // A table with the view's columns stands for the view, so that all triggers look
                // alike.
                (binder::rows_of(found), &found.triggers)
            }
            _ => continue,
        };
        let found =
            |trigger: &Trigger| Found { table: table.clone(), trigger: trigger.clone(), parent: 0 };
        out.extend(triggers.iter().map(found));
    }
    out
}

/// The triggers for rows of the partitioned tables above a partition. PostgreSQL keeps a copy of them with
/// the partition.
fn of_partition(view: &SessionView, table: &Arc<Table>) -> Vec<Found> {
    let mut out = Vec::new();
    let mut below = table.clone();

    // A partition has copies from all partitioned tables above it, not only from the next one.
    while let Some(above) = below.parents.first().filter(|_| below.is_partition())
        && let Some(above) = view.catalog.table(*above).cloned()
    {
        let direct = table.parents.first().copied().unwrap_or_default();
        for trigger in above.triggers.iter().filter(|trigger| trigger.is_for_rows) {
            let copy = binder::trigger_below(trigger, &above, table);

            // The table directly above has the trigger itself or a copy of it, too.
            let parent = match above.oid == direct {
                true => trigger.oid,
                false => copied_oid(trigger.oid, direct),
            };

            let trigger = Trigger { oid: copied_oid(trigger.oid, table.oid), ..copy };
            out.push(Found { table: table.clone(), trigger, parent });
        }
        below = above;
    }
    out
}

/// The OID of the copy of a trigger: the same at any time and on any node.
pub(crate) fn copied_oid(trigger: Oid, table: Oid) -> Oid {
    let mixed = (u64::from(trigger) << 32 | u64::from(table)).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    OF_PARTITION | (mixed >> 34) as Oid
}
