//! After the commit of DDL: telling every process.

use crate::state::errors;
use crate::state::session_state::SessionState;
use base::Timestamp;
use std::sync::Arc;
use types::SqlResult;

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
