//! Generated columns: what virtual ones cannot do, and ALTER COLUMN … SET EXPRESSION.

use super::Ddl;
use super::alter_column::{is_about, needs_column};
use super::related::family_of;
use super::rewrite::{Changed, RowChange};
use super::table_facts::is_computed_from;
use catalog::{Column, Oid, PublishedTable, Table};
use executor::{RowExpr, TxnOwner};
use grammar::References;
use grammar::ast::Expr;
use sql::common::place::unplaced;
use sql::resolve::stored::columns_in;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult};

/// PostgreSQL's own types have lower OIDs; those of extensions do not.
const FIRST_ADDED_TYPE: Oid = 12_000;

/// Nothing may rest on the stored value of a virtual column, and reading one runs no code of a user.
pub(super) fn check_virtual_columns(table: &Table) -> SqlResult<()> {
    for column in table.visible_columns().filter(|column| column.is_virtual) {
        check_built_in(table, column)?;

        let id = column.id;
        let what = match table.indexes.iter().find(|index| is_about(table, index, id)) {
            Some(index) if index.is_primary => "primary keys",
            Some(index) if index.is_constraint => "unique constraints",
            Some(_) => "indexes",
            None if table.foreign_keys.iter().any(|key| key.columns.contains(&id)) => {
                "foreign key constraints"
            }
            None if table.statistics.iter().any(|own| needs_column(table, own, id)) => {
                return Err(SqlError::not_supported(
                    "statistics creation on virtual generated columns is not supported",
                ));
            }
            None => continue,
        };
        return Err(SqlError::not_supported(format!(
            "{what} on virtual generated columns are not supported"
        )));
    }
    Ok(())
}

fn check_built_in(table: &Table, column: &Column) -> SqlResult<()> {
    let cannot_have = |kind: &str| {
        format!("virtual generated column \"{}\" cannot have a {kind} type", column.name)
    };
    if types::has_part(column.ty.oid, &|part| types::domain_of(part).is_some()) {
        return Err(SqlError::not_supported(cannot_have("domain")));
    }

    let named = References::of(column.generated.as_deref().unwrap_or_default());
    let mut read = table.visible_columns().filter(|own| named.columns.contains(&own.attnum));
    let uses =
        |kind: &'static str| (format!("generation expression uses user-defined {kind}"), kind);
    let (message, kind) = if column.ty.oid >= FIRST_ADDED_TYPE {
        (cannot_have("user-defined"), "type")
    } else if !named.functions.is_empty() || !named.operators.is_empty() {
        uses("function")
    } else if named.types.iter().any(|ty| types::type_by_oid(*ty).is_some())
        || read.any(|own| own.ty.oid >= FIRST_ADDED_TYPE)
    {
        uses("type")
    } else {
        return Ok(());
    };

    let detail = format!(
        "Virtual generated columns that make use of user-defined {kind}s are not yet supported."
    );
    Err(SqlError::not_supported(message).with_detail(detail))
}

/// The error for an action that a virtual column does not take. `place` begins with a space, or is empty.
pub(super) fn refused_for_virtual(
    action: &str,
    place: &str,
    table: &Table,
    column: &Column,
) -> SqlError {
    let message =
        format!("ALTER TABLE / {action} is not supported for virtual generated columns{place}");
    let (column, table) = (&column.name, &table.name);
    SqlError::not_supported(message).with_detail(format!(
        "Column \"{column}\" of relation \"{table}\" is a virtual generated column."
    ))
}

impl Ddl<'_> {
    /// SET EXPRESSION for a generated column of a table, and unless `is_only` of all below it.
    pub(super) async fn set_expression(
        &mut self,
        table: &Table,
        name: &str,
        expr: &Expr,
        is_only: bool,
    ) -> SqlResult<()> {
        let tables =
            if is_only { vec![table.oid] } else { family_of(&self.view().catalog, table.oid) };
        for oid in &tables {
            self.fence(*oid).await?;
            let old = self.lock_table(*oid).await?;
            let column = old.column_named(name).filter(|own| own.generated.is_some());
            let Some(position) = column.and_then(|own| old.position(own.id)) else { continue };

            let mut new = (*old).clone();
            self.check_defaults(&mut new, position, None, Some(expr)).map_err(unplaced)?;
            match old.columns[position].is_virtual {
                true => self.redefine_virtual(&old, new, position).await?,
                false => self.regenerate(&old, new, position).await?,
            }
        }
        self.revalidate_keys(&tables, &[name.to_owned()]).await
    }

    async fn redefine_virtual(
        &mut self,
        old: &Arc<Table>,
        new: Table,
        position: usize,
    ) -> SqlResult<()> {
        let refused = |place: &str| {
            Err(refused_for_virtual("SET EXPRESSION", place, old, &old.columns[position]))
        };
        if !old.checks.is_empty() {
            return refused(" in tables with check constraints");
        }
        if self.view().catalog.all::<PublishedTable>().any(|entry| entry.table == old.oid) {
            return refused(" in tables that are part of a publication");
        }

        let new = self.replace_table(old, new).await?;
        self.validate_not_null(&new, &new.columns[position]).await
    }

    /// Writes all rows with new values for a stored column, and for the indexed expressions that read it.
    async fn regenerate(&mut self, old: &Arc<Table>, new: Table, position: usize) -> SqlResult<()> {
        let id = new.columns[position].id;
        let reads = |text: &str| columns_in(text, old).contains(&id);
        let is_stale = |own: &Column| {
            is_computed_from(old, own.id, id) || old.predicate_of(own).is_some_and(reads)
        };
        let hidden = (0..old.columns.len()).filter(|at| is_stale(&old.columns[*at]));
        let positions = std::iter::once(position).chain(hidden).collect();

        let new = self.recompute_columns(old, new, positions).await?;
        self.forget_statistics(new.oid, &[id]);
        self.revalidate_checks(&new, &[id]).await
    }

    /// Rewrites a fenced table, and computes the columns at these positions in turn, as `new` defines them.
    pub(super) async fn recompute_columns(
        &mut self,
        old: &Arc<Table>,
        mut new: Table,
        positions: Vec<usize>,
    ) -> SqlResult<Arc<Table>> {
        let (view, mut steps) = (self.view(), Vec::new());
        for position in positions {
            let column = &new.columns[position];
            if !old.is_given_up(column) {
                steps.push((position, view.computed_expression(old, column)?));
            }
        }

        self.move_storage(&mut new).await?;
        let new = self.replace_table(old, new).await?;
        self.rewrite(old, &new, &mut Regeneration(steps)).await?;
        Ok(new)
    }
}

/// Each step sees what those before it have computed.
struct Regeneration(Vec<(usize, RowExpr)>);

impl RowChange for Regeneration {
    fn change<'a>(&'a mut self, mut row: Vec<Datum>, txn: &'a mut dyn TxnOwner) -> Changed<'a> {
        Box::pin(async move {
            for (position, expr) in &mut self.0 {
                row[*position] = expr.value(&row, &mut *txn).await?;
            }
            Ok(row)
        })
    }
}
