//! `pg_stat_subscription_stats`: how many errors subscriptions have met.

use super::pg_stat_subscription::{SubscriptionRow, subscriptions};
use crate::cell::{id, int8, moment, text};
use crate::source::{Items, source};
use types::Datum;

source! {
    "pg_stat_subscription_stats", Items::Later(subscriptions), |found: SubscriptionRow, view| {
        subid => id(found.0.oid),
        subname => text(&found.0.name),
        apply_error_count => int8(found.2.apply_errors),
        sync_error_count => int8(found.2.sync_errors),
        stats_reset => if found.2.stats_reset == 0 { Datum::Null } else { moment(found.2.stats_reset / 1000) },
    }
}
