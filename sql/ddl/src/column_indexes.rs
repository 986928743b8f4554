//! Indexes on expressions over a column whose type changes. They are removed before the change and made
//! again from their definitions afterwards, since the expression may mean something else then.

use super::Ddl;
use super::column_type::NewType;
use super::table_facts::is_computed_from;
use catalog::{ColumnId, Index, Oid, Table};
use sql::common::place::unplaced;
use sql::common::quote;
use sql::deparse::index_text::index_definition;
use types::SqlResult;

impl Ddl<'_> {
    /// Removes the indexes whose expressions would change with the column; the statements that make them again.
    pub(super) async fn remove_expression_indexes(
        &mut self,
        oid: Oid,
        new: &NewType<'_>,
    ) -> SqlResult<Vec<String>> {
        let table = self.lock_table(oid).await?;
        // Those of partitions are made by the partitioned table's own.
        if table.is_partitioned() || table.is_partition() || self.keeps_expressions(&table, new) {
            return Ok(Vec::new());
        }
        let column = table.columns[new.position].id;
        let concerned = table.indexes.iter().filter(|index| is_computed_of(&table, index, column));
        let concerned: Vec<Index> = concerned.cloned().collect();

        let mut statements = Vec::new();
        for index in &concerned {
            let view = self.view();
            statements.push(index_definition(&view, &table, index, false));

            // The definition of an index does not include its comment.
            if let Some(comment) = &index.comment {
                let name = self.quoted_in_schema(&table, &index.name);
                statements.push(format!("COMMENT ON INDEX {name} IS {}", quote::literal(comment)));
            }
            self.remove_index(oid, index.oid).await?;
        }
        Ok(statements)
    }

    /// Makes them again.
    pub(super) async fn restore_indexes(&mut self, statements: &[String]) -> SqlResult<()> {
        for sql in statements {
            let statement = grammar::parse_statement(sql)?;
            Box::pin(self.statement(&statement)).await.map_err(unplaced)?;
        }
        Ok(())
    }
}

/// Whether an index has an expression that reads a column.
fn is_computed_of(table: &Table, index: &Index, column: ColumnId) -> bool {
    !index.is_constraint
        && index.columns.iter().any(|key| is_computed_from(table, key.column, column))
}
