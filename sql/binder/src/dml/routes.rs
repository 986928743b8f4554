//! Partitions of the table that a statement writes to.

use super::inherited_write::be_part;
use super::result_relation::{CommandType, ResultRelation};
use super::write_target::Write;
use crate::deparse::Style;
use crate::expr::call::CallName;
use crate::make::{int8, null_test};
use crate::query::BoundQuery;
use crate::scope::{Item, Scope};
use crate::{BindContext, Binder, print_expression};
use functions::quote_identifier;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::Conflict;
use plan::routes::{
    Leaf, Membership, PlaceInNamed, RoutedConflict, Routes, RoutesNode, RoutingKey,
};
use plan::{ColumnMeta, HostFunction};
use schema::descriptor::{
    Index, Oid, PartitionKey, PartitionKeyPart, Table, Trigger, TriggerTiming,
};
use std::sync::Arc;
use types::{Settings, SqlError, SqlResult, SqlType};

/// A row of the table that a statement names: what names see, and all columns by position.
type Row<'r> = (&'r Item, &'r [ColId]);

/// Binds the write to a partition that a row is routed to. Also answers the functions that need EXECUTE.
pub fn bind_leaf(
    routes: &RoutesNode,
    table: &Arc<Table>,

    context: &BindContext<'_>,
) -> SqlResult<(Leaf, Vec<ColumnMeta>, Vec<types::Oid>)> {
    let mut binder = Binder { ignores_rights: true, ..Binder::new(context) };
    let leaf = binder.leaf(routes.tree.root(), table, routes.conflict.as_ref())?;
    let (_, functions) = binder.accesses.get_mut().take();
    Ok((leaf, binder.columns, functions))
}

impl Binder<'_> {
    /// The target once for each table that may hold wanted rows of it.
    pub(super) fn targets(
        &self,
        written: &ResultRelation,
        is_only: bool,
    ) -> SqlResult<Vec<ResultRelation>> {
        // Which rows a view shows is the view's own affair.
        let is_only = if written.is_view() { written.is_only } else { is_only };
        if is_only || !self.has_children(&written.table) {
            return Ok(vec![written.clone()]);
        }

        let mut tables = match (written.table.is_partitioned(), self.context.targets) {
            (false, _) => self.holders(&written.table),
            (true, Some(selection)) if !self.is_kept() => {
                selection.leaves(&*self.context.catalog.partition_tree(&written.table)?, true)
            }
            (true, _) => Vec::new(),
        };
        // Without partitions the statement is still checked, and fires its triggers.
        tables.extend(tables.is_empty().then(|| written.table.clone()));
        Ok(tables.into_iter().map(|table| written.held_by(table)).collect())
    }

    /// The writes to all of these tables, as one.
    pub(super) fn write_each(
        &mut self,
        targets: &[ResultRelation],
        mut bind: impl FnMut(&mut Self, &ResultRelation) -> SqlResult<BoundQuery>,
    ) -> SqlResult<BoundQuery> {
        let parts = targets.iter().map(|written| bind(self, written)).collect::<SqlResult<_>>()?;
        Ok(self.together(parts))
    }

    /// The partitions of a table. `conflict`: ON CONFLICT over the table itself.
    pub(super) fn routes(
        &mut self,
        root: &Arc<Table>,
        (item, new): Row<'_>,
        conflict: Option<&Conflict>,
    ) -> SqlResult<Arc<Routes>> {
        let tree = self.context.catalog.partition_tree(root)?;
        let mut keys = Vec::with_capacity(tree.keys.len());
        for table in &tree.keys {
            let parts = self.partition_key(table, root, item)?;
            keys.push(RoutingKey {
                parts,
                schema: self.schema_name(table.schema),
                names: self.key_names(table)?,
            });
        }

        let conflict = conflict.map(|conflict| routed_conflict(root, conflict));
        let samples = tree.shapes.iter().map(|table| self.leaf(root, table, conflict.as_ref()));
        let samples = samples.collect::<SqlResult<_>>()?;
        Ok(Arc::new(Routes { new: new.to_vec(), tree, keys, conflict, samples }))
    }

    /// The same for rows with columns of their own, and without ON CONFLICT.
    pub(super) fn plain_routes(&mut self, table: &Arc<Table>) -> SqlResult<Arc<Routes>> {
        let (item, new) = self.row_columns(table, &table.name)?;
        self.routes(table, (&item, &new), None)
    }

    fn leaf(
        &mut self,
        root: &Arc<Table>,
        table: &Arc<Table>,
        conflict: Option<&RoutedConflict>,
    ) -> SqlResult<Leaf> {
        let (mut target, item) = self.free_target(Write::Any, table, &table.name)?;
        be_part(&mut target, root);

        // The way from the root decides about all below it, unless a trigger or DO UPDATE changes the row there.
        let mut may_leave = self.may_change_rows(table, CommandType::Insert);
        if let Some(assigned) = conflict.and_then(|conflict| conflict.assigned.as_ref()) {
            may_leave |=
                self.may_leave(table, root, &|name| assigned.iter().any(|own| own == name));
        }
        target.memberships = self.memberships(table, &item, (!may_leave).then_some(root.oid))?;

        let arbiters = conflict.map(|conflict| {
            let own = table.indexes.iter().filter(|index| match &conflict.arbiters {
                Some(named) => self.is_attached_to(table, index, named),
                None => index.arbitrates(),
            });
            own.map(|index| index.id).collect()
        });
        Ok(Leaf { target, arbiters, from: PlaceInNamed::new(table, root) })
    }

    /// Whether the index of a partition belongs to one of these, at any level above.
    fn is_attached_to(&self, table: &Table, index: &Index, named: &[Oid]) -> bool {
        named.contains(&index.parent)
            || self.parent_of(table).is_some_and(|parent| {
                parent
                    .index_by_oid(index.parent)
                    .is_some_and(|above| self.is_attached_to(&parent, above, named))
            })
    }
}

