//! `pg_stat_gssapi`: no session uses GSSAPI.

use crate::cell::{int4, yes};
use crate::source::{Items, source};
use sql::state::listed_session::SessionInfo;
use std::sync::Arc;

source! {
    "pg_stat_gssapi", Items::Now(|view, _| view.shared.engine.sessions()),
    |session: Arc<SessionInfo>, view| {
        pid => int4(session.process_id),
        gss_authenticated => yes(false),
        encrypted => yes(false),
        credentials_delegated => yes(false),
    }
}
