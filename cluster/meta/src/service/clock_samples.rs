//! Records how the oracle's time relates to the wall clock: see [`base::oracle_time`].

use super::MetaService;
use crate::command::Command;
use base::oracle_time::{CLOCK_SAMPLES, ClockSample};
use base::{KvResult, Timestamp};
use std::sync::Arc;
use std::time::Duration;

/// Time between two looks at the clocks. After a jump of the wall clock, and in a term that is shorter, translations
/// may be wrong for so long.
const EVERY: Duration = Duration::from_millis(250);

/// The oracle may be so many microseconds off its recorded course.
const TOLERANCE: u64 = 1_000;

/// Most samples that are kept.
const SAMPLES_MAX: usize = 1_000;

impl MetaService {
    /// Keeps the samples up to date whenever this process leads. Reports each round, and never returns.
    pub async fn keep_clock_samples(self: Arc<Self>, report: impl Fn(KvResult<()>)) {
        loop {
            self.clock.sleep(EVERY).await;
            // After a failure the next round or the next leader does it.
            let outcome = match self.group.lead(self.clock.now()) {
                Ok(term) => self.record_clocks(term).await,
                Err(_) => Ok(()),
            };
            report(outcome);
        }
    }

    /// Records the begin of the term, and the present if the last sample does not lead to it.
    pub(super) async fn record_clocks(&self, term: u64) -> KvResult<()> {
        if let Some(first) = self.in_term(term, |leading| leading.first_sample)? {
            self.record_sample(first).await?;
            self.in_term(term, |leading| leading.first_sample = None)?;
        }

        let samples = self.clock_samples();
        let Some(now) = self.oracle.sample(self.clock.wall_micros(), self.clock.now()) else {
            return Ok(());
        };
        let expected = samples.last().and_then(|last| last.oracle_at(now.wall));
        if expected.is_none_or(|expected| expected.abs_diff(now.oracle) > TOLERANCE) {
            self.record_sample(now).await?;
        }

        // The oldest one is of no use once the history that is kept begins after the next.
        let safe_point = self.safe_points(self.clock.now()).lowest();
        if let [oldest, next, ..] = samples[..]
            && (Timestamp::from_micros(next.oracle) <= safe_point || samples.len() > SAMPLES_MAX)
        {
            self.propose(Command::SetSetting { name: oldest.to_setting().0, value: None }).await?;
        }
        Ok(())
    }

    async fn record_sample(&self, sample: ClockSample) -> KvResult<()> {
        let (name, value) = sample.to_setting();
        self.propose(Command::SetSetting { name, value: Some(value.into()) }).await.map(drop)
    }

    fn clock_samples(&self) -> Vec<ClockSample> {
        self.view.read(|state| {
            let later = state.settings.range(CLOCK_SAMPLES.to_owned()..);
            later.map_while(|(name, value)| ClockSample::from_setting(name, value)).collect()
        })
    }
}
