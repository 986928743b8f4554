//! `pg_subscription`: the subscriptions of all databases.

use crate::cell::{id, letter, opt_text, text, texts, yes};
use crate::source::{Items, source};
use catalog::Subscription;
use replication::Lsn;
use sql::logical::functions::lsn;
use std::sync::Arc;

source! {
    "pg_subscription",
    Items::Now(|view, _| view.catalog.all::<Subscription>().cloned().collect()),
    |subscription: Arc<Subscription>, view| {
        oid => id(subscription.oid),
        subdbid => id(subscription.database),
        subskiplsn => lsn(Lsn(subscription.skip_lsn)),
        subname => text(&subscription.name),
        subowner => id(subscription.owner),
        subenabled => yes(subscription.is_enabled),
        subbinary => yes(subscription.is_binary),
        substream => yes(subscription.is_streaming),
        subtwophasestate => letter('d'),
        subdisableonerr => yes(subscription.disables_on_error),
        subconninfo => text(&subscription.connection),
        subslotname => opt_text(subscription.slot.as_ref()),
        subsynccommit => text(&subscription.synchronous_commit),
        subpublications => texts(&subscription.publications),
    }
}
