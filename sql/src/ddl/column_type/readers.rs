//! What reads a column has been bound to its type.

use crate::ddl::Ddl;
use crate::ddl::constraints::check_key_types;
use crate::ddl::operator_class_name;
use crate::ddl::related::tables_needing;
use crate::depend::{Address, FUNCTION, Graph, POLICY, RELATION, RULE, TRIGGER, describe};
use crate::session::stored;
use binder::Stored;
use catalog::{Column, Table};
use types::{SqlError, SqlResult, SqlType, sqlstate};

impl Ddl<'_> {
    /// What reads a column has been bound to its type.
    pub(super) fn check_type_readers(&mut self, table: &Table, column: &Column) -> SqlResult<()> {
        let view = self.view();
        let graph = Graph::new(&view.catalog);
        let own = Address::column(table.oid, column.attnum);
        for edge in graph.dependents(table.oid).into_iter().filter(|edge| edge.on == own) {
            let reader = edge.dependent;
            let relation = view.catalog.table(reader.oid).filter(|_| reader.part == 0);
            let is_materialized = relation.is_some_and(|table| table.materialized.is_some());
            let place = match reader.class {
                RULE => "by a view or rule",
                RELATION if is_materialized => "by a view or rule",
                TRIGGER => "in a trigger definition",
                POLICY => "in a policy definition",
                FUNCTION => "by a function or procedure",
                _ => continue,
            };

            // PostgreSQL keeps the query of a materialized view as a rule, too.
            let rule = if is_materialized { "rule _RETURN on " } else { "" };
            let name = describe(&view, &graph, reader).unwrap_or_default();
            let message = format!("cannot alter type of a column used {place}");
            let detail = format!("{rule}{name} depends on column \"{}\"", column.name);
            return Err(SqlError::not_supported(message).with_detail(detail));
        }

        check_generated_readers(table, column)
    }

    /// What is kept with the table must go together with the column's new type: its default, checks,
    /// predicates of indexes, foreign keys.
    pub(super) fn check_with_new_type(&mut self, table: &Table, position: usize) -> SqlResult<()> {
        let column = &table.columns[position];
        if let Some(default) = &column.default {
            let expr = grammar::parse_expression(default)?;

            // PostgreSQL has an error of its own for a default that does not fit.
            let checked = self.check_expression(&expr, None, Stored::Default, column.ty);
            checked.map_err(|error| match error.code {
                sqlstate::DATATYPE_MISMATCH => default_not_assignable(column),
                _ => error,
            })?;
        }

        // For example `CHECK (a > 0)` does not go together with a text.
        for check in &table.checks {
            let expr = grammar::parse_expression(&check.expr)?;
            self.check_expression(&expr, Some(table), Stored::Check, SqlType::BOOL)?;
        }

        for predicate in table.indexes.iter().filter_map(|index| index.predicate.as_deref()) {
            let expr = grammar::parse_expression(predicate)?;
            self.check_expression(&expr, Some(table), Stored::Predicate, SqlType::BOOL)?;
        }

        self.check_classes(table, column)?;
        self.check_keys_with_new_type(table)
    }

    /// The indexes of the column can hold the new type, under the operator classes that they have.
    fn check_classes(&mut self, table: &Table, column: &Column) -> SqlResult<()> {
        for index in &table.indexes {
            let place = index.columns.iter().position(|key| key.column == column.id);
            let Some(place) = place else { continue };

            // 0 stands for the default class, which has no name here.
            let class = index.classes.get(place).copied().unwrap_or(0);
            let named = operator_class_name(class).map(|(name, _)| name);
            self.class_of(index.method, column.ty, named)?;
        }
        Ok(())
    }

    /// Both ends of each foreign key can still be compared.
    fn check_keys_with_new_type(&mut self, table: &Table) -> SqlResult<()> {
        // Foreign keys in both directions are concerned. The catalog still has this table with the
        // old type, so the new descriptor takes its place.
        let view = self.view();
        let referring =
            tables_needing(&view.catalog, table.oid).filter(|child| child.oid != table.oid);
        for child in referring.chain([table]) {
            for key in &child.foreign_keys {
                let parent = if key.references == table.oid {
                    Some(table)
                } else {
                    view.catalog.table(key.references).map(|parent| &**parent)
                };

                let is_concerned = child.oid == table.oid || key.references == table.oid;
                let Some(parent) = parent.filter(|_| is_concerned) else { continue };
                let own: Vec<Column> =
                    key.columns.iter().filter_map(|id| child.column(*id).cloned()).collect();
                check_key_types(&key.name, &own, parent, &key.referenced_columns)?;
            }
        }
        Ok(())
    }
}

/// Other columns may be computed from this one.
fn check_generated_readers(table: &Table, column: &Column) -> SqlResult<()> {
    for other in table.columns.iter().filter(|other| !other.is_dropped) {
        if let Some(text) = &other.generated
            && stored::columns_in(text, table).contains(&column.id)
        {
            // The hidden column holds the values of an index on an expression.
            if other.is_hidden {
                let message = "cannot alter type of a column used by an index on an expression";
                return Err(SqlError::not_supported(message)
                    .with_hint("Drop the index, and create it again afterwards."));
            }
            return Err(used_by_generated(&column.name, &other.name));
        }
    }
    Ok(())
}

fn default_not_assignable(column: &Column) -> SqlError {
    let (name, ty) = (&column.name, types::format_type(column.ty.oid, -1));
    let message =
        format!("default for column \"{name}\" cannot be cast automatically to type {ty}");
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
}

fn used_by_generated(column: &str, generated: &str) -> SqlError {
    SqlError::not_supported("cannot alter type of a column used by a generated column")
        .with_detail(format!("Column \"{column}\" is used by generated column \"{generated}\"."))
}
