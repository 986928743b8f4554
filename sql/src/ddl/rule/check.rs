//! Which relations may have rules, and what a rule may return.

use crate::ddl::messages::unsupported_for;
use binder::BoundRule;
use catalog::Relation;
use grammar::utility::rule::CreateRule;
use plan::OutputColumn;
use sqlparser::ast::Statement;
use types::{SqlError, SqlResult, SqlType, sqlstate};

/// Which relations may have rules.
pub(super) fn check_relation(relation: &Relation) -> SqlResult<()> {
    let kinds = match relation {
        Relation::Table(table) if table.materialized.is_some() => {
            return Err(SqlError::not_supported("rules on materialized views are not supported"));
        }
        Relation::Table(_) | Relation::View(_) => return Ok(()),
        Relation::Sequence(_) => "sequences",
        Relation::Index(..) => "indexes",
    };
    Err(unsupported_for(kinds, format!("relation \"{}\" cannot have rules", relation.name())))
}

pub(super) fn returns(statement: &Statement) -> bool {
    match statement {
        Statement::Insert(insert) => insert.returning.is_some(),
        Statement::Update(update) => update.returning.is_some(),
        Statement::Delete(delete) => delete.returning.is_some(),
        _ => false,
    }
}

/// What a rule returns has to be a row of the relation.
pub(super) fn check_returned(
    create: &CreateRule,
    bound: &BoundRule,
    relation: &Relation,
    has_another: bool,
) -> SqlResult<()> {
    // A statement with RETURNING needs one list of rows, whatever the rule's condition says.
    let refused = match (has_another, &create.condition, create.is_instead) {
        (true, ..) => Some("cannot have multiple RETURNING lists in a rule"),
        (_, Some(_), _) => Some("RETURNING lists are not supported in conditional rules"),
        (.., false) => Some("RETURNING lists are not supported in non-INSTEAD rules"),
        _ => None,
    };
    if let Some(message) = refused {
        return Err(SqlError::not_supported(message));
    }

    check_list(&bound.output, &columns_of(relation), "RETURNING", false)
}

/// Names and types of the columns of a relation.
pub(in crate::ddl) fn columns_of(relation: &Relation) -> Vec<(String, SqlType)> {
    match relation {
        Relation::Table(table) => {
            table.visible_columns().map(|column| (column.name.clone(), column.ty)).collect()
        }
        Relation::View(view) => view.columns.iter().map(|c| (c.name.clone(), c.ty)).collect(),
        _ => Vec::new(),
    }
}

/// Outputs have to fit the columns of the relation, one by one.
pub(in crate::ddl) fn check_list(
    outputs: &[OutputColumn],
    columns: &[(String, SqlType)],
    list: &str,
    needs_names: bool,
) -> SqlResult<()> {
    let invalid = |message| Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
    let entry = if needs_names { format!("{list} entry") } else { format!("{list} list's entry") };

    if outputs.len() > columns.len() {
        return invalid(format!("{list} list has too many entries"));
    }

    for (at, (output, (name, ty))) in outputs.iter().zip(columns).enumerate() {
        let at = at + 1;

        // A view keeps the names of its columns. For RETURNING only the order counts.
        if needs_names && output.name != *name {
            let message = format!("{entry} {at} has different column name from column \"{name}\"");
            return invalid(message);
        }
        if output.ty.oid != ty.oid {
            let entry_is = if needs_names { "SELECT target entry" } else { "RETURNING list entry" };
            let detail = format!("{entry_is} has type {}, but column has type {ty}.", output.ty);
            return invalid(format!("{entry} {at} has different type from column \"{name}\""))
                .map_err(|error| error.with_detail(detail));
        }
    }

    match outputs.len() < columns.len() {
        true => invalid(format!("{list} list has too few entries")),
        false => Ok(()),
    }
}
