//! CREATE INDEX, ALTER INDEX.

mod backfill;
mod batches;
mod concurrent;
mod expressions;
mod function_purity;
mod hidden_columns;
pub(crate) mod job;
pub(crate) mod job_worker;
pub(crate) mod parallel;
mod placement;
mod predicates;
mod rebuild;
mod redefinition;
mod trial;
mod unstored;
mod vectors;

use super::columns::is_system_column;
use super::constraints::{
    IndexPlan, KEY_COLUMNS_MAX, column_names, include_columns, missing_key_column, too_many_columns,
};
use super::messages::not_of_kind;
use super::rename::missing_column;
use super::rewrite::{Changed, RowChange};
use super::user_opclass::find_in;
use super::{Ddl, storage_options};
use base::codec::Direction;
use binder::Stored;
use catalog::acl::right;
use catalog::{ClassOptions, ColumnId, Index, IndexColumn, IndexMethod, Oid, Table};
use executor::{RowExpr, TxnOwner};
use grammar::ast::{CreateIndex, Expr, Ident, IndexElement, ObjectName};
use grammar::utility::IndexChange;
use plan::TypeOrder;
use sql::common::missing::no_object;
use sql::common::names::{fold, simple};
use sql::monitor::sessions::LongCommand;
use sql::resolve::operator_class::{named_method, no_default, operator_class};
use sql::resolve::stored::expression_text;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

impl Ddl<'_> {
    pub(super) async fn create_index(&mut self, create: &CreateIndex) -> SqlResult<()> {
        let method = method(create.method.as_ref())?;
        if let Some((_, extension)) =
            IndexMethod::OF_EXTENSIONS.iter().find(|(own, _)| *own == method)
            && self.installed_extension(extension).is_none()
        {
            return Err(no_object("access method", method.name()));
        }
        check_abilities(method, create)?;
        let found = self.find_owned_stored(&create.table.name)?;
        self.view().need_of(found.schema, right::CREATE)?;
        if found.is_foreign() {
            return Err(crate::foreign::no_indexes(&found));
        }
        if create.concurrently && found.is_partitioned() {
            let message =
                format!("cannot create index on partitioned table \"{}\" concurrently", found.name);
            return Err(SqlError::not_supported(message));
        }

        if self.index_exists_already(create, found.schema)? {
            return Ok(());
        }

        self.check_unused("CREATE INDEX", &found)?;
        if create.concurrently && self.can_work_concurrently(&found) {
            return Box::pin(self.create_concurrently(create, found.oid)).await;
        }

        // Rows that are written during the build would be missing in the index. A stored expression rewrites the table.
        let lock = if self.keeps_rows(&found, create) {
            catalog::TableLock::ShareRowExclusive
        } else {
            catalog::TableLock::AccessExclusive
        };
        match found.is_partitioned() && !create.table.only {
            true => self.fence_all_below(found.oid, lock).await?,
            false => self.fence_as(found.oid, lock).await?,
        }
        let old = self.lock_table(found.oid).await?;
        let mut table = (*old).clone();
        let id = self.declare_index(&mut table, create).await?;
        self.fill_index(&old, table, id).await?;

        match old.is_partitioned() {
            // With ON ONLY each partition gets its index later, by ATTACH PARTITION.
            true if create.table.only => self.leave_partitions_out(&old, old.oid).await,
            true => {
                let before = self.lend_to(old.owner);
                let followed = self.complete_partitions(old.oid).await;
                self.take_back(&before);
                followed
            }
            false => Ok(()),
        }
    }

    /// True, with a notice, if IF NOT EXISTS leaves nothing to do.
    fn index_exists_already(&mut self, create: &CreateIndex, schema: Oid) -> SqlResult<bool> {
        // Without a name there is nothing to find: a chosen name is always a free one.
        match &create.name {
            Some(name) if create.if_not_exists => self.exists_already(schema, &simple(name), true),
            _ => Ok(false),
        }
    }

    /// Adds the index to a descriptor; its number in keys.
    async fn declare_index(&mut self, table: &mut Table, create: &CreateIndex) -> SqlResult<u16> {
        let given = create.name.as_ref().map(|name| Ident::with_quote('"', simple(name)));
        let plan =
            self.index_plan(table, create, method(create.method.as_ref())?, given.as_ref())?;
        self.add_index(table, plan).await
    }

    /// What the statement says of the new index. Expressions get columns in the table.
    fn index_plan(
        &mut self,
        table: &mut Table,
        create: &CreateIndex,
        method: IndexMethod,
        given: Option<&Ident>,
    ) -> SqlResult<IndexPlan> {
        self.check_index_tablespace(table, create.tablespace.as_ref())?;

        // A partial index holds only the rows for which this is true.
        let predicate = self.stored_predicate(table, create.predicate.as_ref())?;
        let (columns, classes) = self.index_columns(table, &create.columns, method)?;
        let include = include_columns(table, &create.include)?;
        let names = column_names(table, &columns, &include);

        let mut options = Vec::new();
        storage_options::set_of_index(&mut options, &create.options, method)?;
        let mut taken = BTreeSet::new();

        let plan = IndexPlan {
            name: self.index_name(table, given, &names, "idx", &mut taken)?,
            columns,
            include,
            is_unique: create.unique,
            nulls_not_distinct: create.nulls_not_distinct,
            predicate,
            method,
            classes,
            class_options: self.class_options(&create.columns, method)?,
            options,
            ..IndexPlan::default()
        };

        if plan.is_unique {
            self.check_unique_order(table, &plan.columns)?;
        }
        Ok(plan)
    }

    /// The condition of a partial index as it is kept.
    pub(super) fn stored_predicate(
        &mut self,
        table: &Table,
        predicate: Option<&Expr>,
    ) -> SqlResult<Option<String>> {
        let Some(expr) = predicate else { return Ok(None) };
        self.check_expression(expr, Some(table), Stored::Predicate, SqlType::BOOL)?;
        self.stored_text(expr, Some(table), SqlType::BOOL).map(Some)
    }

    /// Writes the descriptor of a fenced table, and fills its new index.
    async fn fill_index(&mut self, old: &Arc<Table>, table: Table, id: u16) -> SqlResult<()> {
        // Functions in the index's expressions act for the owner of the table, as in PostgreSQL.
        let before = self.lend_to(old.owner);
        let filled = async {
            // An expression has got a column.
            if table.columns.len() > old.columns.len() {
                return self.compute_columns(old, table).await;
            }
            let table = self.replace_table(old, table).await?;
            match table.has_rows() && table.index(id).is_some_and(Index::is_stored) {
                true => self.build_index(&table, id).await,
                false => Ok(()),
            }
        };
        let filled = filled.await;
        self.take_back(&before);
        filled
    }
}

