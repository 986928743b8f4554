//! Drops the temporary schemas that no session will drop: those of an earlier process, of a removed node, and of a restore.

use crate::state::engine::Engine;
use crate::state::errors;
use base::BoxFuture;
use catalog::{CatalogSnapshot, Schema};
use std::sync::Arc;
use types::SqlResult;

impl Engine {
    /// One round, for a background loop of the node. Sends no request while there is no temporary schema.
    #[inline(never)]
    pub fn drop_abandoned_schemas(self: &Arc<Engine>) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(async move {
            // One that cannot be dropped must not keep the others.
            let mut outcome = Ok(());
            for (database, schema) in self.abandoned_schemas().await? {
                outcome = outcome.and(self.drop_abandoned(&database, &schema).await);
            }
            outcome
        })
    }

    /// The names of their databases, and their own.
    async fn abandoned_schemas(&self) -> SqlResult<Vec<(String, String)>> {
        // Sessions and nodes are listed after the schemas, so the owner of each is among them if it exists.
        let catalog = self.catalog().current();
        let temporary: Vec<_> = catalog
            .all::<Schema>()
            .filter_map(|own| Some((own, CatalogSnapshot::temporary_schema_session(&own.name)?)))
            .collect();
        if temporary.is_empty() || self.catalog().is_standby() {
            return Ok(Vec::new());
        }

        let (sessions, own_node) = (self.sessions(), self.node().0);
        let mut nodes = Vec::new();
        if temporary.iter().any(|(_, (node, _))| *node != own_node) {
            nodes = self.client().nodes().await.map_err(|error| errors::from_job(error.into()))?;
        }

        // A node that is silent may still have its sessions.
        let is_used = |schema: &Schema, (node, process_id): (u64, i64)| match node == own_node {
            true => sessions.iter().any(|own| {
                (own.database, i64::from(own.process_id)) == (schema.database, process_id)
            }),
            false => nodes.iter().any(|known| known.descriptor.node.0 == node),
        };
        let abandoned = temporary.into_iter().filter(|(own, session)| !is_used(own, *session));
        Ok(abandoned
            .filter_map(|(own, _)| {
                Some((catalog.database(own.database)?.name.clone(), own.name.clone()))
            })
            .collect())
    }

    async fn drop_abandoned(self: &Arc<Engine>, database: &str, schema: &str) -> SqlResult<()> {
        let mut session = self.connect_internally(database)?;
        let drafts = session.drafts();
        let outcome = drafts.scope(std::pin::pin!(session.drop_schema_named(schema))).await;
        session.close().await;
        outcome
    }
}
