//! The stretch of history that a call reads.

use crate::resolve::statement_context::StatementContext;
use base::Timestamp;
use base::oracle_time::{ClockSample, snapshot_at, wall_at};
use executor::ExecResult;
use replication::EPOCH_MICROS;
use txn::{Isolation, Txn};
use types::{Datum, SqlError, sqlstate};

/// Collection may pass a timestamp before it has heard that this is being read. So the oldest history is left out: a hundredth of
/// it, and no more than this.
const MARGIN_MILLIS_MAX: u64 = 5_000;

/// The commits above one timestamp, and at or below another. Their history is kept while this lives.
pub(super) struct Period {
    pub(super) after: Timestamp,
    pub(super) upto: Timestamp,
    samples: Vec<ClockSample>,
    _keeper: Txn,
}

/// What is known of the history that is kept.
struct Kept {
    oldest: Timestamp,
    drawn: Timestamp,
    samples: Vec<ClockSample>,
}

impl Period {
    /// From one time to another, both included. NULL stands for the beginning of the history, and for the present.
    pub(super) async fn between(
        view: &StatementContext,
        (since, until): (&Datum, &Datum),
    ) -> ExecResult<Period> {
        let kept = Kept::now(view).await?;
        let margin =
            (kept.drawn.millis().saturating_sub(kept.oldest.millis()) / 100).min(MARGIN_MILLIS_MAX);
        let beginning = Timestamp::new(kept.oldest.millis() + margin, 0).max(kept.oldest);

        // `now() - '1 hour'` is a moment too old by the time that it gets here.
        let after = match since {
            Datum::Timestamptz(time) => kept.snapshot(time.saturating_sub(1)),
            _ => beginning,
        };
        if after.millis() + margin < kept.oldest.millis() {
            let time = executor::errors::shown(
                since,
                types::SqlType::TIMESTAMPTZ,
                &view.shared.settings(),
            );
            return Err(forgotten(format!("no history is kept as far back as \"{time}\"")).into());
        }
        let after = if after < kept.oldest { beginning } else { after };

        // Nothing is older than the first sample of a new cluster. A read above the last draw would push all writers.
        let first = kept.samples.first().map(|own| Timestamp::from_micros(own.oracle).prev());
        let after = after.max(first.unwrap_or_default()).min(kept.drawn);
        let upto = match until {
            Datum::Timestamptz(time) => kept.snapshot(*time).min(kept.drawn),
            _ => kept.drawn,
        };
        Ok(kept.period(view, after, upto))
    }

    /// The one commit with an id.
    pub(super) async fn of_commit(view: &StatementContext, id: i64) -> ExecResult<Period> {
        let kept = Kept::now(view).await?;
        let commit = u64::try_from(id).map(Timestamp).ok().filter(|commit| *commit <= kept.drawn);
        let commit = commit.ok_or_else(|| no_commit(id))?;
        if commit <= kept.oldest {
            let message = format!("commit {id} does not exist, or its history is no longer kept");
            return Err(forgotten(message).into());
        }
        Ok(kept.period(view, commit.prev(), commit))
    }

    /// The first time at which `sharddb.read_at` shows a commit.
    pub(super) fn time_of(&self, commit: Timestamp) -> Datum {
        let wall = wall_at(&self.samples, commit);
        wall.map_or(Datum::Null, |wall| Datum::Timestamptz(wall as i64 - EPOCH_MICROS))
    }
}

impl Kept {
    async fn now(view: &StatementContext) -> ExecResult<Kept> {
        let client = view.shared.engine.client();
        let drawn = client.now().await?;
        let samples = client.clock_samples().await?;
        let oldest = client.safe_points().await?.of(Some(view.shared.database));
        Ok(Kept { oldest, drawn, samples })
    }

    /// The snapshot of a time. Before the first sample both clocks are taken to have run alike.
    fn snapshot(&self, time: i64) -> Timestamp {
        // No commit lies so far ahead, and `infinity` is no timestamp.
        let last = self.samples.last().map_or(0, |own| own.wall).max(self.drawn.millis() * 1000);
        let wall = (time.saturating_add(EPOCH_MICROS).max(0) as u64).min(2 * last);

        snapshot_at(&self.samples, wall).unwrap_or_else(|| {
            let earlier = |first: &ClockSample| first.oracle.saturating_sub(first.wall - wall);
            Timestamp::from_micros(self.samples.first().map_or(0, earlier))
        })
    }

    fn period(self, view: &StatementContext, after: Timestamp, upto: Timestamp) -> Period {
        Period { after, upto, samples: self.samples, _keeper: reader_at(view, after) }
    }
}

pub(super) fn reader_at(view: &StatementContext, at: Timestamp) -> Txn {
    let mut txn = view.shared.engine.client().begin(Isolation::RepeatableRead, true);
    txn.set_database(view.shared.database);
    txn.set_snapshot(at);
    txn
}

pub(super) fn no_commit(id: i64) -> SqlError {
    SqlError::new(
        sqlstate::UNDEFINED_OBJECT,
        format!("commit {id} does not exist in this database"),
    )
    .with_hint("sharddb.commits() lists the commits with their ids.")
}

fn forgotten(message: String) -> SqlError {
    SqlError::new(sqlstate::SNAPSHOT_TOO_OLD, message)
        .with_hint("The cluster setting gc.retention_ms says for how long it is kept.")
}
