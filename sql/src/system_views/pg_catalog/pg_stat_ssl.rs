//! `pg_stat_ssl`: no session is encrypted.

use crate::state::listed_session::SessionInfo;
use crate::system_views::cell::int4;
use crate::system_views::source::{Items, source};
use std::sync::Arc;

source! {
    "pg_stat_ssl", Items::Now(|view, _| view.shared.engine.sessions()),
    |session: Arc<SessionInfo>, view| {
        pid => int4(session.process_id),
    }
}
