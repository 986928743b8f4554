//! LIKE in CREATE TABLE: the columns of another table, and on request what belongs to them.

use super::Ddl;
use super::columns::ColumnPlan;
use super::constraints::{IndexPlan, column_names, never_inherited, second_key};
use super::data_type::TypeLookup;
use super::inherit::in_child;
use super::names::free_relation_name;
use super::table_facts::{find_check, has_primary_key};
use catalog::acl::right;
use catalog::{
    Check, Column, ColumnId, Index, IndexColumn, NotNull, PartComment, Relation, Sequence,
    StatisticsObject, Table, View,
};
use grammar::ast::ObjectName;
use sql::resolve::stored::expression_text;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType, sqlstate};

impl Ddl<'_> {
    /// The table that LIKE names. A view or a composite type is like a table without anything but columns.
    pub(super) fn like_source(&mut self, name: &ObjectName) -> SqlResult<Arc<Table>> {
        let columns: Vec<Column> = match self.find(name) {
            Ok(Relation::Table(source)) => {
                // PostgreSQL asks for SELECT, though LIKE reads no rows.
                self.view().need_of(source.oid, right::SELECT)?;
                return Ok(source);
            }
            Ok(Relation::View(view)) => {
                self.view().need_of(view.oid, right::SELECT)?;
                self.columns_like(&view)?
            }
            Ok(other) => {
                let message = format!("relation \"{}\" is invalid in LIKE clause", other.name());
                return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
            }
            // LIKE may name a composite type. If there is none, the error is about the relation.
            Err(missing) => {
                let found = match self.find_type(name) {
                    Ok(TypeLookup::Type(found)) => types::fields_of(found.oid),
                    _ => None,
                };
                let found = found.ok_or(missing)?;
                found.fields.iter().map(|field| Column::new(0, 0, &field.name, field.ty)).collect()
            }
        };

        // This table is stored nowhere: the caller reads its columns.
        let mut table = Table::default();
        for column in columns {
            self.place_column(&mut table, column)?;
        }
        Ok(Arc::new(table))
    }

    /// The columns of a view as those of a table.
    fn columns_like(&mut self, view: &View) -> SqlResult<Vec<Column>> {
        let collations = self.view_collations(view).unwrap_or_default();
        let mut out = Vec::with_capacity(view.columns.len());
        for (own, place) in view.columns.iter().zip(1..) {
            let column = Column {
                default: own.default.clone(),
                comment: PartComment::find(&view.column_comments, place).map(str::to_owned),
                ..Column::new(0, 0, &own.name, own.ty)
            };
            let collation = collations.get(out.len()).copied().filter(|found| *found != 0);
            out.push(self.with_collation(column, collation)?);
        }
        Ok(out)
    }

    /// Names and types of its columns, and what of them is `included`.
    pub(super) fn copy_columns(
        &mut self,
        table: &mut Table,
        source: &Table,
        included: &[&str],
    ) -> SqlResult<()> {
        let mut not_nulls = source.not_nulls().into_iter().peekable();
        for column in source.visible_columns() {
            let mut plan = ColumnPlan::of(column_like(column, included));
            plan.column.set_not_null(not_nulls.next_if(|own| own.column.id == column.id).map(
                |own| NotNull {
                    name: own.name,
                    is_not_valid: false,
                    is_inherited: None,
                    comment:
                        column.not_null.comment.clone().filter(|_| included.contains(&"comments")),
                    ..column.not_null.clone()
                },
            ));
            plan.column.is_not_null |= column.is_not_null;

            // The table may inherit a column of this name: then the two become one.
            self.merge_column(table, &plan, false)?;
        }

        if !included.contains(&"generated") {
            return Ok(());
        }

        // Expressions name other columns, so they come once all columns are there.
        for column in source.visible_columns() {
            let Some(stored) = &column.generated else { continue };
            let text = self.restated(stored, source, table, column.ty)?;
            if let Some(copy) = table.columns.iter_mut().find(|copy| copy.name == column.name) {
                copy.generated = Some(text);
            }
        }
        Ok(())
    }

    /// A stored expression of one table as another one keeps it, whose columns have other numbers.
    pub(super) fn restated(
        &mut self,
        stored: &str,
        source: &Table,
        table: &Table,
        target: SqlType,
    ) -> SqlResult<String> {
        // In the same words, so that a table which becomes a partition is known to have what the others have.
        if let Ok(text) = in_child(stored, source, table) {
            return Ok(text);
        }
        let text = expression_text(&self.view(), stored, Some(source), false)?;
        self.stored_text(&grammar::parse_expression(&text)?, Some(table), target)
    }

    /// Sequences of identity columns, constraints and indexes, as far as they are `included`. Answers
    /// the sequences, which are written behind the table.
    pub(super) async fn copy_parts(
        &mut self,
        table: &mut Table,
        source: &Table,
        included: &[&str],
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<Vec<Sequence>> {
        let sequences = match included.contains(&"identity") {
            true => self.copy_identities(table, source, taken).await?,
            false => Vec::new(),
        };

        if included.contains(&"constraints") {
            for check in &source.checks {
                self.copy_check(table, source, check, included.contains(&"comments")).await?;
            }
        }
        if included.contains(&"indexes") {
            let has_comments = included.contains(&"comments");
            self.copy_indexes(table, source, has_comments, taken).await?;
        }
        if included.contains(&"statistics") {
            let has_comments = included.contains(&"comments");
            self.copy_statistics(table, source, has_comments, taken).await?;
        }
        Ok(sequences)
    }

    /// The copy of an identity column counts with a sequence of its own.
    async fn copy_identities(
        &mut self,
        table: &mut Table,
        source: &Table,
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<Vec<Sequence>> {
        let mut sequences = Vec::new();
        for column in source.visible_columns() {
            let inherited =
                self.inherited_identity(source, column).filter(|_| self.view.version.is_18());
            let column = inherited.as_ref().unwrap_or(column);
            let found = table.columns.iter().position(|copy| copy.name == column.name);
            let Some(position) = found.filter(|_| column.identity.is_some()) else { continue };
            table.columns[position].identity = column.identity;
            let own = self.plan_sequence(table, position, &[], taken).await?;

            // It counts as that of the source does.
            let view = self.view();
            let known = column.sequence.and_then(|oid| view.catalog.sequence(oid));
            sequences.push(match known {
                Some(known) => counting_like(known, own),
                None => own,
            });
        }
        Ok(sequences)
    }
}

/// A sequence with the options of another one. PostgreSQL does not copy the type, so that is `bigint`.
fn counting_like(known: &Sequence, own: Sequence) -> Sequence {
    Sequence {
        ty: types::SqlType::INT8,
        start: known.start,
        increment: known.increment,
        min: known.min,
        max: known.max,
        cache: known.cache,
        cycle: known.cycle,
        ..own
    }
}

/// A column with what LIKE takes over from another one.
fn column_like(column: &Column, included: &[&str]) -> Column {
    let mut copy = Column::new(0, 0, &column.name, column.ty);
    copy.collation = column.collation;
    if included.contains(&"generated") {
        // Its text is restated later.
        (copy.generated, copy.is_virtual) = (column.generated.clone(), column.is_virtual);
    }
    if included.contains(&"storage") {
        copy.storage = column.storage_letter();
    }
    if included.contains(&"compression") {
        copy.compression = column.compression;
    }

    // The default of a SERIAL column still takes its values from the sequence of the
    // source.
    if included.contains(&"defaults") {
        copy.default.clone_from(&column.default);
    }
    if included.contains(&"comments") {
        copy.comment.clone_from(&column.comment);
    }
    copy
}

// LIKE … INCLUDING CONSTRAINTS.

impl Ddl<'_> {
    async fn copy_check(
        &mut self,
        table: &mut Table,
        source: &Table,
        check: &Check,
        has_comments: bool,
    ) -> SqlResult<()> {
        if check.no_inherit && table.is_partitioned() {
            return Err(never_inherited(table));
        }
        let oid = self.new_oid_in(table.schema).await?;
        let expr = self.restated(&check.expr, source, table, SqlType::BOOL)?;
        if let Some(at) = table.checks.iter().position(|own| own.name == check.name) {
            self.merge_copy(table, at, &expr)?;
        } else {
            // The new table has no rows that could break it.
            let copy = Check {
                oid,
                expr,
                is_inherited: false,
                is_not_valid: check.is_not_enforced,
                ..check.clone()
            };
            table.checks.push(copy);
        }

        if has_comments
            && let Some(own) = find_check(table, &check.name)
            && let Some(comment) = PartComment::find(&source.constraint_comments, check.oid)
        {
            let (own, comment) = (own.oid, Some(comment.to_owned()));
            PartComment::set(&mut table.constraint_comments, own, comment);
        }
        Ok(())
    }

    /// The table has a check of this name already: both have to say the same.
    fn merge_copy(&mut self, table: &mut Table, at: usize, expr: &str) -> SqlResult<()> {
        if !self.say_the_same((&table.checks[at].expr, table), (expr, table))? {
            let message = format!(
                "check constraint \"{}\" already exists with another expression",
                table.checks[at].name
            );
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }

        // LIKE makes it a check of the table itself, even if a parent has it too.
        table.checks[at].is_inherited = false;
        Ok(())
    }
}

