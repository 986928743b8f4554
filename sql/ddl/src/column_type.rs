//! ALTER TABLE … ALTER COLUMN … TYPE.

use super::alter::missing_column;
use super::columns::check_not_inside;
use super::constraints::check_key_types;
use super::related::{family_of, tables_needing};
use super::rewrite::ComputeColumns;
use super::widening::{Conversion, indexes_with_other_entries};
use super::{Ddl, typed};
use binder::Stored;
use catalog::{Column, Oid, Table};
use executor::RowExpr;
use grammar::ast::{AlterTableOperation, ColumnType, DataType, Expr, ObjectName, SequenceOption};
use sql::common::names::fold;
use sql::common::place::unplaced;
use sql::common::quote;
use sql::depend::{
    Address, FUNCTION, Graph, POLICY, PUBLISHED_TABLE, RELATION, RULE, TRIGGER, describe,
};
use sql::resolve::operator_class::operator_class_name;
use sql::resolve::statement_context::StatementContext;
use sql::resolve::stored;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

/// A new type for a column.
pub(super) struct NewType<'a> {
    pub(super) position: usize,
    pub(super) ty: SqlType,
    /// 0 is the type's own.
    pub(super) collation: Oid,
    pub(super) using: Option<&'a Expr>,
}

impl Ddl<'_> {
    /// All ALTER COLUMN … TYPE of one statement. Their USING see the rows as they were before the statement.
    pub(super) async fn alter_types(
        &mut self,
        oid: Oid,
        operations: &[&AlterTableOperation],
        is_only: bool,
    ) -> SqlResult<()> {
        let before = self.lock_table(oid).await?;
        let mut types: Vec<NewType<'_>> = Vec::new();
        let (mut usings, mut indexes) = (Vec::new(), Vec::new());

        for operation in operations {
            let AlterTableOperation::SetType(change) = operation else { continue };
            let ColumnType { column_name, data_type, collation, using } = change;
            self.check_inherited(&before, operation)?;
            typed::check_change(&before, operation)?;

            let name = fold(column_name);
            let column =
                before.column_named(&name).ok_or_else(|| missing_column(&name, &before.name))?;
            if types.iter().any(|new| before.columns[new.position].id == column.id) {
                let message = format!("cannot alter type of column \"{name}\" twice");
                return Err(SqlError::not_supported(message));
            }

            let (using, collation) = (using.as_ref(), collation.as_ref());
            let (ty, collation) = self.wanted_type(&before, column, data_type, collation).await?;

            // Indexes on expressions with the column are made again with its new type.
            let position = before.position(column.id).unwrap_or_default();
            let new = NewType { position, ty, collation, using };
            indexes.extend(self.remove_expression_indexes(oid, &new).await?);
            check_using(column, using)?;
            types.push(new);
            usings.extend(using.map(|using| (name, using)));
        }

        self.set_types(oid, &types).await?;
        self.restore_indexes(&indexes).await?;
        self.finish_family(before.clone(), is_only, &usings).await?;

        // Values that were equal may differ now, and the other way round.
        if self.lock_table(oid).await?.storage_id == before.storage_id {
            return Ok(());
        }
        let names: Vec<String> =
            types.iter().map(|new| before.columns[new.position].name.clone()).collect();
        let tables = family_of(&self.view().catalog, oid);
        Box::pin(self.revalidate_keys(&tables, &names)).await
    }

    /// The new type of a column, and its collation. The sequence of an identity column takes the
    /// type.
    async fn wanted_type(
        &mut self,
        before: &Table,
        column: &Column,
        data_type: &DataType,
        collation: Option<&ObjectName>,
    ) -> SqlResult<(SqlType, Oid)> {
        let ty = self.part_type(data_type)?;

        // With `ALTER a TYPE t`, rows of the table `t` would hold rows of the table `t`.
        check_not_inside(&before.name, before.row_type, ty)?;
        let collation = collation.map_or(Ok(0), |collation| self.collation_of(collation, ty))?;
        if let Some(sequence) = column.identity.and(column.sequence) {
            // It gives values of the column's type.
            let options = [SequenceOption::DataType(data_type.clone())];
            self.change_sequence(sequence, &options, None).await?;
        }
        Ok((ty, collation))
    }
}

/// A generated column gets its new values from its own expression.
fn check_using(column: &Column, using: Option<&Expr>) -> SqlResult<()> {
    if using.is_none() || column.generated.is_none() {
        return Ok(());
    }
    let message = "cannot specify USING when altering type of generated column";
    Err(SqlError::new(sqlstate::INVALID_COLUMN_DEFINITION, message)
        .with_detail(format!("Column \"{}\" is a generated column.", column.name)))
}

// How values of a column become those of its new type.

