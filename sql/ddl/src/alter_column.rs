//! ALTER TABLE … ADD/DROP/ALTER COLUMN.

use super::Ddl;
use super::alter::missing_column;
use super::column_source::check_alterable;
use super::columns::{check_not_inside, is_made_of};
use super::inherit::inherited_columns;
use super::rename::column_exists;
use super::rewrite::{Changed, RowChange, changed, contains_nulls};
use super::table_facts::is_computed_from;
use super::type_kinds::default_of_domain;
use base::layout::PRIMARY_INDEX;
use catalog::{
    Column, ColumnId, Descriptor, Identity, Index, Oid, Sequence, StatisticsObject, Table,
};
use executor::{RowExpr, TxnOwner};
use grammar::ast::{AlterColumnOperation, ColumnDef, IdentityDef};
use sql::common::names::fold;
use sql::common::place::unplaced;
use sql::depend::Address;
use sql::execute::internal;
use sql::resolve::stored::{self, is_volatile, query_text};
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

impl Ddl<'_> {
    pub(super) async fn alter_column(
        &mut self,
        oid: Oid,
        name: &str,
        operation: &AlterColumnOperation,
        is_only: bool,
    ) -> SqlResult<()> {
        let old = self.lock_table(oid).await?;
        let column = old.column_named(name).ok_or_else(|| missing_column(name, &old.name))?;
        let position = old.position(column.id).unwrap_or_default();
        if let AlterColumnOperation::AddIdentity(_) = operation {
            self.check_identity_change(&old, "add identity to a column", is_only)?;
        }
        let inherited = self.inherited_identity(&old, column).filter(|_| self.view.version.is_18());
        check_alterable(&old, inherited.as_ref().unwrap_or(column), operation)?;

        match operation {
            AlterColumnOperation::SetNotNull => self.set_not_null(&old, position, is_only).await,
            AlterColumnOperation::DropNotNull => self.drop_not_null(&old, position).await,
            AlterColumnOperation::SetDefault(value) => {
                let mut table = (*old).clone();
                self.check_defaults(&mut table, position, Some(value), None).map_err(unplaced)?;
                self.replace_table(&old, table).await.map(|_| ())
            }
            // From now on the default of the column's domain counts, if there is one.
            AlterColumnOperation::DropDefault => {
                self.change_column(&old, position, |column| column.default = None).await
            }
            AlterColumnOperation::AddIdentity(identity) => {
                self.add_identity(&old, position, identity).await
            }
        }
    }

    /// Changes one column of a locked table, and no row.
    pub(super) async fn change_column(
        &mut self,
        old: &Arc<Table>,
        position: usize,
        change: impl FnOnce(&mut Column),
    ) -> SqlResult<()> {
        let mut table = (**old).clone();
        change(&mut table.columns[position]);
        self.replace_table(old, table).await.map(|_| ())
    }

    /// See [`Table::with_inherited_identity`].
    pub(super) fn inherited_identity(&mut self, table: &Table, column: &Column) -> Option<Column> {
        let view = self.view();
        table.with_inherited_identity(column, |oid| view.catalog.table(oid).cloned())
    }

    /// ADD GENERATED … AS IDENTITY.
    async fn add_identity(
        &mut self,
        old: &Arc<Table>,
        position: usize,
        identity: &IdentityDef,
    ) -> SqlResult<()> {
        let mut table = (**old).clone();
        table.columns[position].identity =
            Some(if identity.always { Identity::Always } else { Identity::ByDefault });

        // An identity column counts with a sequence of its own.
        let mut taken = BTreeSet::new();
        let sequence =
            self.plan_sequence(&mut table, position, &identity.options, &mut taken).await?;
        self.replace_table(old, table).await?;
        self.create(Descriptor::Sequence(Arc::new(sequence))).await
    }
}

/// A type as SQL text.
pub(super) fn type_text(ty: SqlType) -> String {
    types::format_type(ty.oid, ty.typmod)
}

// ALTER TABLE … ADD COLUMN.

