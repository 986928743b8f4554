//! The columns of a new table, those of LIKE among them, and what belongs to them.

use crate::ddl::Ddl;
use crate::ddl::columns::ColumnPlan;
use crate::ddl::messages::column_named_twice;
use crate::session::names::fold;
use catalog::{Sequence, Table};
use grammar::node::Like;
use sqlparser::ast::{ColumnDef, CreateTable, TableConstraint};
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{SqlError, SqlResult};

impl Ddl<'_> {
    /// The tables that LIKE names, with the clauses.
    pub(super) fn like_sources<'c>(
        &mut self,
        create: &'c CreateTable,
    ) -> SqlResult<Vec<(Arc<Table>, Like<'c>)>> {
        let mut likes = Vec::new();
        for like in grammar::node::likes(create) {
            likes.push((self.like_source(&like.source)?, like));
        }
        Ok(likes)
    }

    /// Adds the columns of the statement and of LIKE. Answers the place of each definition, and the
    /// constraints that stand beside it.
    pub(super) fn define_columns(
        &mut self,
        table: &mut Table,
        create: &CreateTable,
        parents: &[Arc<Table>],
        likes: &[(Arc<Table>, Like<'_>)],
        fixed: Option<&str>,
    ) -> SqlResult<(Vec<(usize, ColumnPlan)>, Vec<TableConstraint>)> {
        let mut constraints: Vec<TableConstraint> = Vec::new();
        let mut plans = Vec::with_capacity(create.columns.len());
        for (at, def) in create.columns.iter().enumerate() {
            // LIKE stands between columns, and its columns come where it stands.
            for (source, like) in likes.iter().filter(|(_, like)| at == like.before) {
                self.copy_columns(table, source, &like.included)?;
            }
            let mut plan = self.plan_column(&table.name, &self.with_type(def, table)?)?;
            if let (Some(_), Some(of)) = (plan.column.identity, fixed) {
                let message = format!("identity columns are not supported on {of}");
                return Err(SqlError::not_supported(message));
            }
            constraints.append(&mut plan.constraints);
            let position = self.merge_column(table, &plan, fixed.is_some())?;
            plans.push((position, plan));
        }

        // Parents may have different defaults for a column. Then the table has to say which one counts.
        let with_default = plans.iter().filter(|(_, plan)| plan.default.is_some());
        let with_default: Vec<&str> =
            with_default.map(|(_, plan)| plan.column.name.as_str()).collect();
        self.check_defaults_agree(parents, &with_default)?;

        // The remaining LIKE stand behind the last column.
        for (source, like) in likes.iter().filter(|(_, l)| l.before >= create.columns.len()) {
            self.copy_columns(table, source, &like.included)?;
        }
        Ok((plans, constraints))
    }

    /// Adds constraints, and what parents and LIKE give a table besides columns. Answers the sequences of copied
    /// columns.
    pub(super) async fn add_parts(
        &mut self,
        table: &mut Table,
        constraints: Vec<TableConstraint>,
        parents: &[Arc<Table>],
        likes: &[(Arc<Table>, Like<'_>)],
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<Vec<Sequence>> {
        let mut sequences = Vec::new();

        // Foreign keys may refer to keys of the table itself.
        let is_foreign = |c: &TableConstraint| matches!(c, TableConstraint::ForeignKey(_));
        let (foreign, own): (Vec<_>, Vec<_>) = constraints.into_iter().partition(is_foreign);
        self.add_constraints(table, &own, taken).await?;

        // A check of a parent may be one that the table has declared as well, so those come first.
        for parent in parents {
            self.inherit_checks(table, parent).await?;
        }

        // `LIKE t INCLUDING ALL` also copies constraints, indexes and statistics.
        for (source, like) in likes {
            let more = self.copy_parts(table, source, &like.included, taken).await?;
            sequences.extend(more);
        }
        self.add_constraints(table, &foreign, taken).await?;
        Ok(sequences)
    }

    /// Defaults and sequences, once all columns are known.
    pub(in crate::ddl) async fn finish_columns(
        &mut self,
        table: &mut Table,
        plans: &[(usize, ColumnPlan)],
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<Vec<Sequence>> {
        let mut sequences = Vec::new();
        for (position, plan) in plans {
            self.check_defaults(table, *position, plan.default.as_ref(), plan.generated.as_ref())?;
            if let Some(options) = &plan.sequence {
                let sequence = self.plan_sequence(table, *position, options, taken).await?;
                sequences.push(sequence);
            }
        }
        Ok(sequences)
    }
}

/// What says which columns a table has, if its definition does not.
pub(super) fn fixed_by(is_partition: bool, is_typed: bool) -> Option<&'static str> {
    match (is_partition, is_typed) {
        (true, _) => Some("partitions"),
        (false, true) => Some("typed tables"),
        (false, false) => None,
    }
}

/// A definition may repeat an inherited column and is joined with it. It may not repeat another definition.
pub(super) fn check_named_once(columns: &[ColumnDef]) -> SqlResult<()> {
    for (at, def) in columns.iter().enumerate() {
        let name = fold(&def.name);
        if columns[at + 1..].iter().any(|other| fold(&other.name) == name) {
            return Err(column_named_twice(&name));
        }
    }
    Ok(())
}

/// Names of columns in a list.
pub(in crate::ddl) fn fold_all(idents: &[sqlparser::ast::Ident]) -> Vec<String> {
    idents.iter().map(fold).collect()
}
