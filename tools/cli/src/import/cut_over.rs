//! The end of an import, and of the way back, while the source's writers are stopped.
//!
//! **One commit at the target is the switch.** Before it, the source has lost nothing and its writers may go on. What
//! comes after it can be repeated, and a later command does so.

use super::changes::Difference;
use super::compare::Table;
use super::follow::refuse;
use super::{Import, NAME, RELATIONS};
use crate::exit::{Failure, print_line};
use crate::remote::{Address, literal};
use std::collections::BTreeSet;
use std::time::Duration;
use types::SqlResult;

/// Definitions are listed again if reading rows has taken longer than this.
const LISTING_AGE_MAX: Duration = Duration::from_secs(10);

/// So many sequences are read or set in one transaction, which locks each of them.
const SEQUENCES_AT_ONCE: usize = 500;

impl Import {
    /// `way_back` is the address under which the old server is to subscribe.
    pub(super) async fn cut_over(&mut self, way_back: Option<&Address>) -> Result<(), Failure> {
        let summary = match self.reach_switch(way_back).await {
            Ok(summary) => summary,
            Err(failure) => {
                // The next command does the same, should this fail.
                if self.target.query("ROLLBACK").await.is_ok() {
                    let _ = self.resume().await;
                }
                let place = self.places()[0];
                return Err(Failure::new(format!(
                    "{failure}; nothing was switched, so the writers may go on {place}"
                )));
            }
        };
        self.target.query("COMMIT").await.map_err(|error| {
            Failure::new(format!(
                "{}; the switch may have been made: keep the writers stopped, and run this command again",
                error.message
            ))
        })?;

        self.finish().await?;
        if !self.state.is_analyzed {
            self.target.query("ANALYZE").await?;
        }
        print_line(&format!("the {} is complete; {summary}", self.move_name()));
        Ok(())
    }

    /// Does all but the commit of the switch. Answers what it has checked.
    async fn reach_switch(&mut self, way_back: Option<&Address>) -> Result<String, Failure> {
        self.check_no_open_writes().await?;
        let mut settled = self.settle().await?;
        refuse(&settled.obstacles)?;

        let (tables, last_change) = (self.tables().await?, settled.last_change.clone());
        let count = tables.iter().filter(|own| own.is_here).count();
        let read = tables.iter().filter(|own| self.needs_comparison(own)).count();
        let differing = self.compare_at_rest(&tables).await?;
        if !differing.is_empty() {
            self.check_rest(&last_change, &tables).await?;
            differing.iter().for_each(|line| print_line(line));
            return Err(Failure::new(format!(
                "{} of {count} tables differ; --recopy copies a table again",
                differing.len()
            )));
        }

        self.move_extension_rows().await?;
        for failure in self.refresh_stale_views().await? {
            match self.skips_unsupported {
                true => print_line(&format!("unsupported: {failure}")),
                false => return Err(failure),
            }
        }
        if settled.listed.elapsed() > LISTING_AGE_MAX {
            settled = self.settle().await?;
            refuse(&settled.obstacles)?;
        }

        let (sequences, jobs) = (self.set_sequences().await?, self.try_jobs().await?);
        if let Some(address) = way_back {
            self.open_way_back(address).await?;
        }
        self.check_rest(&last_change, &tables).await?;
        self.state.switch = Some(jobs);
        self.save().await?;
        self.begin_switch(&settled.deferred).await?;
        Ok(format!(
            "tables with equal checksums: {count}, of which compared just now: {read}; sequences: {sequences}"
        ))
    }

    /// Fails unless the source has stood still since the subscription's last change was this one.
    async fn check_rest(&mut self, last_change: &str, tables: &[Table]) -> Result<(), Failure> {
        // A transaction that ends between the two steps is found by the second.
        self.check_no_open_writes().await?;
        if let Some(complaint) = self.catch_up().await? {
            return Err(Failure::new(complaint));
        }
        match self.last_change().await? == last_change && self.tables().await? == tables {
            true => Ok(()),
            false => Err(self.not_stopped("tables have changed during this command")),
        }
    }

