//! Checks the conditions on single rows: CHECK, the constraints of domains, and the bounds of partitions.

use super::report::{Problem, Report, row_text};
use super::{Check, is_about_data, is_denied};
use crate::deparse::partition_text::checked_condition;
use crate::resolve::statement_context::StatementContext;
use catalog::{Column, Descriptor, DomainBody, PG_CATALOG, Table, Type, TypeBody};
use executor::RowExpr;
use grammar::{column_reference, expression_reference};
use std::collections::BTreeMap;
use std::sync::Arc;
use types::{Datum, SqlResult, SqlState, SqlType, sqlstate};

/// The errors of a condition that writes, or reads what only the writer's session has: `currval`, a parameter.
const NEEDS_WRITER: [SqlState; 3] = [
    sqlstate::READ_ONLY_SQL_TRANSACTION,
    sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE,
    sqlstate::UNDEFINED_OBJECT,
];

/// What each row has to satisfy.
pub(super) struct Condition {
    problem: Problem,
    object: Option<String>,
    /// What follows the row in the report.
    note: String,
    expr: RowExpr,
}

impl Check {
    /// The conditions of a table that its rows were validated against.
    pub(super) fn conditions(&mut self, table: &Table) -> SqlResult<Vec<Condition>> {
        // An index may hold another value than an expression has now.
        let StatementContext { shared, path_names, .. } = &*self.view;
        let view =
            StatementContext::new(shared.clone(), self.unindexed.clone(), path_names.clone());
        let (view, mut out) = (Arc::new(view), Vec::new());
        let mut add = |problem, object: Option<&String>, stored: &str| -> SqlResult<()> {
            let planned = view.row_expression(table, &expression_reference(stored));
            if let Some(expr) = self.report.unless_failed(object.map(String::as_str), planned)? {
                out.push(Condition { problem, object: object.cloned(), note: String::new(), expr });
            }
            Ok(())
        };

        if let Some(stored) = checked_condition(&view.catalog, table) {
            add(Problem::WrongPartition, None, &stored)?;
        }
        for check in table.checks.iter().filter(|own| !own.is_not_valid && !own.is_not_enforced) {
            add(Problem::CheckViolation, Some(&check.name), &check.expr)?;
        }
        for column in table.visible_columns().filter(|own| own.is_virtual && own.is_not_null) {
            add(Problem::NullValue, Some(&column.name), &column_reference(column.attnum))?;
        }

        // An outer join may give a materialised view NULLs that their domain refuses.
        for column in table.visible_columns().filter(|_| table.materialized.is_none()) {
            out.extend(domain_conditions(&view, table, column, &mut self.report)?);
        }
        Ok(out)
    }

    /// Reports the conditions that a row breaks. One that fails would refuse the row too.
    pub(super) async fn test_conditions(
        &mut self,
        table: &Table,
        conditions: &mut [Condition],
        row: &[Datum],
    ) -> SqlResult<()> {
        for Condition { problem, object, note, expr } in conditions {
            let is_about_nulls = *problem == Problem::NullValue;
            let reason = match self.evaluate(expr, row).await {
                Ok(Datum::Null) if is_about_nulls => String::new(),
                Ok(Datum::Bool(false)) if !is_about_nulls => String::new(),
                Ok(_) => continue,
                Err(error) if NEEDS_WRITER.contains(&error.code) && !error.is_raised => continue,
                Err(error) if is_denied(&error) => {
                    self.report.unless_failed::<()>(object.as_deref(), Err(error))?;
                    continue;
                }
                Err(error) if is_about_data(&error) => format!(": {}", error.message),
                Err(error) => return Err(error),
            };

            self.report.add(*problem, object.as_deref(), || row_text(table, row) + note + &reason);
        }
        Ok(())
    }
}

/// The validated constraints of a column's domain, and of the domains below it.
fn domain_conditions(
    view: &StatementContext,
    table: &Table,
    column: &Column,
    report: &mut Report,
) -> SqlResult<Vec<Condition>> {
    let domain = |oid| -> Option<(&Type, &DomainBody)> {
        let ty = view.catalog.get::<Type>(oid)?;
        if let TypeBody::Domain(body) = &ty.body { Some((&**ty, body)) } else { None }
    };

    let mut out = Vec::new();
    for (ty, body) in std::iter::successors(domain(column.ty.oid), |own| domain(own.1.base.oid)) {
        let (view, table) = with_value_column(view, table, column, body.base);
        let not_null = body.not_null_name(&ty.name);
        let not_null = not_null.iter().map(|name| (Problem::NullValue, name, "value"));
        let checks = body.checks.iter().filter(|own| !own.is_not_valid);
        let checks = checks.map(|own| (Problem::DomainViolation, &own.name, &*own.condition));

        for (problem, name, stored) in not_null.chain(checks) {
            let planned = view.row_expression(&table, &expression_reference(stored));
            let Some(expr) = report.unless_failed(Some(&column.name), planned)? else { continue };
            out.push(Condition {
                problem,
                object: Some(column.name.clone()),
                note: format!(" violates {name} of domain {}", ty.name),
                expr,
            });
        }
    }
    Ok(out)
}

/// A catalog in which a column has the name and the type of VALUE in the conditions of a domain, and its table there.
fn with_value_column(
    view: &StatementContext,
    table: &Table,
    column: &Column,
    base: SqlType,
) -> (Arc<StatementContext>, Arc<Table>) {
    let mut renamed = view.catalog.table(table.oid).map_or(table, |own| own).clone();
    for own in &mut renamed.columns {
        own.name = format!("c{}", own.id);
        if own.id == column.id {
            (own.name, own.ty, own.collation) = ("value".to_owned(), base, 0);
        }
    }
    let renamed = Arc::new(renamed);
    let changes = BTreeMap::from([(table.oid, Some(Descriptor::Table(renamed.clone())))]);
    let catalog = Arc::new(view.catalog.with_changes(&changes));

    // The condition was checked when it was made: its operators are found wherever they are.
    let mut view = StatementContext::new(view.shared.clone(), catalog, view.path_names.clone());
    view.path = view.path_with_all_schemas();
    view.path.sort_by_key(|schema| *schema != PG_CATALOG);
    (Arc::new(view), renamed)
}