impl Ddl<'_> {
    /// How the values of a column change with its type, if what reads the column allows it.
    fn type_change(&mut self, old: &Arc<Table>, new: &NewType<'_>) -> SqlResult<RowExpr> {
        let &NewType { position, ty: to, using, .. } = new;
        let column = &old.columns[position];
        let from = column.ty;
        if from.oid != to.oid || using.is_some() {
            self.check_rows_not_stored(old)?;
        }

        let text = match using {
            Some(expr) => {
                self.check_expression(expr, Some(old), Stored::Transform, to)?;
                expr.to_string()
            }
            None => grammar::column_reference(column.attnum),
        };
        let change =
            self.view().assigned_expression(old, &text, to).map_err(|error| match error.code {
                sqlstate::DATATYPE_MISMATCH => not_assignable(column, to, using.is_some()),
                _ => unplaced(error),
            })?;
        self.check_type_readers(old, column)?;
        if let Some(row) = self.used_row(old) {
            self.check_field_readers(row, &column.name)?;
        }
        check_generated_readers(old, column, self.keeps_expressions(old, new))?;
        Ok(change)
    }

    /// An expression over the columns of a table, to be evaluated row by row.
    pub(super) fn row_expression(&mut self, table: &Table, text: &str) -> SqlResult<RowExpr> {
        self.view().row_expression(table, text)
    }
}

/// The missing value of a column as one of a type that stores it in the same way.
fn cast_missing_value(column: &Column, to: SqlType) -> SqlResult<Datum> {
    let (from, to) = (types::plain_type(column.ty), types::plain_type(to));
    match column.missing_value()? {
        Datum::Null => Ok(Datum::Null),
        value => types::cast::cast(value, from, to, false, &types::Settings::default()),
    }
}

fn not_assignable(column: &Column, to: SqlType, has_using: bool) -> SqlError {
    let to = types::format_type(to.oid, -1);
    let message = format!("column \"{}\" cannot be cast automatically to type {to}", column.name);
    let (message, hint) = match has_using {
        true => (
            format!("result of USING clause for {message}"),
            "You might need to add an explicit cast.".to_owned(),
        ),
        false => (
            message,
            format!(
                "You might need to specify \"USING {}::{to}\".",
                quote::identifier(&column.name)
            ),
        ),
    };
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message).with_hint(hint)
}

// What reads a column has been bound to its type.

