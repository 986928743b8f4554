//! The name of an index, and those of its columns.

use crate::ddl::Ddl;
use crate::ddl::columns::{constraint_exists, has_constraint};
use crate::ddl::names::free_relation_name;
use crate::session::errors::name_taken;
use crate::session::names::fold;
use binder::output_name;
use catalog::{ColumnId, IndexColumn, NameKind, Table};
use sqlparser::ast::Ident;
use std::collections::BTreeSet;
use types::SqlResult;

impl Ddl<'_> {
    /// The name of an index, given or chosen.
    pub(in crate::ddl) fn index_name(
        &mut self,
        table: &Table,
        given: Option<&Ident>,
        columns: &[String],
        label: &str,
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<String> {
        let view = self.view();
        let name = match given {
            Some(ident) => self.given_index_name(table, fold(ident), label, taken)?,
            // For example `t_a_b_key`.
            None => {
                let joined = columns.join("_");
                let parts = (table.name.as_str(), joined.as_str(), label);
                free_relation_name(&view.catalog, table.schema, taken, parts)
            }
        };

        taken.insert(name.clone());
        Ok(name)
    }

    /// A name that the statement gives to an index, unless another object has it.
    fn given_index_name(
        &mut self,
        table: &Table,
        name: String,
        label: &str,
        taken: &BTreeSet<String>,
    ) -> SqlResult<String> {
        // Constraints of the same statement are not in the catalog yet; their names are in
        // `taken`.
        if self.view().catalog.relation(table.schema, &name).is_some() || taken.contains(&name) {
            return Err(name_taken(NameKind::Relation, &name));
        }

        // A plain index may have the name of a check or a foreign key.
        if label != "idx" && has_constraint(table, &name) {
            return Err(constraint_exists(&name, table));
        }
        Ok(name)
    }
}

/// Names of key columns and of those of INCLUDE.
pub(in crate::ddl) fn column_names(
    table: &Table,
    columns: &[IndexColumn],
    include: &[ColumnId],
) -> Vec<String> {
    let key = columns.iter().map(|column| column.column);
    index_column_names(table, key.chain(include.iter().copied()))
}

/// What the columns of an index are called: like those of the table, or as an output column with the
/// expression would be.
pub(crate) fn index_column_names(
    table: &Table,
    columns: impl Iterator<Item = catalog::ColumnId>,
) -> Vec<String> {
    let mut names: Vec<String> = Vec::new();
    for column in columns.filter_map(|id| table.column(id)) {
        let name = match column.is_hidden {
            // The name of a hidden column is the text of its expression.
            true => expression_name(&column.name),
            false => column.name.clone(),
        };

        // `CREATE INDEX ON t ((a + b), (a - b))` has the columns `expr` and `expr1`.
        let numbered = (1..).map(|number| format!("{name}{number}"));
        let mut free = std::iter::once(name.clone()).chain(numbered);
        let free = free.find(|name| !names.contains(name));
        names.push(free.unwrap_or(name));
    }
    names
}

/// What an index calls its column for an expression.
fn expression_name(text: &str) -> String {
    match grammar::parse_expression(text).map(|expr| output_name(&expr)) {
        Ok(name) if name != "?column?" => name,
        _ => "expr".to_owned(),
    }
}