fn routed_conflict(root: &Table, conflict: &Conflict) -> RoutedConflict {
    // DO NOTHING without a conflict target means every constraint between rows.
    let all = root.indexes.iter().filter(|index| index.arbitrates()).count();
    let is_any = conflict.update.is_none() && conflict.indexes.len() == all;
    let arbiters = conflict.indexes.iter().filter_map(|id| Some(root.index(*id)?.oid));

    let name = |(at, _): &(usize, Expr)| root.columns[*at].name.clone();
    let assigned =
        conflict.update.as_ref().map(|update| update.assignments.iter().map(name).collect());
    RoutedConflict { arbiters: (!is_any).then(|| arbiters.collect()), assigned }
}

// Rows and the partitions that they belong to: what an UPDATE may move, and what the tables above
// say.

impl Binder<'_> {
    /// Where rows of a partition go that an UPDATE takes out of it; `None` when it cannot do that.
    pub(super) fn moves(
        &mut self,
        written: &ResultRelation,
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
    fn may_leave(&self, table: &Arc<Table>, root: &Table, assigned: &dyn Fn(&str) -> bool) -> bool {
        let mut lower = table.clone();
        // A trigger may change what no assignment does.
        let mut may_leave = self.may_change_rows(table, CommandType::Update);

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
    pub(super) fn may_change_rows(&self, table: &Arc<Table>, verb: CommandType) -> bool {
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
                let tree = self.context.catalog.partition_tree(&parent)?;

                // The bounds know a partition by its place.
                if let (Some(fork), Some(node)) = (&tree.nodes[0].fork, tree.number(lower.oid)) {
                    let (partitions, place) = (fork.bounds.clone(), node - fork.first_child);
                    let key = self.partition_key(&parent, table, item)?;
                    out.push(Membership { partitions, key, place });
                }
            }
            lower = parent;
        }

        Ok(out)
    }
}

