//! Lines of the log that a session writes. The server lays them out as PostgreSQL does by the names of their fields.

use crate::state::session_state::SessionState;

/// Logs under the target `query`, with the fields that say whose line it is.
macro_rules! session_line {
    ($shared:expr, $($rest:tt)*) => {{
        let shared: &$crate::state::session_state::SessionState = $shared;
        let user = $crate::monitor::log::user_of(shared);
        let client = shared.info.connection.map(|[client, _]| client.to_string());
        let application =
            shared.guc.lock().get("application_name").filter(|name| !name.is_empty()).map(str::to_owned);
        tracing::info!(target: "query", pid = shared.process_id, user, database = shared.database_name, client, application, $($rest)*);
    }};
}

pub(crate) use session_line;

pub(crate) fn user_of(shared: &SessionState) -> Option<String> {
    shared.engine.catalog().current().role(shared.login).map(|role| role.name.clone())
}
