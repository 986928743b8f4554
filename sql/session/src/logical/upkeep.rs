//! Clears away slots and protected timestamps that no one will come back for.

use crate::state::engine::Engine;
use jobs::{JobResult, protection};
use replication::slot::{self, SessionId, Slot};

impl Engine {
    /// One round, for a background loop of the node.
    pub async fn clear_abandoned_slots(&self) -> JobResult<()> {
        let client = self.client();
        let slots = slot::list(client).await?;
        for slot in &slots {
            if self.is_abandoned(slot).await? {
                slot::remove_abandoned(client, slot).await?;
            }
        }

        slot::end_needless_logging(self.catalog(), &slots).await?;
        protection::tidy(client, async {
            Ok(slot::list(client).await?.iter().map(|slot| (slot.id, slot.database)).collect())
        })
        .await
    }

    /// Frees a name at once, such as that of a slot whose database has just been dropped.
    pub(super) async fn clear_abandoned_slot(&self, name: &str) -> JobResult<()> {
        let found = slot::list(self.client()).await?.into_iter().find(|slot| slot.name == name);
        match found {
            Some(slot) if self.is_abandoned(&slot).await? => {
                slot::remove_abandoned(self.client(), &slot).await
            }
            _ => Ok(()),
        }
    }

    async fn is_abandoned(&self, slot: &Slot) -> JobResult<bool> {
        if self.catalog().current().database(slot.database).is_none() {
            // The database may be younger than this node's catalog.
            self.catalog().adopt(self.client().now().await?, None).await?;
            return Ok(self.catalog().current().database(slot.database).is_none());
        }

        Ok(match slot.owner {
            None => false,
            Some(SessionId { node, process_started, session, .. }) if node == self.node() => {
                process_started != self.started_millis()
                    || !self.sessions.lock().contains_key(&session)
            }
            Some(SessionId { node, .. }) => !self
                .client()
                .nodes()
                .await?
                .iter()
                .any(|known| known.descriptor.node == node && known.is_live),
        })
    }
}
