//! Constraints of a table: PRIMARY KEY, UNIQUE, CHECK, FOREIGN KEY, as parts of its descriptor.
//!
//! * `key`: PRIMARY KEY and UNIQUE.
//! * `index_plan`: the index that stands for a constraint.
//! * `redundant`: constraints that repeat the index of another one.
//! * `check`: CHECK.
//! * `proof`: what valid constraints rule out.
//! * `foreign_key`: FOREIGN KEY.
//! * `renewal`: the age of indexes and foreign keys.
//! * `not_null`: NOT NULL.
//! * `temporal`: WITHOUT OVERLAPS and PERIOD.
//! * `revalidate`: after DDL has changed the values of columns.
//! * `add`: ALTER TABLE … ADD CONSTRAINT, `change`: ALTER, VALIDATE and DROP CONSTRAINT.
//! * `catalog_update`: UPDATE of `pg_constraint`.
//! * `deferrable`: what the rows that are there have to satisfy.

mod add;
mod catalog_update;
mod change;
mod check;
mod deferrable;
mod foreign_key;
mod index_plan;
mod key;
pub(crate) mod not_null;
mod proof;
mod redundant;
mod renewal;
mod revalidate;
mod temporal;

pub(super) use check::{never_inherited, sort_checks};
pub(super) use foreign_key::check_key_types;
pub(super) use index_plan::IndexPlan;
pub(super) use index_plan::column_names;
pub(super) use key::second_key;
pub(super) use key::{
    KEY_COLUMNS_MAX, include_columns, missing_key_column, named_in_key, too_many_columns,
};
pub(super) use redundant::remove_redundant;
pub(super) use renewal::keys_to;
pub(super) use temporal::check_periods;

use super::Ddl;
use catalog::Table;
use grammar::ast::TableConstraint;
use std::collections::BTreeSet;
use types::{SqlError, SqlResult};

impl Ddl<'_> {
    /// Adds constraints to a table that is not in use yet; checks no rows.
    pub(super) async fn add_constraints(
        &mut self,
        table: &mut Table,
        constraints: &[TableConstraint],
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<()> {
        let parents: Vec<_> =
            constraints.iter().filter_map(|key| self.referenced_by(table, key)).collect();
        self.keep_writers_out_together(&parents, catalog::TableLock::ShareRowExclusive).await?;

        // The primary key comes first: it is what foreign keys to the table itself refer to.
        let (first, rest): (Vec<_>, Vec<_>) =
            constraints.iter().partition(|c| matches!(c, TableConstraint::PrimaryKey(_)));
        for constraint in first.into_iter().chain(rest) {
            self.add_constraint(table, constraint, taken).await?;
        }
        Ok(())
    }

    /// Adds one constraint to the descriptor.
    pub(super) async fn add_constraint(
        &mut self,
        table: &mut Table,
        constraint: &TableConstraint,
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<()> {
        match constraint {
            TableConstraint::PrimaryKey(key) => self.add_primary(table, key, taken).await,
            TableConstraint::Unique(unique) => self.add_unique(table, unique, taken).await,
            TableConstraint::Check(check) => self.add_check(table, check).await,
            TableConstraint::ForeignKey(key) => self.add_foreign_key(table, key).await,
            TableConstraint::Exclude(exclude) => self.add_exclusion(table, exclude, taken).await,
            TableConstraint::NotNull(written) => {
                let (position, own) = not_null::resolve(table, written)?;
                not_null::declare(&mut table.columns[position], own)
            }

            TableConstraint::UsingIndex(_) => {
                Err(SqlError::not_supported("cannot use an existing index in CREATE TABLE"))
            }
        }
    }
}
