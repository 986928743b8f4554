//! `pg_stat_gssapi`: no session uses GSSAPI.

use crate::state::listed_session::SessionInfo;
use crate::system_views::cell::int4;
use crate::system_views::source::{Items, source};
use std::sync::Arc;

source! {
    "pg_stat_gssapi", Items::Now(|view, _| view.shared.engine.sessions()),
    |session: Arc<SessionInfo>, view| {
        pid => int4(session.process_id),
    }
}
