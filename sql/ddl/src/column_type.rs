//! ALTER TABLE … ALTER COLUMN … TYPE.
//!
//! Each table of the family is planned first: its new values, and all that rests on the columns, are bound to the new
//! types. Only then is a row read.

use super::alter::missing_column;
use super::alter_column::needs_column;
use super::column_indexes::DetachedIndexes;
use super::columns::check_not_inside;
use super::constraints::check_key_types;
use super::related::{family_of, tables_needing};
use super::rewrite::ComputeColumns;
use super::widening::Conversion;
use super::{Ddl, typed};
use binder::Stored;
use catalog::{Column, ColumnId, Oid, Table};
use executor::RowExpr;
use grammar::References;
use grammar::ast::{AlterTableOperation, ColumnType, DataType, Expr, ObjectName, SequenceOption};
use sql::common::names::fold;
use sql::common::place::unplaced;
use sql::common::quote;
use sql::depend::{
    Address, FUNCTION, Graph, POLICY, PUBLISHED_TABLE, RELATION, RULE, TRIGGER, describe,
};
use sql::resolve::stored;
use std::collections::BTreeMap;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

/// A new type for a column.
pub(super) struct NewType<'a> {
    name: String,
    written: &'a DataType,
    pub(super) ty: SqlType,
    /// 0 is the type's own.
    collation: Oid,
    pub(super) using: Option<&'a Expr>,
}

/// What a new type does to a column of one table.
pub(super) struct Retyped {
    pub(super) id: ColumnId,
    pub(super) conversion: Conversion,
    /// Its values stay, and compare as before.
    pub(super) keeps_meaning: bool,
}

/// All that the new types do to one table.
struct TablePlan {
    old: Arc<Table>,
    new: Table,
    retyped: Vec<Retyped>,
    /// The values that a rewrite computes, by position.
    values: Vec<(usize, RowExpr)>,
    indexes: DetachedIndexes,
    /// The checks that rows may fail now.
    checks: Vec<Oid>,
}