// ALTER INDEX.

impl Ddl<'_> {
    /// ALTER INDEX.
    pub(super) async fn alter_index(
        &mut self,
        found: catalog::Relation,
        change: &IndexChange,
    ) -> SqlResult<()> {
        // It renames other relations too.
        if let IndexChange::Rename(to) = change {
            return self.rename_relation(&found, fold(to)).await;
        }
        let catalog::Relation::Index(table, index) = found else {
            return Err(not_of_kind(found.name(), "an index"));
        };
        let old = self.lock_table(table.oid).await?;
        if let IndexChange::Tablespace(name) = change {
            return self.check_index_tablespace(&old, Some(name));
        }
        let mut new = (*old).clone();

        // Only the column of an expression has a target of its own in the index.
        if let IndexChange::Statistics { column, target } = change {
            self.count_index_column(&mut new, index, (*column, *target))?;
        } else if let Some(found) = new.all_indexes_mut().find(|known| known.oid == index) {
            match change {
                IndexChange::Set(options) => {
                    storage_options::set_of_index(&mut found.options, options, found.method)?;
                }
                IndexChange::Reset(options) => {
                    storage_options::reset(&mut found.options, &storage_options::names(options));
                }
                _ => return Ok(()),
            }
            if storage_options::buckets(&found.options) != found.buckets {
                let message =
                    format!("cannot change the number of buckets of index \"{}\"", found.name);
                let hint = "Create another index or constraint, and drop this one.";
                return Err(SqlError::not_supported(message).with_hint(hint));
            }
        }
        self.replace_table(&old, new).await.map(|_| ())
    }

    /// ALTER INDEX … ALTER COLUMN … SET STATISTICS. Columns of the table have their own targets.
    fn count_index_column(
        &self,
        table: &mut Table,
        index: Oid,
        (number, target): (i64, i64),
    ) -> SqlResult<()> {
        if !(1..=i64::from(i16::MAX)).contains(&number) {
            let message = "column number must be in range from 1 to 32767";
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        let Some(index) = table.index_by_oid(index).cloned() else { return Ok(()) };
        let name = &index.name;
        let at = usize::try_from(number - 1).unwrap_or(usize::MAX);

        // PostgreSQL numbers the columns of the key first, then those of INCLUDE.
        let ids: Vec<ColumnId> =
            index.columns.iter().map(|key| key.column).chain(index.include.clone()).collect();
        let found = ids.get(at).and_then(|id| table.columns.iter_mut().find(|c| c.id == *id));
        let Some(column) = found else {
            let message = format!("column number {number} of relation \"{name}\" does not exist");
            return Err(SqlError::new(sqlstate::UNDEFINED_COLUMN, message));
        };

        if !column.is_hidden {
            return Err(not_an_expression(&column.name, name));
        }

        // -1 stands for the default target.
        column.statistics_target = i32::try_from(target).ok().filter(|target| *target >= 0);
        Ok(())
    }
}

