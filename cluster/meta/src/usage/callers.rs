//! Finds the gateway from which most transactions of a range come, and the node that draws most timestamps.

use super::DECAY;
use base::NodeId;
use std::collections::BTreeMap;

/// Transactions in a burst are not independent, so a period counts as so many at most.
const PERIOD_SAMPLE_MAX: f64 = 16.0;
/// Older transactions give way to keep the sample this small.
const SAMPLE_MAX: f64 = 64.0;
/// A gateway with a lower count is forgotten.
const COUNT_MIN: f64 = 0.25;

/// A gateway has to call in so many periods: a short burst can touch two.
const PERIODS_MIN: u32 = 3;

/// The shares at which a gateway becomes dominant, and stays so.
const SHARE_TO_WIN: f64 = 0.6;
const SHARE_TO_KEEP: f64 = 0.55;

/// The least log-likelihood ratio. By the Chernoff bound, chance reaches it with a probability below `e^-7`.
const EVIDENCE_MIN: f64 = 7.0;

/// A change of meta's leader holds up every draw. It takes so many draws a second, in so many periods in a row.
const DRAWS_MIN: f64 = 10.0;
const DRAW_PERIODS_MIN: u32 = 10;

/// The gateways of one range.
#[derive(Debug, Default)]
pub(super) struct Callers {
    gateways: BTreeMap<NodeId, Gateway>,
    dominant: Option<NodeId>,
}

#[derive(Debug, Default)]
struct Gateway {
    /// Its transactions in this period, and in the sample of earlier ones.
    fresh: f64,
    count: f64,
    periods: u32,
}

impl Callers {
    pub(super) fn add(&mut self, gateway: NodeId, count: u64) {
        self.gateways.entry(gateway).or_default().fresh += count as f64;
    }

    /// Moves the period's transactions into the sample.
    pub(super) fn end_period(&mut self) {
        let fresh: f64 = self.gateways.values().map(|own| own.fresh).sum();
        let weight = PERIOD_SAMPLE_MAX / fresh.max(PERIOD_SAMPLE_MAX);
        let decay = DECAY.min(1.0 - fresh * weight / SAMPLE_MAX);
        self.gateways.retain(|_, own| {
            let fresh = std::mem::take(&mut own.fresh);
            own.count = own.count * decay + fresh * weight;
            own.periods = own.periods.saturating_add(u32::from(fresh > 0.0));
            fresh > 0.0 || own.count >= COUNT_MIN
        });
    }

    pub(super) fn counts(&self) -> impl Iterator<Item = (NodeId, f64)> {
        self.gateways.iter().map(|(node, own)| (*node, own.count))
    }

    /// Tests the busiest gateway against the hypothesis that it has only its `usual` share, as of all ranges.
    pub(super) fn decide(&mut self, usual: impl Fn(NodeId) -> f64) {
        let all: f64 = self.counts().map(|(_, count)| count).sum();
        let busiest = self.gateways.iter().max_by(|a, b| a.1.count.total_cmp(&b.1.count));

        self.dominant = busiest.and_then(|(node, own)| {
            // A gateway that has most of everything only has to prove a majority.
            let (share, expected) = (own.count / all, usual(*node).clamp(0.25, 0.5));
            let wins = share >= SHARE_TO_WIN
                && own.periods >= PERIODS_MIN
                && all * divergence(share, expected) >= EVIDENCE_MIN;
            (wins || (self.dominant == Some(*node) && share >= SHARE_TO_KEEP)).then_some(*node)
        });
    }

    pub(super) fn dominant(&self) -> Option<NodeId> {
        self.dominant
    }

    /// True if there are transactions, and no gateway has the share of a dominant one.
    pub(super) fn is_shared(&self) -> bool {
        let all: f64 = self.counts().map(|(_, count)| count).sum();
        all > 0.0 && self.counts().all(|(_, count)| count < all * SHARE_TO_WIN)
    }
}

/// The Kullback-Leibler divergence of two Bernoulli distributions.
fn divergence(found: f64, expected: f64) -> f64 {
    let term = |p: f64, q: f64| if p > 0.0 { p * (p / q).ln() } else { 0.0 };
    term(found, expected) + term(1.0 - found, 1.0 - expected)
}

/// The draws of timestamps, by node.
#[derive(Debug, Default)]
pub(super) struct Draws {
    fresh: BTreeMap<NodeId, u64>,
    /// The node that has had two thirds of them, and in how many periods.
    streak: Option<(NodeId, u32)>,
    /// For how many periods none has.
    shared_periods: u32,
}

impl Draws {
    pub(super) fn add(&mut self, node: NodeId, count: u64) {
        *self.fresh.entry(node).or_default() += count;
    }

    pub(super) fn end_period(&mut self, seconds: f64) {
        let fresh = std::mem::take(&mut self.fresh);
        let least = (fresh.values().sum::<u64>() as f64 * 2.0 / 3.0).max(DRAWS_MIN * seconds);
        self.streak =
            fresh.into_iter().find(|(_, count)| *count as f64 >= least).map(|(node, _)| {
                let before =
                    self.streak.filter(|(last, _)| *last == node).map_or(0, |(_, periods)| periods);
                (node, before.saturating_add(1))
            });
        self.shared_periods =
            if self.streak.is_some() { 0 } else { self.shared_periods.saturating_add(1) };
    }

    pub(super) fn is_shared(&self) -> bool {
        self.shared_periods >= DRAW_PERIODS_MIN
    }

    pub(super) fn dominant(&self) -> Option<NodeId> {
        self.streak.filter(|(_, periods)| *periods >= DRAW_PERIODS_MIN).map(|(node, _)| node)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn period(callers: &mut Callers, counts: [u64; 3]) -> Option<u64> {
        (1..).zip(counts).for_each(|(node, count)| callers.add(NodeId(node), count));
        callers.end_period();
        callers.decide(|_| 1.0 / 3.0);
        callers.dominant().map(|node| node.0)
    }

    #[test]
    fn few_transactions_add_up() {
        let mut callers = Callers::default();
        assert_eq!([(); 4].map(|()| period(&mut callers, [0, 2, 0])), [None, None, None, Some(2)]);
        assert!(
            (0..50).all(|_| period(&mut callers, [0; 3]) == Some(2)),
            "a pause changes nothing"
        );
    }

    #[test]
    fn a_burst_proves_nothing_and_a_lasting_change_does() {
        let mut callers = Callers::default();
        assert!((0..2).all(|_| period(&mut callers, [9000, 0, 0]).is_none()));
        assert!((0..50).all(|_| period(&mut callers, [9000, 0, 0]) == Some(1)));
        assert_eq!(
            [(); 4].map(|()| period(&mut callers, [0, 0, 500])),
            [Some(1), Some(1), None, Some(3)]
        );
    }

    #[test]
    fn chance_makes_no_gateway_dominant() {
        let mut state = 1_u64;
        for rate in [1, 3, 16, 100] {
            let mut callers = Callers::default();
            for _ in 0..10_000 {
                let mut counts = [0; 3];
                for _ in 0..rate {
                    state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                    counts[(state >> 33) as usize % 3] += 1;
                }
                assert_eq!(period(&mut callers, counts), None, "{rate} a period");
            }
        }
    }
}