impl Ddl<'_> {
    /// Other tables may have columns whose values are rows of this one: those would stay as they are.
    pub(super) fn check_rows_not_stored(&mut self, table: &Table) -> SqlResult<()> {
        let view = self.view();
        for other in view.catalog.tables_with_column(|ty| is_made_of(ty, table.row_type)) {
            if let Some(column) =
                other.visible_columns().find(|column| is_made_of(column.ty.oid, table.row_type))
            {
                return Err(row_type_in_use(&table.name, &other.name, &column.name));
            }
        }
        Ok(())
    }

    /// Gives every row the value of a new column, which is the last one. `old`: the table without it. Triggers and
    /// rules have no part in this.
    pub(super) async fn fill_rows(&mut self, old: &Arc<Table>, new: &Arc<Table>) -> SqlResult<()> {
        let Some(column) = new.columns.last().filter(|_| !new.is_foreign()) else { return Ok(()) };
        if column.is_virtual {
            return self.validate_not_null(new, column).await;
        }

        let inherited = self.inherited_identity(new, column);
        let column = inherited.as_ref().unwrap_or(column);
        let view = self.view();
        let assigned = |text: &str| view.assigned_expression(old, text, column.ty);
        let value = match (&column.generated, &column.default, column.sequence) {
            (Some(stored), ..) => assigned(&query_text(&view, stored, old)?)?,
            (None, Some(default), _) => assigned(default)?,
            (None, None, Some(sequence)) => view.identity_expression(old, sequence, column.ty)?,
            (None, None, None) => {
                assigned(default_of_domain(column.ty.oid).as_deref().unwrap_or("NULL"))?
            }
        };

        // Other sessions read the old rows until the commit, so the new ones get storage of their own.
        let mut table = (**new).clone();
        self.move_storage(&mut table).await?;
        let table = self.replace_table(new, table).await?;
        self.rewrite(old, &table, &mut NewColumn { value, unfilled: new.clone() }).await
    }
}

/// Puts the value of a new column behind the others.
struct NewColumn {
    value: RowExpr,
    /// The table with the column, and with the old rows. A default may look there for a value that is free.
    unfilled: Arc<Table>,
}

impl RowChange for NewColumn {
    fn change<'a>(&'a mut self, mut row: Vec<Datum>, txn: &'a mut dyn TxnOwner) -> Changed<'a> {
        Box::pin(async move {
            row.push(self.value.value(&row, txn).await?);
            Ok(row)
        })
    }

    fn readable(&self) -> Option<&Arc<Table>> {
        Some(&self.unfilled)
    }
}

impl Ddl<'_> {
    /// The constraints beside the column are steps of their own: see [`super::passes`].
    pub(super) async fn add_column(
        &mut self,
        oid: catalog::Oid,
        def: &ColumnDef,
        if_not_exists: bool,
    ) -> SqlResult<()> {
        let old = self.lock_table(oid).await?;
        if !self.is_new_column(&old, &fold(&def.name), if_not_exists)? {
            return Ok(());
        }

        let plan = self.plan_column(&old.name, def)?;

        // `ALTER TABLE t ADD COLUMN c t` would put rows of the table into themselves.
        check_not_inside(&old.name, old.row_type, plan.column.ty)?;
        let mut table = (*old).clone();
        let position = self.place_column(&mut table, plan.column.clone())?;
        if self.is_constraint(&plan.column.not_null) {
            self.check_not_null_name(&old, &plan.column.not_null.name)?;
        }

        // Names of new sequences, which the catalog does not show yet.
        let mut taken = BTreeSet::new();
        let plans = [(position, plan)];
        let sequences = self.finish_columns(&mut table, &plans, &mut taken).await;
        let sequences = sequences.map_err(unplaced)?;
        let is_filled = self.fill_new_column(&old, &mut table, position, &sequences).await?;

        // The statements below have to find the column in the catalog.
        let new = self.replace_table(&old, table).await?;

        // The sequence has to be there before rows take their values from it.
        for sequence in sequences {
            self.create(Descriptor::Sequence(Arc::new(sequence))).await?;
        }

        if is_filled && self.view().catalog.has_children(&old) {
            self.unfilled.push(old);
        } else if is_filled {
            self.fill_rows(&old, &new).await?;
        }
        Ok(())
    }

    /// False, with a notice, for a column that is there and that the statement names with IF NOT EXISTS.
    fn is_new_column(&self, old: &Table, name: &str, if_not_exists: bool) -> SqlResult<bool> {
        if old.column_named(name).is_none() {
            return Ok(true);
        }

        // `ADD COLUMN IF NOT EXISTS a` keeps a column `a` of any type.
        self.skip_if_not_exists(column_exists(name, &old.name), if_not_exists)?;
        Ok(false)
    }
}

/// The error for a change of a table whose rows are the values of a column of `other`.
fn row_type_in_use(table: &str, other: &str, column: &str) -> SqlError {
    SqlError::not_supported(format!(
        "cannot alter table \"{table}\" because column \"{other}.{column}\" uses its row type"
    ))
}

