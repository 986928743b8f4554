//! ALTER SYSTEM on a standby. It takes the switches of scheduled work, so that a promotion need not start any.

use super::set::joined_values;
use crate::access::refused;
use crate::state::errors::from_job;
use crate::state::guc::{self, system};
use crate::state::session_state::SessionState;
use grammar::Utility;
use grammar::ast::{SetValue, Statement};
use types::SqlResult;

const SWITCHES: [&str; 2] = [system::ROW_EXPIRY, "cron.launch_active_jobs"];

/// The switch and its value, if the statement is one of these.
pub(super) fn of<'s>(
    shared: &SessionState,
    statement: &'s Statement,
) -> Option<(&'static str, &'s [SetValue])> {
    let Utility::Preset { of, change, .. } = statement.utility()? else { return None };
    let catalog = shared.engine.catalog();
    let is_standby = catalog.is_standby() && !catalog::standby::is_demoted(&catalog.current());
    let name = change.name.as_ref().filter(|_| of.is_system && is_standby)?;
    let switch = SWITCHES.into_iter().find(|own| own.eq_ignore_ascii_case(name))?;
    Some((switch, &change.values))
}

/// Commits by itself: the transactions of a standby cannot write.
pub(super) async fn set(shared: &SessionState, name: &str, values: &[SetValue]) -> SqlResult<()> {
    let catalog = shared.engine.catalog();
    if !catalog.current().role(shared.identity().current).is_some_and(|role| role.is_superuser) {
        return Err(refused("must be superuser to alter settings globally"));
    }

    let value = joined_values(shared, name, values)?;
    let value = value.map(|value| guc::check(name, &value)).transpose()?;
    backup::standby::set(catalog, name, value).await.map_err(from_job)
}
