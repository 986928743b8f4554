//! Temporal keys: WITHOUT OVERLAPS, and PERIOD in foreign keys.

use super::index_plan::{IndexPlan, column_names};
use super::key::include_columns;
use crate::{Ddl, storage_options};
use catalog::{Column, Index, IndexColumn, IndexMethod, Table};
use grammar::ast::{ForeignKeyConstraint, KeyConstraint, ReferentialAction};
use sql::common::quote;
use sql::transaction::exclusion::resolve;
use std::collections::BTreeSet;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// Adds the key to the descriptor; checks no rows.
    pub(super) async fn add_temporal_key(
        &mut self,
        table: &mut Table,
        key: &KeyConstraint,
        columns: Vec<IndexColumn>,
        is_primary: bool,
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<()> {
        check_period(table, &columns)?;
        for column in columns.iter().filter_map(|own| table.column(own.column)) {
            self.class_of(IndexMethod::Gist, column.ty, None)?;
        }
        let mut exclusion = vec!["=".to_owned(); columns.len() - 1];
        exclusion.push("&&".to_owned());

        let view = self.view();
        let meanings = columns.iter().zip(&exclusion).map(|(key, symbol)| {
            let ty = table.column(key.column)?.ty.oid;
            resolve(&view, table, Some("pg_catalog"), symbol, ty)
        });
        let exclusion_operators = meanings.map(|own| own.map_or(0, |own| own.oid)).collect();

        let include = include_columns(table, &key.include)?;
        let (label, names) = match is_primary {
            true => ("pkey", Vec::new()),
            false => ("key", column_names(table, &columns, &include)),
        };
        if is_primary {
            self.require_values(table, &columns)?;
        }

        let mut options = Vec::new();
        storage_options::set_of_index(&mut options, &key.options, IndexMethod::Gist)?;
        let plan = IndexPlan {
            name: self.index_name(table, key.name.as_ref(), &names, label, taken)?,
            columns,
            include,
            is_primary,
            is_constraint: true,
            nulls_not_distinct: key.nulls_not_distinct,
            method: IndexMethod::Gist,
            is_deferrable: key.deferral.is_deferrable,
            initially_deferred: key.deferral.initially_deferred,
            exclusion,
            exclusion_operators,
            has_period: true,
            options,
            ..IndexPlan::default()
        };
        self.add_index(table, plan).await.map(|_| ())
    }

    /// What a temporal key asks of each stored row by itself.
    pub(crate) async fn validate_periods(&mut self, table: &Table, index: &Index) -> SqlResult<()> {
        let columns: Vec<&Column> =
            index.columns.iter().filter_map(|key| table.column(key.column)).collect();
        let Some(period) = columns.last().filter(|_| index.has_period) else { return Ok(()) };
        let (rows, name) = (self.view().display_name(table.oid), quote::identifier(&period.name));
        let sql = format!("SELECT 1 FROM ONLY {rows} WHERE pg_catalog.isempty({name}) LIMIT 1");
        self.expect_no_rows(&[table.oid], &sql, |_| executor::empty_period(table, index)).await?;

        if index.is_primary {
            for column in columns {
                self.validate_not_null(table, column).await?;
            }
        }
        Ok(())
    }
}

/// The periods of all keys are ranges, also after a change of their type.
pub(crate) fn check_periods(table: &Table) -> SqlResult<()> {
    let mut keys = table.indexes.iter().filter(|index| index.has_period);
    keys.try_for_each(|index| check_period(table, &index.columns))
}

fn check_period(table: &Table, key: &[IndexColumn]) -> SqlResult<()> {
    if let Some(column) = key.last().and_then(|last| table.column(last.column))
        && types::type_by_oid(types::base_oid(column.ty.oid)).is_some_and(|ty| ty.category != 'R')
    {
        let message = format!(
            "column \"{}\" in WITHOUT OVERLAPS is not a range or multirange type",
            column.name
        );
        return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
    }

    if key.len() < 2 {
        return Err(SqlError::new(
            sqlstate::SYNTAX_ERROR,
            "constraint using WITHOUT OVERLAPS needs at least two columns",
        ));
    }
    Ok(())
}

/// PERIOD stands at both ends of a foreign key or at none, and allows no action.
pub(super) fn check_period_clauses(key: &ForeignKeyConstraint, parent: &Table) -> SqlResult<()> {
    let refers_to_period = match parent.indexes.iter().find(|index| index.is_primary) {
        _ if !key.referred_columns.is_empty() => key.refers_to_period,
        Some(primary) => primary.has_period,
        None => return Ok(()),
    };
    if key.has_period != refers_to_period {
        let (with, without) = if key.has_period {
            ("referencing", "referenced")
        } else {
            ("referenced", "referencing")
        };
        let message =
            format!("foreign key uses PERIOD on the {with} table but not the {without} table");
        return Err(SqlError::new(sqlstate::INVALID_FOREIGN_KEY, message));
    }

    for (event, action) in [("ON UPDATE", key.on_update), ("ON DELETE", key.on_delete)] {
        if key.has_period && action != ReferentialAction::NoAction {
            return Err(SqlError::not_supported(format!(
                "unsupported {event} action for foreign key constraint using PERIOD"
            )));
        }
    }
    Ok(())
}