// What existing rows have in a new column.

impl Ddl<'_> {
    /// Decides what existing rows have in a new column: a constant is kept in the descriptor; true
    /// when rows have to be written.
    pub(super) async fn fill_new_column(
        &mut self,
        old: &Arc<Table>,
        table: &mut Table,
        position: usize,
        sequences: &[Sequence],
    ) -> SqlResult<bool> {
        let column = table.columns[position].clone();

        // SERIAL, identity and generated columns have another value in each row.
        let is_computed = column.generated.is_some()
            || !sequences.is_empty()
            || self.inherited_identity(table, &column).is_some();

        // Without a default of its own the column takes that of its domain.
        let of_domain = types::domain_of(column.ty.oid).and_then(|domain| domain.default.clone());
        let default = column.default.as_ref().or(of_domain.as_ref());

        // Columns of other tables that hold rows of this one would lack the new value.
        if (default.is_some() || is_computed) && !column.is_virtual {
            self.check_rows_not_stored(old)?;
        }

        match default {
            Some(default) if !is_computed && !is_volatile(default, &self.view().catalog) => {
                self.fill_with_constant(old, table, position, default).await?;
                Ok(false)
            }
            None if !is_computed => {
                self.leave_without_value(old, &column).await?;
                Ok(false)
            }
            _ => {
                // Rows that other sessions write meanwhile would lack the value.
                self.fence(old.oid).await?;
                Ok(true)
            }
        }
    }

    /// The rows have NULL in the new column, if they may.
    async fn leave_without_value(&mut self, old: &Arc<Table>, column: &Column) -> SqlResult<()> {
        if types::domain_of(column.ty.oid).is_some() {
            // The domain says whether the rows can have NULL there.
            let view = self.view();
            match internal::value_in_column(self.shared, self.tx, &view, "NULL", column.ty).await {
                Err(error) if is_refused_by_domain(&error) => {
                    return self.expect_empty(old, |_| error).await;
                }
                outcome => _ = outcome?,
            }
        }
        self.forbid_nulls(old, column).await
    }

    /// Keeps a default without functions that change as the value of the rows that lack the column.
    async fn fill_with_constant(
        &mut self,
        old: &Arc<Table>,
        table: &mut Table,
        position: usize,
        default: &str,
    ) -> SqlResult<()> {
        let column = &table.columns[position];

        // The default is the same for all rows, so it is computed once.
        let view = self.view();
        let value =
            internal::value_in_column(self.shared, self.tx, &view, default, column.ty).await;
        let value = match value {
            // The domain refuses the value, which matters if there are rows.
            Err(error) if is_refused_by_domain(&error) => {
                return self.expect_empty(old, |_| error).await;
            }
            value => value?,
        };

        // Rows that lack the column have this value when they are read, so none has to be
        // written.
        if !matches!(value, Datum::Null) {
            table.columns[position].set_missing_value(&value);
            return Ok(());
        }

        // `DEFAULT NULL` gives the rows no value, which NOT NULL does not allow.
        self.forbid_nulls(old, column).await
    }

    /// A NOT NULL column without a value for existing rows needs that there are none.
    async fn forbid_nulls(&mut self, old: &Arc<Table>, column: &Column) -> SqlResult<()> {
        if !column.is_not_null {
            return Ok(());
        }
        let (table, name) = (old.clone(), column.name.clone());
        let schema = self.schema_name(old);
        self.expect_empty(old, |_| contains_nulls(&schema, &table, &name)).await
    }

    /// Refuses a table with rows, and keeps others from writing any.
    async fn expect_empty(
        &mut self,
        table: &Arc<Table>,
        violation: impl FnOnce(&[Datum]) -> SqlError,
    ) -> SqlResult<()> {
        self.fence(table.oid).await?;
        let sql = format!("SELECT 1 FROM ONLY {} LIMIT 1", self.view().display_name(table.oid));
        self.expect_no_rows(&[table.oid], &sql, violation).await
    }
}

fn is_refused_by_domain(error: &SqlError) -> bool {
    [sqlstate::CHECK_VIOLATION, sqlstate::NOT_NULL_VIOLATION].contains(&error.code)
}

// ALTER TABLE … DROP COLUMN.

