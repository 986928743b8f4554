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
        substream => match subscription.is_streaming {
            is_on if !view.version.is_18() => yes(is_on),
            true => letter(if subscription.is_parallel { 'p' } else { 't' }),
            false => letter('f'),
        },
        subpasswordrequired => yes(!subscription.waives_password),
        subrunasowner => yes(!subscription.runs_as_table_owner),
        subfailover => yes(subscription.has_failover),
        suborigin => text(if subscription.skips_replicated { "none" } else { "any" }),
        subtwophasestate => letter('d'),
        subdisableonerr => yes(subscription.disables_on_error),
        subconninfo => text(&subscription.connection),
        subslotname => opt_text(subscription.slot.as_ref()),
        subsynccommit => text(&subscription.synchronous_commit),
        subpublications => texts(&subscription.publications),
    }
}