fn not_an_expression(column: &str, index: &str) -> SqlError {
    let message = format!(
        "cannot alter statistics on non-expression column \"{column}\" of index \"{index}\""
    );
    SqlError::not_supported(message).with_hint("Alter statistics on table column instead.")
}

// Hidden columns that hold the values of indexed expressions.

impl Ddl<'_> {
    /// The column that holds an expression: one that another index has, or a new one.
    pub(super) fn computed_column(
        &mut self,
        table: &mut Table,
        expr: &Expr,
    ) -> SqlResult<ColumnId> {
        let ty = self.check_expression(expr, Some(table), Stored::Index, SqlType::UNKNOWN)?;
        if ty.oid == types::oid::RECORD {
            let message = "column \"row\" has pseudo-type record";
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        let text = self.stored_text(expr, Some(table), ty)?;

        // Indexes on the same expression share its column, unless `choose_columns` finds a reason against it.
        let is_same = |known: &str| grammar::same_expression(known, &text);
        let holds_it = |own: &&catalog::Column| {
            !table.is_membership(own) && own.generated.as_deref().is_some_and(is_same)
        };
        let known = table.filled_columns().find(holds_it);
        if let Some(known) = known {
            return Ok(known.id);
        }

        // The name tells definitions whether the expression needs parentheses.
        let shown = expression_text(&self.view(), &text, Some(table), false)?;
        let shown = if expr.looks_like_call() { shown } else { format!("({shown})") };
        Ok(table.add_computed(&shown, ty, text))
    }

    /// Calls the columns that indexes on expressions hold like these expressions.
    pub(super) fn name_computed(&mut self, table: &mut Table) -> SqlResult<()> {
        let known = table.clone();
        for column in table.columns.iter_mut().filter(|column| column.is_hidden) {
            let Some(stored) = &column.generated else { continue };
            let text = expression_text(&self.view(), stored, Some(&known), false)?;
            column.name = if column.name.starts_with('(') { format!("({text})") } else { text };
        }
        Ok(())
    }

    /// Builds an index for which the table has got hidden columns. If rows have to store one, the table is rewritten.
    pub(super) async fn compute_columns(
        &mut self,
        old: &Arc<Table>,
        mut table: Table,
    ) -> SqlResult<()> {
        if self.mark_unstored(old, &mut table).await? {
            return Box::pin(self.build_on_unstored(old, table)).await;
        }
        expressions::share_new_columns(old, &mut table);

        // pg_dump makes the indexes of a materialized view before its rows.
        if old.materialized.as_ref().is_some_and(|materialized| !materialized.is_populated) {
            return self.replace_table(old, table).await.map(|_| ());
        }

        let mut columns = Vec::new();
        for column in &table.columns[old.columns.len()..] {
            let text = sql::resolve::stored::computed_text(&table, column);
            columns.push(self.row_expression(old, &text)?);
        }

        // Other sessions read the old rows until the commit, so the new ones get storage of their own.
        self.move_storage(&mut table).await?;
        let new = self.replace_table(old, table).await?;
        let index = new.indexes.last().map(|index| index.oid);
        self.rewrite(old, &new, &mut AddColumns { columns, index }).await
    }
}

/// Puts the values of expressions behind a row.
struct AddColumns {
    columns: Vec<RowExpr>,
    /// The index that needs them.
    index: Option<Oid>,
}

impl RowChange for AddColumns {
    fn change<'a>(&'a mut self, mut row: Vec<Datum>, txn: &'a mut dyn TxnOwner) -> Changed<'a> {
        Box::pin(async move {
            // All expressions read the row as it was, so their values are added at the end.
            let mut values = Vec::with_capacity(self.columns.len());
            for expr in &mut self.columns {
                values.push(expr.value(&row, &mut *txn).await?);
            }
            row.extend(values);
            Ok(row)
        })
    }