// The partition key of a table, over the rows of others and in words.

impl Binder<'_> {
    /// The hash that a function of a user makes of a part of a partition key; NULL of NULL.
    pub(crate) fn hashed_by(&mut self, function: Oid, value: Expr) -> SqlResult<Expr> {
        // PostgreSQL uses one seed for the hashes of all partition keys.
        let seed = int8(functions::PARTITION_SEED as i64);
        let is_null = null_test(value.clone(), false);
        let name = CallName::of_oid(function, "hash");
        let hash = self.call(&name, vec![value, seed])?;
        let whens = vec![(is_null, Expr::null(SqlType::INT8))];
        let kind = ExprKind::Case { whens, otherwise: Some(Box::new(hash)) };
        Ok(Expr::new(kind, SqlType::INT8))
    }

    /// The parts of a partition key as SQL writes them.
    fn key_names(&self, table: &Table) -> SqlResult<Vec<String>> {
        let catalog = self.context.catalog;
        let is_in_path = |function: &HostFunction| {
            let found = catalog.host_functions(None, &function.name);
            found.iter().any(|found| found.oid == function.oid)
        };
        let style = Style {
            settings: self.context.settings,
            relation: &|_| String::new(),
            is_in_path: &is_in_path,
            is_overloaded: &|_, _| false,
            operator_schema: &|_, _, _| None,
            is_pretty: true,
            wrap: 0,
        };

        // Stored texts are written under these settings, and shown under those of the session.
        let settings = &Settings::default();
        let parts = table.partition_key.iter().flat_map(|key| &key.parts);
        let name = |part: &PartitionKeyPart| -> SqlResult<String> {
            let Some(stored) = &part.expression else {
                let column = table.column(part.column);
                return Ok(column.map_or_else(String::new, |c| quote_identifier(&c.name)));
            };
            let context = BindContext::new(stored, catalog, settings);
            let text = print_expression(Some(table), &context, &style)?;

            // Anything but a call has parentheses around it.
            let is_call = text.ends_with(')') && !text.starts_with('(');
            Ok(if is_call { text } else { format!("({text})") })
        };
        parts.map(name).collect()
    }

    /// The partition key of a table over a row of another one that has the same columns.
    pub(crate) fn partition_key(
        &mut self,
        table: &Table,
        row_of: &Table,
        item: &Item,
    ) -> SqlResult<Vec<Expr>> {
        let Some(PartitionKey { parts, .. }) = &table.partition_key else { return Ok(Vec::new()) };
        let mut out = Vec::with_capacity(parts.len());
        for part in parts {
            let expr = self.key_part(part, table, row_of, item)?;

            // An operator class of a user has a hash function of its own: `HASH (a my_ops)`.
            out.push(match part.hash {
                0 => expr,
                function => self.hashed_by(function, expr)?,
            });
        }

        Ok(out)
    }

    fn key_part(
        &mut self,
        part: &PartitionKeyPart,
        table: &Table,
        row_of: &Table,
        item: &Item,
    ) -> SqlResult<Expr> {
        let lacks = || SqlError::internal("a partition lacks a column of the partition key");
        Ok(match &part.expression {
            None => {
                let name = table.column(part.column).map(|column| &column.name);
                let here = item.columns.iter().find(|known| Some(&known.name) == name);
                self.column_expr(here.ok_or_else(lacks)?.id)
            }
            Some(stored) => {
                // Columns have numbers of their own in each partition. Their names are the
                // same.
                let there = |number: i16| {
                    let column = table.columns.iter().find(|column| column.attnum == number)?;
                    row_of.column_named(&column.name).map(|column| column.attnum)
                };
                let text = grammar::renumbered(stored, there).ok_or_else(lacks)?;
                let scope = Scope::of(vec![item.clone()]);
                self.table_expression(&text, &scope)?
            }
        })
    }
}
