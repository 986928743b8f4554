//! After the commit of DDL: telling every process.

use crate::state::errors;
use crate::state::session_state::SessionState;
use crate::transaction::info::Pins;
use base::Timestamp;
use std::sync::Arc;
use types::SqlResult;

/// What a transaction's DDL has committed.
pub(super) struct CommittedChange {
    /// Under which the log of changes has it.
    pub(super) draw: Option<Timestamp>,
    pub(super) at: Timestamp,
    /// Of what its definitions need. They last until all know those.
    pub(super) pins: Pins,
    pub(super) is_temporary: bool,
}

impl CommittedChange {
    pub(super) async fn publish(self, shared: &Arc<SessionState>) -> SqlResult<()> {
        let Some(draw) = self.draw.filter(|_| self.is_temporary) else {
            return publish(shared, self.draw, self.at).await;
        };

        let catalog = shared.engine.catalog();
        let announced = catalog.publish_temporary(draw, self.at, self.pins.into_detached()).await;
        announced.map_err(|error| errors::from_catalog(error, &catalog.current()))
    }
}

/// Announces a change that was committed at this time. `draw`: under which the log of changes has it. Locks that
/// go after the commit are noted then.
pub(crate) async fn publish(
    shared: &Arc<SessionState>,
    draw: Option<Timestamp>,
    at: Timestamp,
) -> SqlResult<()> {
    let catalog = shared.engine.catalog();
    let announced = match draw {
        Some(draw) => catalog.publish(draw, at).await,
        None => catalog.announce(at, None).await,
    };
    announced.map_err(|error| errors::from_catalog(error, &catalog.current()))
}
