//! The rounds of an import while the source's writers run. They leave as little as possible for the cut-over.

use super::changes::{Difference, judge};
use super::{Import, Stage, connect_as_replica};
use crate::exit::{Failure, print_line};
use std::time::Duration;
use tokio::time::Instant;

/// One change may need another that comes later, or the rows of a new table.
const PASSES_MAX: usize = 5;

/// The pause between two rounds is at least this long, and ten times as long as listing both sides takes.
const PAUSE_MIN: Duration = Duration::from_secs(5);

/// Both sides after all was brought over that can be.
pub(super) struct Settled {
    /// Lines about what stops a cut-over.
    pub(super) obstacles: Vec<String>,
    /// What the switch has to make.
    pub(super) deferred: Vec<Difference>,
    /// [`Import::last_change`] before the definitions were listed.
    pub(super) last_change: String,
    pub(super) listed: Instant,
    is_stuck: bool,
    took: Duration,
}

impl Import {
    /// Runs rounds until the command is stopped, or another one ends the import.
    pub(super) async fn follow(&mut self) -> Result<(), Failure> {
        print_line(match self.is_back {
            true => {
                "The old server follows the cluster, also when this command is stopped. To go back, stop the cluster's writers and run it with --return."
            }
            false => {
                "The cluster follows the source, also when this command is stopped. To finish, stop the source's writers and run it with --cut-over."
            }
        });
        self.look_first().await?;
        self.unlock().await?;

        let is_back = self.is_back;
        loop {
            // The first copy may take days, and --abort should not have to wait for it. The round meets any error again.
            let _ = self.catch_up().await;
            match self.locked_round(is_back).await {
                Ok(Some(pause)) => tokio::time::sleep(pause).await,
                Ok(None) => break,
                Err(failure) => {
                    self.show(&format!("waiting: {failure}"));
                    self.reconnect().await;
                    tokio::time::sleep(PAUSE_MIN).await;
                }
            }
        }
        print_line("another command has made the cut-over, or has given up");
        Ok(())
    }

    /// Answers the pause before the next one, if there is one.
    async fn locked_round(&mut self, is_back: bool) -> Result<Option<Duration>, Failure> {
        self.lock().await?;
        if self.find().await? != Stage::Following || self.is_back != is_back {
            return Ok(None);
        }
        self.resume().await?;
        let settled = self.round().await?;

        let lines = match settled.obstacles.is_empty() {
            true => self.readiness().await?,
            false => settled.obstacles.join("\n"),
        };
        self.show(&lines);
        self.unlock().await?;
        Ok(Some(PAUSE_MIN.max(10 * settled.took)))
    }

    /// That also ends the transactions and frees the lock of the old sessions.
    async fn reconnect(&mut self) {
        if let Ok(source) = connect_as_replica(&self.from).await {
            std::mem::replace(&mut self.source, source).close().await;
        }
        if let Ok(target) = connect_as_replica(&self.to).await {
            std::mem::replace(&mut self.target, target).close().await;
        }
    }

    /// `--prepare`. A round that has read rows may have taken hours, so another one makes up for that time.
    pub(super) async fn prepare(&mut self) -> Result<(), Failure> {
        let known = self.state.compared.clone();
        let mut settled = self.round().await?;
        if settled.obstacles.is_empty() && self.state.compared != known {
            settled = self.round().await?;
        }
        refuse(&settled.obstacles)?;
        print_line(&self.readiness().await?);
        Ok(())
    }

    async fn round(&mut self) -> Result<Settled, Failure> {
        let mut settled = self.settle().await?;
        if settled.is_stuck {
            return Ok(settled);
        }
        settled.obstacles.extend(self.compare_online().await?);

        if !self.state.is_analyzed {
            self.target.query("ANALYZE").await?;
            self.state.is_analyzed = true;
        }
        let failures = self.refresh_stale_views().await?;
        if !self.skips_unsupported {
            settled.obstacles.extend(failures.iter().map(|failure| format!("differs: {failure}")));
        }

        // So the cut-over sets only those that are in use.
        self.set_sequences().await?;
        self.save().await?;
        Ok(settled)
    }

    async fn readiness(&mut self) -> Result<String, Failure> {
        let mut lines = String::new();
        for table in self.tables().await?.iter().filter(|own| self.needs_comparison(own)) {
            let reason = if table.is_followed {
                ""
            } else {
                ": it has no replica identity that can be published"
            };
            lines += &format!(
                "note: all rows of {} will be compared while the writers are stopped{reason}\n",
                table.name
            );
        }
        let step = if self.is_back { "--return" } else { "--cut-over" };
        Ok(format!("{lines}following: caught up and compared; ready for {step}"))
    }

    /// Learns how the target spells what the start has made, before anyone else changes it.
    async fn look_first(&mut self) -> Result<(), Failure> {
        if self.state.is_fresh {
            let (there, here) = self.list_both().await?;
            judge(&mut self.state, (&there, &here), &[]);
            self.save().await?;
        }
        Ok(())
    }

    /// Catches up, and brings the source's changes of definitions and its new tables over.
    pub(super) async fn settle(&mut self) -> Result<Settled, Failure> {
        self.look_first().await?;
        let mut passes = 0;
        loop {
            let mut obstacles = self.align_tables().await?;
            let mut stuck = self.catch_up().await?;
            let (last_change, listed) = (self.last_change().await?, Instant::now());
            let (there, here) = self.list_both().await?;
            let accepted = std::mem::take(&mut self.accepted);
            let mut differences = judge(&mut self.state, (&there, &here), &accepted);

            // A table is dropped or constrained only behind the last change that the source has made before it did so.
            let mut goes_on = false;
            if passes < PASSES_MAX && differences.iter().any(Difference::is_due) {
                if stuck.is_none() {
                    stuck = self.catch_up().await?;
                }
                goes_on =
                    self.bring_over(&mut differences, (&there, &here), stuck.is_some()).await?;
            }
            self.save().await?;
            if goes_on {
                passes += 1;
                continue;
            }

            let (deferred, named): (Vec<_>, Vec<_>) =
                differences.into_iter().partition(Difference::is_deferred);
            obstacles.extend(named.iter().map(|own| own.describe(self.places())));
            let (is_stuck, took) = (stuck.is_some(), listed.elapsed());
            obstacles.extend(stuck);
            return Ok(Settled { obstacles, deferred, last_change, listed, is_stuck, took });
        }
    }
}

/// Prints the obstacles, and fails if there are any.
pub(super) fn refuse(obstacles: &[String]) -> Result<(), Failure> {
    obstacles.iter().for_each(|line| print_line(line));
    match obstacles.len() {
        0 => Ok(()),
        count => Err(Failure::new(format!(
            "both sides are not equal yet, for the reasons above ({count}); --accept lets an object differ, and --recopy copies a table again"
        ))),
    }
}
