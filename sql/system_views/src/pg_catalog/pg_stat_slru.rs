//! `pg_stat_slru`: PostgreSQL's caches for the states of transactions. There are none here, so nothing is
//! counted.

use crate::cell::{moment, text};
use crate::source::{Items, source};

/// Their names by version.
const CACHES: [[&str; 2]; 8] = [
    ["CommitTs", "commit_timestamp"],
    ["MultiXactMember", "multixact_member"],
    ["MultiXactOffset", "multixact_offset"],
    ["Notify", "notify"],
    ["Serial", "serializable"],
    ["Subtrans", "subtransaction"],
    ["Xact", "transaction"],
    ["other", "other"],
];

source! {
    "pg_stat_slru", Items::Now(|_, _| CACHES.to_vec()), |cache: [&'static str; 2], view| {
        name => text(cache[view.version as usize]),
        stats_reset => moment(view.shared.engine.started_millis()),
    }
}