impl Ddl<'_> {
    pub(super) async fn drop_column(
        &mut self,
        oid: Oid,
        name: &str,
        if_exists: bool,
        cascade: bool,
        is_only: bool,
    ) -> SqlResult<()> {
        let old = self.lock_table(oid).await?;
        let Some(column) = old.column_named(name).cloned() else {
            return self.skip_if_exists(missing_column(name, &old.name), if_exists);
        };

        // Rows of the table may be values of other columns, of which an expression reads this field.
        if let Some(row) = self.used_row(&old) {
            let shown = format!("column {name} of table {}", self.view().display_name(oid));
            self.leave_field(row, name, &shown, cascade).await?;
        }

        // The tables below lose the column in the same step, since views may need it there alone.
        let mut named = match is_only {
            true => Vec::new(),
            false => inherited_columns(&self.view().catalog, &old, name),
        };
        named.push(Address::column(oid, column.attnum));

        // Views, indexes and constraints may need the column: CASCADE decides about them.
        self.drop_with_dependents(&named, cascade).await
    }

    /// Drops a column that nothing else needs, with the indexes, constraints and sequences that it is
    /// a part of.
    pub(super) async fn remove_column(&mut self, oid: Oid, id: ColumnId) -> SqlResult<()> {
        let known = self.lock_table(oid).await?;
        let (indexes, checks) = parts_with(&known, id);
        if !indexes.is_empty() {
            self.fence(oid).await?;
        }

        let before = self.lock_table(oid).await?;
        let mut table = without_column(&before, id, &indexes, &checks);

        // Rows that cannot keep their keys get row ids.
        if before.is_key_column(id) && !self.keep_in_former_key(&before, &mut table, id) {
            if !table.has_former_key {
                table.add_row_id();
            }
            self.move_storage(&mut table).await?;
            let new = self.replace_table(&before, table).await?;
            self.rewrite(&before, &new, &mut FreshRowIds(new.columns.len())).await?;
        } else {
            for index in indexes.into_iter().filter(|index| *index != PRIMARY_INDEX) {
                self.abandon(&before, Some(index));
            }
            self.replace_table(&before, table).await?;
        }
        self.drop_owned_sequences(oid, Some(id)).await
    }
}

/// The table without a column and what needs it.
fn without_column(before: &Table, id: ColumnId, indexes: &[u16], checks: &[Oid]) -> Table {
    let mut table = before.clone();
    table.indexes.retain(|index| !indexes.contains(&index.id));
    table.foreign_keys.retain(|key| !key.columns.contains(&id));
    table.checks.retain(|check| !checks.contains(&check.oid));

    table.statistics.retain(|object| !needs_column(before, object, id));

    // The column keeps its number, and has the name that PostgreSQL gives to dropped ones.
    for column in table.columns.iter_mut().filter(|c| c.id == id) {
        column.is_dropped = true;
        column.set_not_null(None);
        column.is_virtual = false;
        column.default = None;
        column.generated = None;
        column.sequence = None;
        column.identity = None;
        column.name = format!("........pg.dropped.{}........", column.attnum);
    }
    table
}

/// Numbers of the indexes and OIDs of the checks that a column is a part of.
fn parts_with(table: &Table, column: ColumnId) -> (Vec<u16>, Vec<Oid>) {
    let indexes = table.indexes.iter().filter(|index| is_about(table, index, column));
    let checks = table.checks.iter().filter(|check| reads(&check.expr, table, column));
    (indexes.map(|index| index.id).collect(), checks.map(|check| check.oid).collect())
}

/// True when an index cannot be without a column.
pub(super) fn is_about(table: &Table, index: &Index, column: ColumnId) -> bool {
    index.predicate.as_deref().is_some_and(|predicate| reads(predicate, table, column))
        || index.has_column(column)
        || index.include.contains(&column)
        || index.columns.iter().any(|key| is_computed_from(table, key.column, column))
}

/// Makes room for the row id of a table that has lost its primary key, and now has so many columns.
pub(super) struct FreshRowIds(pub(super) usize);

impl RowChange for FreshRowIds {
    fn change<'a>(&'a mut self, mut row: Vec<Datum>, _: &'a mut dyn TxnOwner) -> Changed<'a> {
        row.resize(self.0, Datum::Null);
        changed(Ok(row))
    }
}

/// True when a statistics object cannot be without a column.
pub(super) fn needs_column(table: &Table, object: &StatisticsObject, column: ColumnId) -> bool {
    // `CREATE STATISTICS s ON (a + b), c FROM t` also needs `a` and `b`, which are not in its
    // list of columns.
    object.columns.contains(&column)
        || object.expressions.iter().any(|expression| reads(&expression.text, table, column))
}

/// True when a stored expression of the table reads the column.
fn reads(text: &str, table: &Table, column: ColumnId) -> bool {
    stored::columns_in(text, table).contains(&column)
}
