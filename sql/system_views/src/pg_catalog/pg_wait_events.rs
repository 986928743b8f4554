//! `pg_wait_events`: those that `pg_stat_activity` can show.

use crate::cell::text;
use crate::source::{Items, source};

const EVENTS: [[&str; 3]; 5] = [
    ["Client", "ClientRead", "Waiting to read data from the client"],
    ["IPC", "ClusterRequest", "Waiting for the answer of a range or of meta"],
    ["Lock", "advisory", "Waiting to acquire an advisory user lock"],
    ["Lock", "relation", "Waiting to acquire a lock on a relation"],
    ["Lock", "transactionid", "Waiting for a transaction to finish"],
];

source! {
    "pg_wait_events", Items::Now(|_, _| EVENTS.to_vec()), |event: [&'static str; 3], view| {
        r#type => text(event[0]),
        name => text(event[1]),
        description => text(event[2]),
    }
}