    fn command(&self) -> Option<LongCommand> {
        self.index.map(|index| LongCommand::CreateIndex { index, is_concurrent: false })
    }
}

// The columns of an index, their order and their operator classes.

impl Ddl<'_> {
    /// The key of an index, and the operator classes that are no defaults. Expressions get columns that hold
    /// their values.
    pub(super) fn index_columns(
        &mut self,
        table: &mut Table,
        elements: &[IndexElement],
        method: IndexMethod,
    ) -> SqlResult<(Vec<IndexColumn>, Vec<Oid>)> {
        let mut out = Vec::with_capacity(elements.len());
        let mut classes = Vec::with_capacity(elements.len());
        for element in elements {
            let (expr, collation) = collated(element);

            let id = self.indexed_column(table, expr)?;
            let ty = table.column(id).map_or(SqlType::TEXT, |column| column.ty);

            let class = element.operator_class.as_ref().map(simple);
            let mut column = IndexColumn::new(id, direction_of(element));
            classes.push(self.class_of(method, ty, class.as_deref())?);
            if let Some(name @ ("text_ops" | "varchar_ops")) = class.as_deref()
                && types::oid::is_citext(types::base_oid(ty.oid))
            {
                return Err(crate::collation::citext_as_text(name));
            }
            column.collation = match collation {
                Some(collation) => self.collation_of(collation, ty)?,
                None if table.column(id).is_some_and(|column| column.is_hidden) => {
                    self.collation_of_expression(expr, table, "index")?
                }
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

    /// The options of the operator classes.
    pub(super) fn class_options(
        &self,
        elements: &[IndexElement],
        method: IndexMethod,
    ) -> SqlResult<Vec<ClassOptions>> {
        let mut all = Vec::new();
        for (place, element) in (0..).zip(elements).filter(|(_, own)| !own.class_options.is_empty())
        {
            let class = element.operator_class.as_ref().map(simple).unwrap_or_default();
            let options = storage_options::of_class(method, &class, &element.class_options)?;
            all.push(ClassOptions { place, options, ..ClassOptions::default() });
        }
        Ok(all)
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
    pub(super) fn class_of(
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
    pub(super) fn check_unique_order(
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

/// The expression of an element and its collation, which may also stand inside the parentheses.
pub(super) fn collated(element: &IndexElement) -> (&Expr, Option<&ObjectName>) {
    let (mut expr, mut outermost) = (&element.expr, element.collation.as_ref());
    loop {
        expr = match expr {
            Expr::Nested(inner) => inner,
            Expr::Collate { expr, collation } => {
                outermost.get_or_insert(collation);
                expr
            }
            _ => return (expr, outermost),
        };
    }
}

/// Ascending or descending.
fn direction_of(element: &IndexElement) -> Direction {
    if element.descending == Some(true) { Direction::Desc } else { Direction::Asc }
}

/// NULLS FIRST or NULLS LAST where the direction alone would say the opposite.
fn has_nulls_apart(element: &IndexElement) -> bool {
    let usual = direction_of(element) == Direction::Desc;
    element.nulls_first.is_some_and(|first| first != usual)
}

// Access methods and what they can do.

fn method(name: Option<&Ident>) -> SqlResult<IndexMethod> {
    name.map_or(Ok(IndexMethod::Btree), |name| named_method(&name.value.to_ascii_lowercase()))
}

/// What a method cannot do is refused, as in PostgreSQL.
fn check_abilities(method: IndexMethod, create: &CreateIndex) -> SqlResult<()> {
    use IndexMethod::{Btree, Gist, Hash, Spgist};
    let options = || create.columns.iter();
    let lacks = [
        (create.unique && method != Btree, "unique indexes"),
        (
            !create.include.is_empty() && !matches!(method, Btree | Gist | Spgist),
            "included columns",
        ),
        (
            create.columns.len() > 1 && (matches!(method, Hash | Spgist) || method.is_of_vectors()),
            "multicolumn indexes",
        ),
        (method != Btree && options().any(|o| o.descending.is_some()), "ASC/DESC options"),
        (method != Btree && options().any(|o| o.nulls_first.is_some()), "NULLS FIRST/LAST options"),
    ];

    match lacks.iter().find(|(is_asked, _)| *is_asked) {
        Some((_, what)) => Err(method_lacks(method, what)),
        None => Ok(()),
    }
}

/// The error for what indexes of an access method cannot do.
pub(super) fn method_lacks(method: IndexMethod, what: &str) -> SqlError {
    SqlError::not_supported(format!("access method \"{}\" does not support {what}", method.name()))
}
