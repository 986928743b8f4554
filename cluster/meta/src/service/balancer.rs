//! The loop that carries out what placement decides, on the leader of meta, and records it.

use super::MetaService;
use crate::placement::{Pending, Reason};
use base::placement::{Action, Event, EventKind, Step};
use base::{BoxFuture, KvError, KvResult, MonoTime, RangeId, Span};
use futures::StreamExt;
use futures::future::{Either, select};
use futures::stream::FuturesUnordered;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// A step that has ended makes room for another: the next round comes this soon.
const HASTE: Duration = Duration::from_millis(100);
/// After a step, its range rests until its leader's report has surely arrived.
const REST: Duration = Duration::from_secs(2);
/// After one that has failed, it rests longer.
const REST_AFTER_FAILURE: Duration = Duration::from_secs(5);

/// A cluster at rest waits so many times as long as it takes to plan a round.
const IDLE_SHARE: u32 = 500;
const IDLE_MAX: Duration = Duration::from_secs(10);

/// What has become of the latest step of a range.
enum Stage {
    Running,
    Done { until: MonoTime },
    Failed { until: MonoTime },
}

impl MetaService {
    /// Repairs, splits and balances whenever this process leads, in a round `every` so often. `carry_out`
    /// takes a step of a range, and answers false if there was nothing to do. `is_empty` probes an index.
    /// `report` hears of each round and step.
    pub async fn keep_placement(
        self: Arc<Self>,
        every: Duration,
        carry_out: impl Fn(Step) -> BoxFuture<'static, KvResult<bool>>,
        is_empty: impl Fn(Span) -> BoxFuture<'static, bool>,
        report: impl Fn(KvResult<()>),
    ) {
        let mut steps: BTreeMap<RangeId, (Step, Stage)> = BTreeMap::new();
        let mut running = FuturesUnordered::new();
        // The ranges in which the last look for a cut was in vain: their epochs, and how long they have rested.
        let mut uncut: BTreeMap<RangeId, (u64, Duration)> = BTreeMap::new();
        loop {
            let observed =
                self.observe_commits().await.and(self.follow_tablespaces(&is_empty).await);
            let begun = self.clock.now();
            let planned = self.next_steps(&mut steps);
            let idle = if steps.is_empty() && planned.is_empty() {
                self.clock.now().since(begun) * IDLE_SHARE
            } else {
                every
            };
            for (step, reason) in planned {
                let work = match step.range {
                    RangeId::META => self.change_meta(&step),
                    _ => carry_out(step.clone()),
                };
                steps.insert(step.range, (step.clone(), Stage::Running));
                running.push(async move { (work.await, step, reason) });
            }

            self.begin_probes(&is_empty);
            report(observed);

            let mut next =
                self.clock.now() + idle.min(IDLE_MAX).min(self.load_window() / 3).max(every);
            while self.clock.now() < next {
                let pause = self.clock.sleep(next.since(self.clock.now()));
                if running.is_empty() {
                    pause.await;
                    break;
                }
                let Either::Left((Some((outcome, step, reason)), _)) =
                    select(running.next(), pause).await
                else {
                    break;
                };

                let stage = self.stage_after(&step, &outcome, &mut uncut);
                report(outcome.clone().map(drop));
                self.record(&step, reason, outcome).await;
                steps.insert(step.range, (step, stage));
                next = next.min(self.clock.now() + HASTE);
            }
        }
    }

    fn stage_after(
        &self,
        step: &Step,
        outcome: &KvResult<bool>,
        uncut: &mut BTreeMap<RangeId, (u64, Duration)>,
    ) -> Stage {
        let before = uncut.remove(&step.range).filter(|(epoch, _)| *epoch == step.epoch);
        let rest = match outcome {
            Ok(true) => return Stage::Done { until: self.clock.now() + REST },
            Err(KvError::StaleEpoch { .. } | KvError::NotLeader { .. }) => REST,
            Err(_) => REST_AFTER_FAILURE,

            // It may only have waited for a flush or for samples. But a range that is to stay whole never has a cut.
            Ok(false) => {
                let rest = before
                    .map_or(REST / 2, |(_, rest)| (rest * 2).min(self.load_window().max(REST)));
                uncut.insert(step.range, (step.epoch, rest));
                rest
            }
        };
        Stage::Failed { until: self.clock.now() + rest }
    }

    /// Forgets the steps whose rest is over, and plans.
    fn next_steps(&self, steps: &mut BTreeMap<RangeId, (Step, Stage)>) -> Vec<(Step, Reason)> {
        let (now, mut pending) = (self.clock.now(), Pending::default());
        steps.retain(|_, (step, stage)| {
            match stage {
                Stage::Done { until } | Stage::Failed { until } if *until <= now => return false,
                Stage::Running => pending.running.push(step.clone()),
                Stage::Done { .. } => pending.done.push(step.clone()),
                Stage::Failed { .. } => pending.note_failure(step),
            }
            true
        });

        match self.layout() {
            Ok(_) if self.awaits_rules() => Vec::new(),
            Ok(layout) => self.plan_colocated(layout, &self.goal(), &pending),
            Err(_) => Vec::new(),
        }
    }

    fn change_meta(&self, step: &Step) -> BoxFuture<'static, KvResult<bool>> {
        if let Action::Transfer(target) = step.action {
            let transfer = self.group.transfer_leader(target);
            return Box::pin(async move { transfer.await.map(|()| true) });
        }
        let Action::Change { add, remove } = step.action.clone() else {
            return Box::pin(std::future::ready(Ok(false)));
        };
        let change = self.group.change_replicas(add, remove);
        Box::pin(async move { change.await.map(|_| true) })
    }

    /// Records a step, unless it has found its range in another state than expected and done nothing.
    async fn record(&self, step: &Step, reason: Reason, outcome: KvResult<bool>) {
        let error = match outcome {
            Ok(true) => None,
            Ok(false) | Err(KvError::StaleEpoch { .. } | KvError::NotLeader { .. }) => return,
            Err(error) => Some(error.to_string()),
        };

        let (action, reason) = (step.action.to_string(), reason.to_string());
        let event = Event::new(EventKind::Range, self.clock.wall_millis(), action, reason);

        // If this process leads no more, the step goes unrecorded.
        let _ = self.record_event(Event { range: step.range, error, ..event }).await;
    }
}
