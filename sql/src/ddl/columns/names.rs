//! Names of columns and constraints that a table has already.

use crate::ddl::names::free_name;
use crate::ddl::table_facts::constraints_of;
use crate::session::names::fold;
use catalog::Table;
use types::{SqlError, SqlResult, sqlstate};

/// Names that every PostgreSQL table has already.
pub(in crate::ddl) const SYSTEM_COLUMNS: [&str; 6] =
    ["tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"];

/// True for the names of columns that every table has.
pub(in crate::ddl) fn is_system_column(name: &str) -> bool {
    SYSTEM_COLUMNS.contains(&name)
}

/// A column cannot have the name of one that every table has.
pub(in crate::ddl) fn check_column_name(name: &str) -> SqlResult<()> {
    if !is_system_column(name) {
        return Ok(());
    }
    let message = format!("column name \"{name}\" conflicts with a system column name");
    Err(SqlError::new(sqlstate::DUPLICATE_COLUMN, message))
}

/// A constraint's name: the given one, or one that PostgreSQL would choose.
pub(in crate::ddl) fn constraint_name(
    table: &Table,
    given: Option<&sqlparser::ast::Ident>,
    (column, label): (&str, &str),
) -> SqlResult<String> {
    let is_taken = |name: &str| has_constraint(table, name);

    match given {
        Some(ident) => {
            let name = fold(ident);
            if is_taken(&name) {
                return Err(constraint_exists(&name, table));
            }
            Ok(name)
        }
        // For example `t_a_check`, then `t_a_check1`.
        None => Ok(free_name((&table.name, column, label), is_taken)),
    }
}

pub(in crate::ddl) fn constraint_exists(name: &str, table: &Table) -> SqlError {
    let message = format!("constraint \"{name}\" for relation \"{}\" already exists", table.name);
    SqlError::new(sqlstate::DUPLICATE_OBJECT, message)
}

/// True when the table has a constraint with this name.
pub(in crate::ddl) fn has_constraint(table: &Table, name: &str) -> bool {
    constraints_of(table).any(|(known, _)| known == name)
}
