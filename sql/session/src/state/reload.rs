//! `pg_reload_conf()`: every node reads its login rules again, and its open sessions take the values of ALTER SYSTEM.
//!
//! ALTER SYSTEM has brought its values to all nodes with the catalog, so the call only tells them when to look.

use super::engine::Engine;
use super::session_state::SessionState;
use crate::monitor::{Answer, Question};
use crate::transaction::misplaced::warning;
use base::codec::Needs;
use base::{NodeId, Version};
use std::sync::atomic::Ordering;
use types::{SqlResult, sqlstate};

impl Engine {
    /// Grows whenever sessions have to read the values of ALTER SYSTEM again. A node that has lost its lease may have
    /// missed a reload, so a new lease counts as one.
    #[inline]
    pub(crate) fn configuration_version(&self) -> u64 {
        self.reloads.load(Ordering::Acquire).wrapping_add(self.catalog().lease_epoch().0.0)
    }

    /// This node's part.
    pub(crate) fn reload(&self) -> Answer {
        self.reloads.fetch_add(1, Ordering::Release);
        Answer::Reloaded(Needs, self.reload_files.get().and_then(|reload| reload().err()))
    }
}

/// As in PostgreSQL, the answer is false, with a warning, if the request has not arrived. So it is if a node keeps its old rules.
pub(crate) async fn reload_all(shared: &SessionState) -> SqlResult<bool> {
    let engine = &shared.engine;
    engine.require_version(Version::RELOAD, "pg_reload_conf()")?;
    let answers = engine.ask(Question::Reload(Needs)).await;

    // Nodes that are down were not asked. One that is merely cut off would go on with its old rules.
    let nodes = engine.client().nodes().await;
    let nodes =
        nodes.map_err(|error| super::errors::from_kv(error, &engine.catalog().current()))?;
    let serving = nodes.iter().map(|node| &node.descriptor).filter(|node| node.is_proxy);

    let answer_of = |id: NodeId| answers.iter().find(|(node, _)| *node == id)?.1.as_ref();
    let mut is_complete = true;
    for node in serving.map(|descriptor| descriptor.node) {
        let (message, hint) = match answer_of(node) {
            Some(Answer::Reloaded(_, None) | Answer::Done) => continue,
            Some(Answer::Reloaded(_, Some(reason))) => (
                format!("node {} keeps its old rules or certificates: {reason}", node.0),
                "Mend the file, and reload again.",
            ),
            _ => (
                format!("node {} does not answer, and has not reloaded", node.0),
                "Reload again when it is back, unless it restarts.",
            ),
        };
        shared.notice(warning(sqlstate::WARNING, &message).with_hint(hint));
        is_complete = false;
    }
    Ok(is_complete)
}
