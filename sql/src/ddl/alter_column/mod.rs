//! ALTER TABLE … ADD/DROP/ALTER COLUMN.
//!
//! * `add`: ADD COLUMN, `fill`: what existing rows have in the new column.
//! * `remove`: DROP COLUMN.

mod add;
mod fill;
mod remove;

pub(super) use remove::FreshRowIds;

use super::Ddl;
use super::alter::missing_column;
use super::column_source::check_alterable;
use super::place::unplaced;
use super::rewrite::contains_nulls;
use crate::session::quote;
use catalog::{CatalogSnapshot, ColumnId, Descriptor, FunctionVolatility, Identity, Oid, Table};
use functions::Volatility;
use grammar::References;
use sqlparser::ast::{AlterColumnOperation, GeneratedAs, SequenceOptions};
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType, sqlstate};

impl Ddl<'_> {
    pub(super) async fn alter_column(
        &mut self,
        oid: Oid,
        name: &str,
        operation: &AlterColumnOperation,
    ) -> SqlResult<()> {
        let old = self.lock_table(oid).await?;
        let column = old.column_named(name).ok_or_else(|| missing_column(name, &old.name))?;
        let position = old.position(column.id).unwrap_or_default();
        check_alterable(&old, column, operation)?;

        match operation {
            AlterColumnOperation::SetNotNull => self.set_not_null(oid, position).await,
            AlterColumnOperation::DropNotNull => self.drop_not_null(&old, position).await,
            AlterColumnOperation::SetDefault { value } => {
                let mut table = (*old).clone();
                self.check_defaults(&mut table, position, Some(value), None).map_err(unplaced)?;
                self.replace_table(&old, table).await.map(|_| ())
            }
            // From now on the default of the column's domain counts, if there is one.
            AlterColumnOperation::DropDefault => {
                let mut table = (*old).clone();
                table.columns[position].default = None;
                self.replace_table(&old, table).await.map(|_| ())
            }
            AlterColumnOperation::AddGenerated { generated_as, sequence_options } => {
                let options = sequence_options.as_deref().unwrap_or_default();
                self.add_identity(&old, position, generated_as.as_ref(), options).await
            }
            other => Err(SqlError::not_supported(format!("ALTER COLUMN {other} is not supported"))),
        }
    }

    async fn drop_not_null(&mut self, old: &Arc<Table>, position: usize) -> SqlResult<()> {
        let column = &old.columns[position];

        if let Some(place) = identifying_key(old, column.id) {
            let message = format!("column \"{}\" is in {place}", column.name);
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        let mut table = (**old).clone();
        table.columns[position].is_not_null = false;
        self.replace_table(old, table).await.map(|_| ())
    }

    /// ADD GENERATED … AS IDENTITY.
    async fn add_identity(
        &mut self,
        old: &Arc<Table>,
        position: usize,
        generated_as: Option<&GeneratedAs>,
        options: &[SequenceOptions],
    ) -> SqlResult<()> {
        let mut table = (**old).clone();
        table.columns[position].identity = Some(match generated_as {
            Some(GeneratedAs::ByDefault) => Identity::ByDefault,
            _ => Identity::Always,
        });

        // An identity column counts with a sequence of its own.
        let mut taken = BTreeSet::new();
        let sequence = self.plan_sequence(&mut table, position, options, &mut taken).await?;
        self.replace_table(old, table).await?;
        self.create(Descriptor::Sequence(Arc::new(sequence))).await
    }

    pub(super) async fn set_not_null(&mut self, oid: Oid, position: usize) -> SqlResult<()> {
        // No session may write a NULL while the rows are read.
        self.fence(oid).await?;
        let old = self.lock_table(oid).await?;
        let name = old.columns[position].name.clone();
        let sql = format!(
            "SELECT 1 FROM ONLY {} WHERE {} IS NULL LIMIT 1",
            self.view().display_name(oid),
            quote::identifier(&name)
        );
        let (table, schema) = (old.clone(), self.schema_name(&old));
        self.expect_no_rows(&sql, |_| contains_nulls(&schema, &table, &name)).await?;
        let mut table = (*old).clone();
        table.columns[position].is_not_null = true;
        self.replace_table(&old, table).await.map(|_| ())
    }
}

/// True for defaults that may differ from row to row: they call volatile functions, or operators of users.
pub(crate) fn is_volatile(default: &str, catalog: &CatalogSnapshot) -> bool {
    let is_name = |c: char| c.is_alphanumeric() || c == '_';
    let mut words = default.split(|c| !is_name(c)).filter(|word| !word.is_empty());

    let References { functions, operators, .. } = References::of(default);
    let is_declared_volatile = |oid: &Oid| {
        catalog.function(*oid).is_none_or(|found| found.volatility == FunctionVolatility::Volatile)
    };
    functions.iter().any(is_declared_volatile)
        || !operators.is_empty()
        || words.any(names_volatile_function)
}

/// True for the name of a built-in function that is volatile.
fn names_volatile_function(word: &str) -> bool {
    let named = functions::lookup(&word.to_ascii_lowercase());
    named.iter().any(|function| function.volatility == Volatility::Volatile)
}

/// A type as SQL text.
pub(super) fn type_text(ty: SqlType) -> String {
    types::format_type(ty.oid, ty.typmod)
}

/// The key of a column that keeps it NOT NULL, as the error names it.
fn identifying_key(table: &Table, column: ColumnId) -> Option<&'static str> {
    // Such keys identify rows, so none of their columns may be NULL.
    if table.is_key_column(column) {
        return Some("a primary key");
    }
    let mut indexes = table.indexes.iter().filter(|index| index.has_column(column));
    indexes.any(|index| index.is_replica_identity).then_some("index used as replica identity")
}
