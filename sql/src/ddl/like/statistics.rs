//! LIKE … INCLUDING STATISTICS.

use crate::ddl::Ddl;
use crate::ddl::names::free_relation_name;
use catalog::{ColumnId, StatisticsObject, Table};
use std::collections::BTreeSet;
use types::SqlResult;

impl Ddl<'_> {
    pub(super) async fn copy_statistics(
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
            owner: 0,
            ..object.clone()
        })
    }
}
