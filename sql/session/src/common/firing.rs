//! Which triggers, event triggers and rules run: `session_replication_role` decides that.

use catalog::TriggerFiring;

/// Whether one that is enabled in this way runs. `is_replica`: the parameter is `replica`.
pub(crate) fn fires(firing: TriggerFiring, is_replica: bool) -> bool {
    match firing {
        TriggerFiring::Origin => !is_replica,
        TriggerFiring::Replica => is_replica,
        TriggerFiring::Always => true,
        TriggerFiring::Disabled => false,
    }
}
