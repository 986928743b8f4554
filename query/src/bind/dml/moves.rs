//! Rows and the partitions that they belong to: what an UPDATE may move, and what the tables above
//! say.

use super::written::{Verb, Written};
use crate::bind::Binder;
use crate::bind::scope::Item;
use crate::plan::expr::Expr;
use crate::plan::routes::{Membership, Routes};
use catalog::descriptor::{Oid, Table, Trigger, TriggerTiming};
use std::sync::Arc;
use types::SqlResult;

impl Binder<'_> {
    /// Where rows of a partition go that an UPDATE takes out of it; `None` when it cannot do that.
    pub(super) fn moves(
        &mut self,
        written: &Written,
        assignments: &[(usize, Expr)],
        routes: &mut Option<Arc<Routes>>,
    ) -> SqlResult<Option<Arc<Routes>>> {
        // Only partitioning moves rows. A row of a table that inherits stays in its table.
        let Some(root) = written.root.clone().filter(|root| root.is_partitioned()) else {
            return Ok(None);
        };
        let columns = &written.table.columns;
        let assigned = |name: &str| assignments.iter().any(|(at, _)| columns[*at].name == name);
        if !self.may_leave(&written.table, &root, &assigned) {
            return Ok(None);
        }

        // The routes are the same for all partitions, so they are made once.
        if routes.is_none() {
            *routes = Some(self.plain_routes(&root)?);
        }
        Ok(routes.clone())
    }

    /// Whether an UPDATE of the columns with these names can take a row out of its partition.
    pub(super) fn may_leave(
        &self,
        table: &Arc<Table>,
        root: &Table,
        assigned: &dyn Fn(&str) -> bool,
    ) -> bool {
        let mut lower = table.clone();
        // A trigger may change what no assignment does.
        let mut may_leave = self.may_change_rows(table, Verb::Update);

        // A row can leave the partition only if part of a partition key changes, at any level
        // above.
        while !may_leave && lower.oid != root.oid {
            let Some(parent) = self.parent_of(&lower) else { break };
            let parts = parent.partition_key.iter().flat_map(|key| &key.parts);
            let mut columns = parts.map(|part| parent.column(part.column));
            may_leave = columns.any(|column| column.is_none_or(|column| assigned(&column.name)));
            lower = parent;
        }
        may_leave
    }

    /// Whether a trigger of the table runs before each row is written, and so may change it.
    pub(super) fn may_change_rows(&self, table: &Arc<Table>, verb: Verb) -> bool {
        let changes = |trigger: &Trigger| {
            trigger.is_for_rows && verb.is_of(trigger) && trigger.timing == TriggerTiming::Before
        };
        self.triggers_of(table).iter().any(changes)
    }

    /// What the partitioned tables above a partition say of its rows. `below`: only those above that table.
    pub(super) fn memberships(
        &mut self,
        table: &Arc<Table>,
        item: &Item,
        below: Option<Oid>,
    ) -> SqlResult<Vec<Membership>> {
        let mut out = Vec::new();
        let mut lower = table.clone();
        let mut counts = below.is_none();
        while lower.is_partition() {
            counts |= below == Some(lower.oid);
            let Some(parent) = self.parent_of(&lower) else { break };

            // Between the partition and `below` the routes have found the right place already.
            if counts {
                let children = self.partitions_of(&parent);

                // The bounds know a partition by its place.
                if let Some(place) = children.iter().position(|child| child.oid == lower.oid) {
                    let partitions = self.partitions(&parent)?;
                    let key = self.partition_key(&parent, table, item)?;
                    out.push(Membership { partitions, key, place });
                }
            }
            lower = parent;
        }

        Ok(out)
    }
}
