//! LIKE … INCLUDING INDEXES.

use crate::ddl::Ddl;
use crate::ddl::constraints::{IndexPlan, column_names, second_key};
use crate::ddl::table_facts::has_primary_key;
use catalog::{ColumnId, Index, IndexColumn, Table};
use std::collections::BTreeSet;
use types::{SqlError, SqlResult, SqlType};

impl Ddl<'_> {
    pub(super) async fn copy_indexes(
        &mut self,
        table: &mut Table,
        source: &Table,
        has_comments: bool,
        taken: &mut BTreeSet<String>,
    ) -> SqlResult<()> {
        for index in source.all_indexes() {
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
        // Only a primary key that is not deferrable is the one by which rows are stored.
        if index.is_primary && !index.is_deferrable {
            let name = self.index_name(table, None, &[], "pkey", taken)?;
            self.add_primary_key(table, name.clone(), columns, include).await?;
            return Ok(name);
        }
        let label = match index.is_constraint {
            true if index.is_exclusion() => "excl",
            true => "key",
            false => "idx",
        };

        // PostgreSQL chooses a new name, from the new table and its columns.
        let names = column_names(table, &columns, &include);
        let name = self.index_name(table, None, &names, label, taken)?;
        let plan = IndexPlan {
            name: name.clone(),
            columns,
            include,
            predicate: match &index.predicate {
                Some(stored) => Some(self.restated(stored, source, table, SqlType::BOOL)?),
                None => None,
            },
            ..plan_like(index)
        };
        self.add_index(table, plan).await?;
        Ok(name)
    }

    /// The columns of an index and those of its INCLUDE, as columns of the new table.
    pub(in crate::ddl) fn copy_key(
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
    pub(in crate::ddl) fn copies_of(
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

/// What the copy of an index has from it as it is.
fn plan_like(index: &Index) -> IndexPlan {
    IndexPlan {
        is_unique: index.is_unique,
        is_constraint: index.is_constraint,
        nulls_not_distinct: index.nulls_not_distinct,
        method: index.method,
        classes: index.classes.clone(),
        options: index.options.clone(),
        is_primary: index.is_primary,
        is_deferrable: index.is_deferrable,
        initially_deferred: index.initially_deferred,
        exclusion: index.exclusion.clone(),

        ..IndexPlan::default()
    }
}

fn set_comment(table: &mut Table, index: &str, comment: Option<String>) {
    let named = table.all_indexes_mut().find(|known| known.name == index);
    named.into_iter().for_each(|index| index.comment.clone_from(&comment));
}
