//! Subscriptions: a database follows publications of another server.

use super::object::kind_of;
use super::{Header, Object, Oid};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, record};

/// What a subscription is to do. How far it has got is the checkpoint of its job.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Subscription {
    pub header: Header,
    pub database: Oid,
    /// A connection string of libpq.
    pub connection: String,
    /// The slot on the publisher.
    pub slot: Option<String>,
    pub publications: Vec<String>,
    pub is_enabled: bool,
    pub is_binary: bool,
    /// Shown, and of no other use: a transaction becomes visible at its commit either way.
    pub is_streaming: bool,
    pub disables_on_error: bool,
    /// Shown, and of no other use: all commits are synchronous.
    pub synchronous_commit: String,
    /// The commit of a transaction that is to be left out; 0 for none.
    pub skip_lsn: u64,
    /// 0 while it has none.
    pub job: u64,
    /// `streaming = parallel`: shown, like `is_streaming`.
    pub is_parallel: bool,
    /// `origin = none`: the publisher leaves out what it has itself got by replication.
    pub skips_replicated: bool,
    /// The publisher keeps the slot on its standbys.
    pub has_failover: bool,
    /// `password_required = false`. As in PostgreSQL, it means nothing for a superuser's subscription.
    pub waives_password: bool,
    /// `run_as_owner = false`.
    pub runs_as_table_owner: bool,
    /// No transaction that commits at or after this position is applied for a while; 0 for none. Since cluster version 10.
    pub hold_lsn: u64,
    pub unknown: UnknownFields,
}
record!(Subscription {
    1: header,
    2: database,
    3: connection,
    4: slot,
    5: publications,
    6: is_enabled,
    7: is_binary,
    8: is_streaming,
    9: disables_on_error,
    10: synchronous_commit,
    11: skip_lsn,
    12: job,
    13: is_parallel,
    14: skips_replicated,
    15: has_failover,
    16: waives_password,
    17: runs_as_table_owner,
    18: hold_lsn,
});

impl Subscription {
    /// The beginning of the names that `sharddb import` gives.
    pub const IMPORT_PREFIX: &str = "sharddb_import_";

    /// True if `sharddb import` has made it.
    pub fn is_import(&self) -> bool {
        self.name.starts_with(Subscription::IMPORT_PREFIX)
    }
}

impl Object for Subscription {
    const CLASS: Oid = 6100;
    kind_of!(Subscription);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::Subscription, self.database, &self.name)]
    }
}
