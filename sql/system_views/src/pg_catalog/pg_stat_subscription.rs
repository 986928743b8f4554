//! `pg_stat_subscription`: how far subscriptions have got.

use crate::cell::{id, int4, moment, text};
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use catalog::Subscription;
use jobs::{Job, JobState};
use replication::Lsn;
use replication::subscription::Progress;
use sql::logical::functions::lsn;
use sql::resolve::statement_context::StatementContext;
use sql::state::errors::from_job;
use std::sync::Arc;
use types::{Datum, SqlResult};

source! {
    "pg_stat_subscription", Items::Later(subscriptions), |found: SubscriptionRow, view| {
        subid => id(found.0.oid),
        subname => text(&found.0.name),
        pid => if_working(found, int4(found.1.id % (1 << 31))),
        worker_type => if_working(found, text("apply")),
        leader_pid => Datum::Null,
        relid => Datum::Null,
        received_lsn => if_working(found, lsn(Lsn(found.2.applied))),
        last_msg_send_time => if_working(found, moment(found.2.heard / 1000)),
        last_msg_receipt_time => if_working(found, moment(found.2.heard / 1000)),
        latest_end_lsn => if_working(found, lsn(Lsn(found.2.applied))),
        latest_end_time => if_working(found, moment(found.2.heard / 1000)),
    }
}

pub(super) type SubscriptionRow = (Arc<Subscription>, Job, Progress);

fn if_working((_, job, progress): &SubscriptionRow, value: Datum) -> Datum {
    let is_working = job.state == JobState::Running && job.error.is_none() && progress.heard > 0;
    if is_working { value } else { Datum::Null }
}

pub(super) fn subscriptions<'a>(
    view: &'a StatementContext,
    _: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<SubscriptionRow>>> {
    let read = async move {
        let jobs = jobs::rows::active(view.shared.engine.client()).await?;
        let row = |subscription: &Arc<Subscription>| {
            let job =
                jobs.iter().find(|job| job.id == subscription.job).cloned().unwrap_or_default();
            job.checkpoint().map(|progress| (subscription.clone(), job, progress))
        };
        view.catalog.all::<Subscription>().map(row).collect::<jobs::JobResult<_>>()
    };
    Box::pin(async { read.await.map_err(from_job) })
}
