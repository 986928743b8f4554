//! Compares the replicas of tables and of the catalog.

use super::Check;
use super::report::Problem;
use base::Span;
use base::layout::table_span;
use catalog::Table;
use catalog::layout::{DESCRIPTOR_TABLE, LARGE_OBJECT_TABLE, NAME_TABLE, index_span, row_span};
use types::SqlResult;

impl Check {
    pub(super) async fn system_replicas(&mut self) -> SqlResult<()> {
        for (table, name) in [
            (DESCRIPTOR_TABLE, "catalog"),
            (NAME_TABLE, "catalog"),
            (LARGE_OBJECT_TABLE, "large objects"),
        ] {
            self.replicas(table_span(table), Some(name)).await?;
        }
        Ok(())
    }

    pub(super) async fn table_replicas(&mut self, table: &Table) -> SqlResult<()> {
        self.replicas(row_span(table), None).await?;
        self.replicas(catalog::layout::chunk_span(table), None).await?;
        for index in table.secondary_indexes().filter(|index| index.is_valid()) {
            self.replicas(index_span(table, index), Some(&index.name)).await?;
        }
        Ok(())
    }

    async fn replicas(&mut self, span: Span, object: Option<&str>) -> SqlResult<()> {
        let client = self.view.shared.engine.client().clone();
        let mut rest = Some(span);
        while let Some(span) = rest {
            self.pause().await?;
            let compared = client.compare_replicas(&span, self.at, &self.unavailable).await;
            let compared = compared.map_err(|error| self.kv(error))?;

            let (range, leader) = (compared.range.0, compared.leader.0);
            for (node, key) in compared.differences {
                self.report.add(Problem::ReplicaMismatch, object, || {
                    format!("range {range}: node {} differs from the leader, node {leader}, at key {key}", node.0)
                });
            }
            for (node, error) in compared.failures {
                self.unavailable.insert(node);
                self.report.add(Problem::ReplicaUnavailable, object, || {
                    format!("range {range}: node {} is left out from here on: {error}", node.0)
                });
            }
            rest = compared.resume;
        }
        Ok(())
    }
}
