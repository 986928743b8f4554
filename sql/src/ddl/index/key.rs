//! The columns of an index, their order and their operator classes.

use crate::ddl::Ddl;
use crate::ddl::collation::collation_of;
use crate::ddl::columns::is_system_column;
use crate::ddl::constraints::{KEY_COLUMNS_MAX, missing_key_column, too_many_columns};
use crate::ddl::operator_class::{no_default, operator_class};
use crate::ddl::rename::missing_column;
use crate::ddl::written_class::find_in;
use crate::session::names::{fold, simple};
use base::codec::Direction;
use catalog::{ColumnId, IndexColumn, IndexMethod, Oid, Table};
use plan::TypeOrder;
use sqlparser::ast::{self, Expr, OrderBySort};
use types::{SqlError, SqlResult, SqlType};

impl Ddl<'_> {
    /// The key of an index, and the operator classes that are no defaults. Expressions get columns that hold
    /// their values.
    pub(in crate::ddl) fn index_columns(
        &mut self,
        table: &mut Table,
        elements: &[ast::IndexColumn],
        method: IndexMethod,
    ) -> SqlResult<(Vec<IndexColumn>, Vec<Oid>)> {
        let mut out = Vec::with_capacity(elements.len());
        let mut classes = Vec::with_capacity(elements.len());
        for element in elements {
            // `CREATE INDEX ON t (a COLLATE "C")`: the parser makes the collation a part of the expression.
            let (expr, collation) = match &element.column.expr {
                Expr::Collate { expr, collation } => (expr.as_ref(), Some(collation)),
                expr => (expr, None),
            };

            let id = self.indexed_column(table, expr)?;
            let ty = table.column(id).map_or(SqlType::TEXT, |column| column.ty);

            let class = element.operator_class.as_ref().map(simple);
            let mut column = IndexColumn::new(id, direction_of(element));
            classes.push(self.class_of(method, ty, class.as_deref())?);
            column.collation = match collation {
                Some(collation) => collation_of(collation, ty)?,
                None => table.column(id).map_or(0, |column| column.collation),
            };
            column.has_nulls_apart = has_nulls_apart(element);
            out.push(column);
        }
        if out.len() > KEY_COLUMNS_MAX {
            return Err(too_many_columns());
        }

        // No list means that all classes are defaults.
        if classes.iter().all(|class| *class == 0) {
            classes.clear();
        }
        Ok((out, classes))
    }

    /// The column that an element of an index names, or one that holds its expression.
    fn indexed_column(&mut self, table: &mut Table, expr: &Expr) -> SqlResult<ColumnId> {
        match expr {
            Expr::Identifier(name) => {
                let name = fold(name);
                let found = table.column_named(&name).map(|column| column.id);

                // PostgreSQL has one error for system columns and another for missing ones.
                found.ok_or_else(|| match is_system_column(&name) {
                    true => missing_key_column(&name),
                    false => missing_column(&name),
                })
            }
            _ => self.computed_column(table, expr),
        }
    }

    /// The operator class under which an index holds values of a type.
    pub(in crate::ddl) fn class_of(
        &self,
        method: IndexMethod,
        ty: SqlType,
        named: Option<&str>,
    ) -> SqlResult<Oid> {
        let catalog = &self.view.catalog;
        // A class of a user orders values as their type does.
        let is_written =
            |schema: &Oid, name: &str| find_in(catalog, *schema, method, name).is_some();
        if let Some(name) = named
            && self.view.path.iter().any(|schema| is_written(schema, name))
        {
            return Ok(0);
        }

        // A base type has the classes that users have made for it.
        let base = types::plain_type(ty).oid;
        let is_ordered = match self.view.order_of_type(base) {
            TypeOrder::Usual | TypeOrder::Written(_) => true,
            TypeOrder::Equality => method == IndexMethod::Hash,
            TypeOrder::Missing => false,
        };
        if named.is_none() && types::own_base_type(base).is_some() {
            let has_class = is_ordered && method.is_stored();
            return if has_class { Ok(0) } else { Err(no_default(method, ty)) };
        }

        // The classes of an extension are there only where the extension is installed.
        let has = |name: &str| catalog.extension(self.shared.database, name).is_some();
        operator_class(method, ty, named, &has)
    }

    /// Entries of an index are told apart by their bytes. A unique one would let values in that a function of a user
    /// takes for equal.
    pub(in crate::ddl) fn check_unique_order(
        &self,
        table: &Table,
        columns: &[IndexColumn],
    ) -> SqlResult<()> {
        for column in columns.iter().filter_map(|key| table.column(key.column)) {
            let ty = types::plain_type(column.ty).oid;
            if let TypeOrder::Written(_) = self.view.order_of_type(ty) {
                let ty = types::format_type(ty, -1);
                let message = format!("unique keys of type {ty}, which a function compares,");
                return Err(SqlError::not_supported(format!("{message} are not supported")));
            }
        }
        Ok(())
    }
}

/// Ascending or descending.
pub(in crate::ddl) fn direction_of(element: &ast::IndexColumn) -> Direction {
    match element.column.options.sort {
        Some(OrderBySort::Desc) => Direction::Desc,
        _ => Direction::Asc,
    }
}

/// NULLS FIRST or NULLS LAST where the direction alone would say the opposite.
fn has_nulls_apart(element: &ast::IndexColumn) -> bool {
    let usual = direction_of(element) == Direction::Desc;
    element.column.options.nulls_first.is_some_and(|first| first != usual)
}