impl Ddl<'_> {
    /// All ALTER COLUMN … TYPE of one statement. Their USING see the rows as they were before the statement.
    pub(super) async fn alter_types(
        &mut self,
        oid: Oid,
        operations: &[&AlterTableOperation],
        is_only: bool,
    ) -> SqlResult<()> {
        let root = self.lock_table(oid).await?;
        let types = self.new_types(&root, operations)?;
        operations.iter().try_for_each(|own| self.need_owner_below(&root, own, is_only))?;
        let tables = family_of(&self.view().catalog, oid);
        if let Some(new) = types.first().filter(|_| is_only && tables.len() > 1) {
            // A type that does not fit is reported first, as in PostgreSQL.
            self.retype_identity(&root, new).await?;
            if let Some(column) = root.column_named(&new.name) {
                self.new_value(&root, column, new)?;
            }
            let message = format!(
                "type of inherited column \"{}\" must be changed in child tables too",
                new.name
            );
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }

        // No session may write values of the old types while the rows are changed.
        let mut plans = Vec::with_capacity(tables.len());
        for table in &tables {
            self.fence(*table).await?;
            let old = self.lock_table(*table).await?;
            for new in &types {
                self.check_one_line(&old, &tables, &new.name, "alter")?;
                self.retype_identity(&old, new).await?;
            }
            plans.push(self.plan_types(old, &types)?);
        }
        self.check_key_ends(&plans)?;

        // Values that were equal may differ now, and the other way round.
        let is_converted = |at: &usize| {
            plans.iter().any(|plan| plan.retyped[*at].conversion != Conversion::Widened)
        };
        let converted: Vec<String> =
            (0..types.len()).filter(is_converted).map(|at| types[at].name.clone()).collect();
        for plan in plans {
            Box::pin(self.set_types(plan)).await?;
        }
        self.complete_partitions(oid).await?;
        let names: Vec<String> = types.iter().map(|new| new.name.clone()).collect();
        Box::pin(self.renew_constraints(&tables, &names)).await?;
        Box::pin(self.revalidate_foreign_keys(&tables, &converted)).await
    }

    /// What the actions say, as far as the named table can judge it.
    fn new_types<'a>(
        &mut self,
        table: &Table,
        operations: &[&'a AlterTableOperation],
    ) -> SqlResult<Vec<NewType<'a>>> {
        let mut types: Vec<NewType<'a>> = Vec::new();
        for operation in operations {
            let AlterTableOperation::SetType(change) = operation else { continue };
            let ColumnType { column_name, data_type, collation, using } = change;
            self.check_inherited(table, operation)?;
            typed::check_change(table, operation)?;

            let name = fold(column_name);
            table.column_named(&name).ok_or_else(|| missing_column(&name, &table.name))?;
            if types.iter().any(|new| new.name == name) {
                let message = format!("cannot alter type of column \"{name}\" twice");
                return Err(SqlError::not_supported(message));
            }

            if table.is_foreign() && using.is_some() {
                return Err(super::messages::not_of_kind(&table.name, "a table"));
            }

            let (ty, collation) = self.wanted_type(table, data_type, collation.as_ref())?;
            types.push(NewType { name, written: data_type, ty, collation, using: using.as_ref() });
        }
        Ok(types)
    }

    /// The new type of a column, and its collation.
    fn wanted_type(
        &mut self,
        before: &Table,
        data_type: &DataType,
        collation: Option<&ObjectName>,
    ) -> SqlResult<(SqlType, Oid)> {
        let ty = self.part_type(data_type)?;

        // With `ALTER a TYPE t`, rows of the table `t` would hold rows of the table `t`.
        check_not_inside(&before.name, before.row_type, ty)?;
        let collation = collation.map_or(Ok(0), |collation| self.collation_of(collation, ty))?;
        Ok((ty, collation))
    }

    /// The sequence of an identity column gives values of the column's type.
    async fn retype_identity(&mut self, table: &Table, new: &NewType<'_>) -> SqlResult<()> {
        let column = table.column_named(&new.name);
        let Some(sequence) = column.and_then(|own| own.identity.and(own.sequence)) else {
            return Ok(());
        };
        self.change_sequence(sequence, &[SequenceOption::DataType(new.written.clone())], None).await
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

// The plan for one table.

impl Ddl<'_> {
    fn plan_types(&mut self, old: Arc<Table>, types: &[NewType<'_>]) -> SqlResult<TablePlan> {
        let (view, mut new) = (self.view(), (*old).clone());
        let (mut retyped, mut values) = (Vec::new(), Vec::new());

        for wanted in types {
            let column = old
                .column_named(&wanted.name)
                .ok_or_else(|| missing_column(&wanted.name, &old.name))?;
            let position = old.position(column.id).unwrap_or_default();
            let conversion = self.conversion(&old, column, wanted);
            let keeps_meaning = conversion == Conversion::Widened
                && view.effective_collation(column.collation, column.ty.oid)
                    == view.effective_collation(wanted.collation, wanted.ty.oid);

            check_using(column, wanted.using)?;
            // A foreign table has no rows here, so any type will do.
            let value = (!old.is_foreign()).then(|| self.new_value(&old, column, wanted));
            let value = value.transpose()?;
            if column.ty.oid != wanted.ty.oid || wanted.using.is_some() || !keeps_meaning {
                self.check_rows_not_stored(&old)?;
            }
            self.check_readers(&old, column)?;

            retype(&mut new.columns[position], wanted, conversion)?;
            if conversion >= Conversion::Retagged && !column.is_virtual {
                values.extend(value.map(|value| (position, value)));
            }
            retyped.push(Retyped { id: column.id, conversion, keeps_meaning });
        }

        // Bound when all columns have their new types, since an expression may read several.
        self.check_sources(&old, &new, &retyped).map_err(unplaced)?;
        let indexes = self.rebind_indexes(&old, &mut new, &retyped).map_err(unplaced)?;
        let checks = self.rebind_checks(&old, &mut new, &retyped).map_err(unplaced)?;
        self.rebind_statistics(&old, &mut new, &retyped).map_err(unplaced)?;
        Ok(TablePlan { old, new, retyped, values, indexes, checks })
    }

    /// What a row gets in a column: its value or that of USING, assigned to the new type.
    fn new_value(
        &mut self,
        table: &Table,
        column: &Column,
        new: &NewType<'_>,
    ) -> SqlResult<RowExpr> {
        let text = match new.using {
            None => grammar::column_reference(column.attnum),
            Some(expr) => {
                self.check_expression(expr, Some(table), Stored::Transform, new.ty)?;
                expr.to_string()
            }
        };

        self.view().assigned_expression(table, &text, new.ty).map_err(|error| match error.code {
            sqlstate::DATATYPE_MISMATCH => not_assignable(column, new.ty, new.using.is_some()),
            _ => unplaced(error),
        })
    }

    /// An expression over the columns of a table, to be evaluated row by row.
    pub(super) fn row_expression(&mut self, table: &Table, text: &str) -> SqlResult<RowExpr> {
        self.view().row_expression(table, text)
    }
}

/// Gives the descriptor of a column its new type.
fn retype(column: &mut Column, new: &NewType<'_>, conversion: Conversion) -> SqlResult<()> {
    // Rows older than the column do not store it: the value that stands for theirs is cast instead, unless a rewrite
    // gives each row a value of its own.
    let missing = match conversion {
        Conversion::Rewritten => Datum::Null,
        _ => cast_missing_value(column, new.ty)?,
    };
    (column.ty, column.collation) = (new.ty, new.collation);
    column.set_missing_value(&missing);
    column.is_retagged |= conversion == Conversion::Retagged && !column.is_virtual;

    // As in PostgreSQL, these are the new type's own again.
    (column.storage, column.compression) = (0, 0);
    Ok(())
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
    /// Fails if something reads the column that is not bound again.
    fn check_readers(&mut self, table: &Arc<Table>, column: &Column) -> SqlResult<()> {
        self.check_type_readers(table, column)?;
        if let Some(row) = self.used_row(table) {
            self.check_field_readers(row, &column.name)?;
        }

        let reads = |text: &String| stored::columns_in(text, table).contains(&column.id);
        match table.visible_columns().find(|other| other.generated.as_ref().is_some_and(reads)) {
            Some(other) => Err(used_by_generated(&column.name, &other.name)),
            None => Ok(()),
        }
    }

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
                // PostgreSQL has these words for a list of columns too.
                PUBLISHED_TABLE => "by a publication WHERE clause",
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

    /// The default or the generation expression of each column has to fit its new type.
    fn check_sources(&mut self, old: &Table, new: &Table, retyped: &[Retyped]) -> SqlResult<()> {
        for column in retyped.iter().filter_map(|own| new.column(own.id)) {
            let (text, table, kind) = match (&column.default, &column.generated) {
                (Some(text), _) => (text, None, Stored::Default),
                (_, Some(text)) => (text, Some(new), Stored::Generated),
                _ => continue,
            };

            // PostgreSQL has an error of its own for one that does not fit.
            let expr = self.reparsed(text, old)?;
            self.check_expression(&expr, table, kind, column.ty).map_err(|error| {
                match error.code {
                    sqlstate::DATATYPE_MISMATCH => default_not_assignable(column),
                    _ => error,
                }
            })?;
        }
        Ok(())
    }

    /// A stored expression as a user would write it now.
    pub(super) fn reparsed(&mut self, stored: &str, table: &Table) -> SqlResult<Expr> {
        let text = stored::expression_text(&self.view(), stored, Some(table), false)?;
        grammar::parse_expression(&text)
    }

    /// A check or an index predicate over a column with a new type is resolved anew from its printed form, as in
    /// PostgreSQL. For example `CHECK (a > 0)` does not go together with a text.
    pub(super) fn rebind_condition(
        &mut self,
        (old, new): (&Table, &Table),
        text: &mut String,
        kind: Stored,
        retyped: &[Retyped],
    ) -> SqlResult<()> {
        let read = stored::columns_in(text, old);
        if retyped.iter().any(|column| read.contains(&column.id)) {
            let expr = self.reparsed(text, old)?;
            self.check_expression(&expr, Some(new), kind, SqlType::BOOL)?;
            *text = self.stored_text(&expr, Some(new), SqlType::BOOL)?;
        }
        Ok(())
    }

    /// Answers the valid checks that may be false for a row now.
    fn rebind_checks(
        &mut self,
        old: &Table,
        new: &mut Table,
        retyped: &[Retyped],
    ) -> SqlResult<Vec<Oid>> {
        let mut doubted = Vec::new();
        for (at, check) in old.checks.iter().enumerate() {
            let mut text = check.expr.clone();
            self.rebind_condition((old, new), &mut text, Stored::Check, retyped)?;

            let read = stored::columns_in(&check.expr, old);
            let holds = retyped.iter().all(|own| own.keeps_meaning || !read.contains(&own.id))
                && resolves_alike(&check.expr, &text);
            doubted.extend((!holds && !check.is_not_valid).then_some(check.oid));
            new.checks[at].expr = text;
        }
        Ok(doubted)
    }

    fn rebind_statistics(
        &mut self,
        old: &Table,
        new: &mut Table,
        retyped: &[Retyped],
    ) -> SqlResult<()> {
        for (at, object) in old.statistics.iter().enumerate() {
            if !retyped.iter().any(|column| needs_column(old, object, column.id)) {
                continue;
            }

            let mut expressions = Vec::with_capacity(object.expressions.len());
            for known in &object.expressions {
                let expr = self.reparsed(&known.text, old)?;
                expressions.push(self.statistics_expression(new, &expr)?);
            }
            new.statistics[at].expressions = expressions;
        }
        Ok(())
    }

    /// Both ends of each foreign key can still be compared.
    fn check_key_ends(&mut self, plans: &[TablePlan]) -> SqlResult<()> {
        // The catalog still has the old types, so the new descriptors take their place.
        let view = self.view();
        let planned: BTreeMap<Oid, &Table> =
            plans.iter().map(|plan| (plan.new.oid, &plan.new)).collect();
        let now = |oid: Oid| planned.get(&oid).copied().or(view.catalog.table(oid).map(|t| &**t));

        for TablePlan { old, new, .. } in plans {
            let referring = tables_needing(&view.catalog, old.oid).filter_map(|own| now(own.oid));
            for child in referring.filter(|child| child.oid != old.oid).chain([new]) {
                for key in &child.foreign_keys {
                    let ends =
                        [(child.oid, &key.columns), (key.references, &key.referenced_columns)];
                    for (_, columns) in ends.into_iter().filter(|(end, _)| *end == old.oid) {
                        let Some(parent) = now(key.references) else { continue };
                        let own: Vec<Column> = key
                            .columns
                            .iter()
                            .filter_map(|id| child.column(*id).cloned())
                            .collect();
                        check_key_types(&key.name, &own, parent, &key.referenced_columns)?;
                        self.check_same_equality(old, new, columns)?;
                    }
                }
            }
        }
        Ok(())
    }
}

/// True if two stored expressions call the same functions and operators of users.
pub(super) fn resolves_alike(one: &str, other: &str) -> bool {
    let (one, other) = (References::of(one), References::of(other));
    (one.functions, one.operators) == (other.functions, other.operators)
}

fn default_not_assignable(column: &Column) -> SqlError {
    let (name, ty) = (&column.name, types::format_type(column.ty.oid, -1));
    let what = if column.generated.is_some() { "generation expression" } else { "default" };
    let message = format!("{what} for column \"{name}\" cannot be cast automatically to type {ty}");
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
}

fn used_by_generated(column: &str, generated: &str) -> SqlError {
    SqlError::not_supported("cannot alter type of a column used by a generated column")
        .with_detail(format!("Column \"{column}\" is used by generated column \"{generated}\"."))
}

// The plan is carried out.

impl Ddl<'_> {
    /// Gives columns of a table, and of no other one, new types. The rows are written at most once for that.
    async fn set_types(&mut self, plan: TablePlan) -> SqlResult<()> {
        let TablePlan { old, mut new, retyped, values, indexes, checks } = plan;
        let has_new_values = |own: &Retyped| {
            own.conversion == Conversion::Rewritten
                && old.column(own.id).is_some_and(|column| !column.is_virtual)
        };

        // Another collation gives other keys. Other sessions read the old rows until the commit, so the new ones get
        // storage of their own.
        let is_rewritten =
            self.reorder_keys(&mut new)? || !old.is_foreign() && retyped.iter().any(has_new_values);
        match is_rewritten {
            true => self.move_storage(&mut new).await?,
            false => self.abandon_entries(&old, &indexes),
        }
        let new = self.replace_table(&old, new).await?;
        if is_rewritten {
            self.rewrite(&old, &new, &mut ComputeColumns(values)).await?;
        }

        let changed = retyped.iter().filter(|own| !own.keeps_meaning);
        self.forget_statistics(new.oid, &changed.map(|own| own.id).collect::<Vec<_>>());
        self.restore_indexes(new.oid, &indexes).await?;

        // PostgreSQL rewrites a table for a wider integer too, and a unique index that was invalid is enforced from then on.
        let is_widened = |own: &Retyped| {
            own.conversion == Conversion::Retagged
                && new.column(own.id).is_some_and(Column::is_widened_integer)
        };
        if is_rewritten || retyped.iter().any(is_widened) {
            self.rebuild_invalid_indexes(new.oid, true).await?;
        }

        let new = self.lock_table(new.oid).await?;
        for check in new.checks.iter().filter(|check| checks.contains(&check.oid)) {
            self.validate_check(&new, Some(check)).await?;
        }
        Ok(())
    }
}