    /// A statement that is still running may have no transaction id yet: in PostgreSQL until its first row, and in the cluster
    /// until its commit. It has its table's lock from the start.
    async fn check_no_open_writes(&mut self) -> Result<(), Failure> {
        let open = format!(
            "SELECT 'process ' || pid FROM pg_stat_activity \
              WHERE datname = current_database() AND usesysid IS NOT NULL AND application_name <> 'sharddb import' \
                AND (backend_xid IS NOT NULL OR pid IN (SELECT pid FROM pg_locks WHERE mode = 'RowExclusiveLock' \
                  AND relation IN (SELECT c.oid FROM {RELATIONS} AND relkind IN ('r', 'p')))) \
            UNION ALL SELECT 'prepared ' || quote_literal(gid) FROM pg_prepared_xacts WHERE database = current_database()"
        );
        match &self.source.column(&open).await?[..] {
            [] => Ok(()),
            open => Err(self.not_stopped(&format!("transactions are open ({})", open.join(", ")))),
        }
    }

    fn not_stopped(&self, sign: &str) -> Failure {
        Failure::new(format!("the writers {} are not stopped: {sign}", self.places()[0]))
    }

    /// Ends the subscription, and adds the definitions that have waited for the rows.
    async fn begin_switch(&mut self, deferred: &[Difference]) -> Result<(), Failure> {
        self.target.query(&format!("BEGIN; {}; SAVEPOINT trial", self.unsubscribe())).await?;
        for statement in self.unpinning().await? {
            self.target.query(&statement).await?;
        }
        if self.is_back {
            let statement = self.read_only_default("RESET", "").await?;
            self.target.query(&statement).await?;
        }

        let mut obstacles = Vec::new();
        for own in deferred {
            if let Some(error) = self.try_out(own.script.as_deref().unwrap_or_default()).await? {
                let (label, place) = (&own.definition().label, self.places()[1]);
                obstacles.push(format!("differs: {label}: is refused {place}: {}", error.message));
            }
        }
        refuse(&obstacles)
    }

    /// What follows the switch. The publications go last, since they say that this is still to be done.
    pub(super) async fn finish(&mut self) -> Result<(), Failure> {
        let steps = async {
            self.move_jobs().await?;
            if !self.is_back {
                self.enable_way_back().await?;
            }
            self.clean_source().await
        };
        let outcome = steps.await;

        outcome.map_err(|error| {
            Failure::new(format!(
                "{}; the switch is made, so the writers may start {}, but run this command again to drop slot {}",
                error.message,
                self.places()[1],
                self.name
            ))
        })
    }

    /// Answers how many there are.
    pub(super) async fn set_sequences(&mut self) -> SqlResult<usize> {
        let query = format!("SELECT {NAME} FROM {RELATIONS} AND relkind = 'S'");
        let here: BTreeSet<String> = self.target.column(&query).await?.into_iter().collect();
        let mut names = self.source.column(&query).await?;
        names.retain(|name| here.contains(name));

        for some in names.chunks(SEQUENCES_AT_ONCE) {
            self.copy_sequences(some).await?;
        }
        Ok(names.len())
    }

    pub(super) async fn copy_sequences(&mut self, names: &[String]) -> SqlResult<()> {
        let read = |name: &String| format!("SELECT last_value, is_called FROM {name};");
        let read: String = names.iter().map(read).collect();
        let (there, here) = tokio::join!(self.source.rows(&read), self.target.rows(&read));
        let (there, here): (Vec<[String; 2]>, Vec<[String; 2]>) = (there?, here?);

        let mut set = String::new();
        for ((name, there), here) in names.iter().zip(there).zip(here) {
            if there != here {
                let [name, value, is_called] = [name, &there[0], &there[1]].map(|own| literal(own));
                set += &format!("SELECT setval({name}, {value}, {is_called});");
            }
        }
        self.target.query(&set).await.map(drop)
    }
}