impl Ddl<'_> {
    /// What reads a column has been bound to its type.
    fn check_type_readers(&mut self, table: &Table, column: &Column) -> SqlResult<()> {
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
                PUBLISHED_TABLE if has_filter(&view, reader.oid, column) => {
                    "by a publication WHERE clause"
                }
                _ => continue,
            };

            // PostgreSQL keeps the query of a materialized view as a rule, too.
            let rule = if is_materialized { "rule _RETURN on " } else { "" };
            let name = describe(&view, &graph, reader).unwrap_or_default();
            let message = format!("cannot alter type of a column used {place}");
            let detail = format!("{rule}{name} depends on column \"{}\"", column.name);
            return Err(SqlError::not_supported(message).with_detail(detail));
        }

        Ok(())
    }

    /// What is kept with the table must go together with the column's new type: its default, indexes and foreign keys.
    fn check_with_new_type(
        &mut self,
        old: &Table,
        table: &Table,
        position: usize,
    ) -> SqlResult<()> {
        let column = &table.columns[position];
        if let Some(default) = &column.default {
            let expr = self.reparsed(default, old)?;

            // PostgreSQL has an error of its own for a default that does not fit.
            let checked = self.check_expression(&expr, None, Stored::Default, column.ty);
            checked.map_err(|error| match error.code {
                sqlstate::DATATYPE_MISMATCH => default_not_assignable(column),
                _ => error,
            })?;
        }

        if let Some(text) = column.generated.as_ref().filter(|_| column.is_virtual) {
            let expr = self.reparsed(text, old)?;
            self.check_expression(&expr, Some(table), Stored::Generated, column.ty)?;
        }

        self.check_classes(table, column)?;
        self.check_keys_with_new_type(table)
    }

    /// A stored expression as a user would write it now.
    fn reparsed(&mut self, stored: &str, table: &Table) -> SqlResult<Expr> {
        match grammar::Bindings::of(stored) {
            Some(_) => grammar::parse_expression(&stored::expression_text(
                &self.view(),
                stored,
                Some(table),
                false,
            )?),
            None => grammar::parse_expression(stored),
        }
    }

    /// Checks and index predicates over a column with a new type are resolved anew from their printed form, as in
    /// PostgreSQL. For example `CHECK (a > 0)` does not go together with a text.
    fn rebind_conditions(&mut self, old: &Table, table: &mut Table) -> SqlResult<()> {
        let new = table.clone();
        let is_changed = |id| old.column(id).map(|own| own.ty) != new.column(id).map(|own| own.ty);
        let checks = table.checks.iter_mut().map(|check| (&mut check.expr, Stored::Check));
        let predicates = table.indexes.iter_mut().filter_map(|index| index.predicate.as_mut());

        for (text, kind) in checks.chain(predicates.map(|text| (text, Stored::Predicate))) {
            if stored::columns_in(text, old).into_iter().any(is_changed) {
                let expr = self.reparsed(text, old)?;
                self.check_expression(&expr, Some(&new), kind, SqlType::BOOL)?;
                if grammar::Bindings::of(text).is_some() {
                    *text = self.stored_text(&expr, Some(&new), SqlType::BOOL)?;
                }
            }
        }
        Ok(())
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

/// True if the filter of a publication's entry reads the column.
fn has_filter(view: &StatementContext, entry: Oid, column: &Column) -> bool {
    let filter = view
        .catalog
        .get::<catalog::PublishedTable>(entry)
        .and_then(|entry| entry.filter.as_deref());
    filter.is_some_and(|filter| grammar::referenced_columns(filter).contains(&column.attnum))
}

/// Other columns may be computed from this one. `keeps_expressions`: those of indexes stay right.
fn check_generated_readers(
    table: &Table,
    column: &Column,
    keeps_expressions: bool,
) -> SqlResult<()> {
    for other in table.stored_columns().filter(|other| !(other.is_hidden && keeps_expressions)) {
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

// New types for columns of a table. The rows are written once.

impl Ddl<'_> {
    /// Gives columns of a table, and of no other one, new types. The rows are written once.
    pub(super) async fn set_types(&mut self, oid: Oid, types: &[NewType<'_>]) -> SqlResult<()> {
        // No session may write values of the old types while the rows are changed.
        self.fence(oid).await?;
        let old = self.lock_table(oid).await?;
        let mut table = (*old).clone();

        // How the values change, and whether everything that uses the columns agrees.
        let mut changes: Vec<(usize, RowExpr)> = Vec::new();
        let (mut converted, mut retags, mut rebuilt) = (Vec::new(), Vec::new(), BTreeSet::new());
        for new in types {
            let &NewType { position, ty: to, collation, .. } = new;
            let column = &old.columns[position];
            let change = self.type_change(&old, new)?;
            let conversion = self.conversion(&old, new);
            let is_rewritten = conversion == Conversion::Rewritten && !column.is_virtual;

            table.columns[position].ty = to;
            set_collation(&mut table, position, collation);

            // Rows older than the column do not store it: the value that stands for theirs is cast
            // instead, unless a rewrite gives each row a value of its own.
            let missing = if is_rewritten { Datum::Null } else { cast_missing_value(column, to)? };
            table.columns[position]
                .set_missing_value(&missing, self.shared.engine.client().active_version());

            // Where both types store the values in the same way, the rows stay as they are.
            if is_rewritten {
                changes.push((position, change));
            } else if conversion == Conversion::Retagged && !column.is_virtual {
                table.columns[position].is_retagged = true;
                retags.push((position, change));
                rebuilt.extend(indexes_with_other_entries(&old, column, to));
            }
            converted.extend((conversion != Conversion::Widened).then_some(column.id));
        }

        // Checked when all columns have their new types, since an expression may read several.
        for new in types {
            self.check_with_new_type(&old, &table, new.position).map_err(unplaced)?;
        }
        self.rebind_conditions(&old, &mut table).map_err(unplaced)?;

        // Other sessions read the old rows until the commit, so the new ones get storage of their own.
        for key in &table.foreign_keys {
            self.check_same_equality(&old, &table, &key.columns)?;
        }
        for child in self.view().tables_referring_to(oid) {
            for key in child.foreign_keys.iter().filter(|key| key.references == oid) {
                self.check_same_equality(&old, &table, &key.referenced_columns)?;
            }
        }

        // Another collation gives other keys.
        let is_rewritten = self.reorder_keys(&mut table)? || !changes.is_empty();
        for index in table.indexes.iter().filter(|index| index.method.is_of_vectors()) {
            if index.columns.iter().any(|key| {
                table.column(key.column).map(|own| own.ty)
                    != old.column(key.column).map(|own| own.ty)
            }) {
                let error = SqlError::not_supported(format!(
                    "cannot alter type of a column used by index \"{}\"",
                    index.name
                ));
                return Err(error.with_hint("Drop the index, and make it again afterwards."));
            }
        }
        if is_rewritten {
            self.move_storage(&mut table).await?;
        }
        let new = self.replace_table(&old, table).await?;
        if is_rewritten {
            changes.extend(retags);
            self.rewrite(&old, &new, &mut ComputeColumns(changes)).await?;
        } else if new.has_rows() {
            for index in rebuilt {
                if new.index_by_oid(index).is_some_and(|own| own.is_valid()) {
                    Box::pin(self.rebuild_index(oid, index)).await?;
                }
            }
        }

        self.forget_statistics(oid, &converted);

        // A check may be false for a value that has changed with its type.
        self.revalidate_checks(&new, &converted).await
    }
}

/// Gives a column another collation, and its keys in indexes with it.
fn set_collation(table: &mut Table, position: usize, collation: Oid) {
    let column = &mut table.columns[position];
    if column.collation == collation {
        return;
    }
    column.collation = collation;
    let id = column.id;
    let keys = table.indexes.iter_mut().flat_map(|index| index.columns.iter_mut());
    keys.filter(|key| key.column == id).for_each(|key| key.collation = collation);
}