// LIKE … INCLUDING INDEXES.

impl Ddl<'_> {
    async fn copy_indexes(
        &mut self,
        table: &mut Table,
        source: &Table,
        has_comments: bool,
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<()> {
        for index in source.indexes_by_age() {
            let comment = index.comment.clone().filter(|_| has_comments);
            let name = self.copy_index(table, source, index, taken).await?;
            set_comment(table, &name, comment);
        }

        Ok(())
    }

    /// Copies one index; the name of the copy.
    async fn copy_index(
        &mut self,
        table: &mut Table,
        source: &Table,
        index: &Index,
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<String> {
        let (columns, include) = self.copy_key(table, source, index)?;

        // `CREATE TABLE u (a int PRIMARY KEY, LIKE t INCLUDING INDEXES)` may name two.
        if index.is_primary && has_primary_key(table) {
            return Err(second_key(table));
        }

        let names = column_names(table, &columns, &include);
        let name = self.name_of_copy(table, index, &names, taken)?;
        if index.can_store_rows() {
            self.add_primary_key(table, name.clone(), columns, include, index.options.clone())
                .await?;
            return Ok(name);
        }
        let plan = IndexPlan {
            name: name.clone(),
            columns,
            include,
            predicate: match &index.predicate {
                Some(stored) => Some(self.restated(stored, source, table, SqlType::BOOL)?),
                None => None,
            },
            ..IndexPlan::like(index)
        };
        self.add_index(table, plan).await?;
        Ok(name)
    }

    /// The columns of an index and those of its INCLUDE, as columns of the new table.
    pub(super) fn copy_key(
        &mut self,
        table: &mut Table,
        source: &Table,
        index: &Index,
    ) -> SqlResult<(Vec<IndexColumn>, Vec<ColumnId>)> {
        let mut columns = Vec::with_capacity(index.columns.len());
        for key in &index.columns {
            let column = self.copy_of(table, source, key.column)?;
            columns.push(IndexColumn { column, ..*key });
        }

        Ok((columns, self.copies_of(table, source, &index.include)?))
    }

    /// The columns of the new table that stand for these of the source.
    pub(super) fn copies_of(
        &mut self,
        table: &mut Table,
        source: &Table,
        columns: &[ColumnId],
    ) -> SqlResult<Vec<ColumnId>> {
        columns.iter().map(|column| self.copy_of(table, source, *column)).collect()
    }

    /// The column of the new table that stands for one of the source; expressions get a new one.
    fn copy_of(
        &mut self,
        table: &mut Table,
        source: &Table,
        column: ColumnId,
    ) -> SqlResult<ColumnId> {
        let lost = || SqlError::internal("an index has a column that its table lacks");
        let column = source.column(column).ok_or_else(lost)?;

        // A plain column has its copy under the same name. Only the columns of expressions are hidden.
        let Some(stored) = column.generated.as_ref().filter(|_| column.is_hidden) else {
            return table.column_named(&column.name).map(|copy| copy.id).ok_or_else(lost);
        };
        let text = self.restated(stored, source, table, column.ty)?;

        // Indexes on the same expression share its column.
        for known in table.computed_columns() {
            if let Some(own) = &known.generated
                && self.say_the_same((own, table), (&text, table))?
            {
                return Ok(known.id);
            }
        }
        Ok(table.add_computed(&column.name, column.ty, text))
    }
}

fn set_comment(table: &mut Table, index: &str, comment: Option<String>) {
    let named = table.all_indexes_mut().find(|known| known.name == index);
    named.into_iter().for_each(|index| index.comment.clone_from(&comment));
}

// LIKE … INCLUDING STATISTICS.

impl Ddl<'_> {
    async fn copy_statistics(
        &mut self,
        table: &mut Table,
        source: &Table,
        has_comments: bool,
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<()> {
        for object in &source.statistics {
            let mut copy = self.copy_object(table, source, object, taken).await?;
            copy.comment = object.comment.clone().filter(|_| has_comments);
            table.statistics.push(copy);
        }
        Ok(())
    }

    async fn copy_object(
        &mut self,
        table: &mut Table,
        source: &Table,
        object: &StatisticsObject,
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<StatisticsObject> {
        let mut columns = self.copies_of(table, source, &object.columns)?;

        // PostgreSQL forms the name of the copy from the new table and the columns.
        let named = |id: &ColumnId| source.column(*id).map(|column| column.name.as_str());
        let mut names: Vec<&str> = object.columns.iter().filter_map(named).collect();
        let mut expressions = object.expressions.clone();
        for expression in &mut expressions {
            // PostgreSQL calls every expression `expr` here, as in `t_a_expr_stat`.
            names.push("expr");
            expression.text = self.restated(&expression.text, source, table, expression.ty)?;
        }
        let names = names.join("_");
        let parts = (table.name.as_str(), names.as_str(), "stat");
        let view = self.view();
        let name = free_relation_name(&view.catalog, table.schema, taken, parts);
        taken.insert(name.clone());

        // PostgreSQL keeps the columns in the order of the table.
        columns.sort_unstable();
        let oid = self.new_oid().await?;
        let schema = table.schema;
        Ok(StatisticsObject {
            oid,
            schema,
            name,
            columns,
            expressions,
            // The copy belongs to the role that makes the table.
            owner: self.view().role,
            ..object.clone()
        })
    }
}
