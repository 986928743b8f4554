//! The requests a second of one range: a moving average that starts anew when the load has clearly changed.

use super::DECAY;
use std::cmp::Ordering;

/// Requests come in transactions of about so many, which multiplies the variance of their count.
const DISPERSION: f64 = 8.0;

/// A period is an outlier beyond this factor from the average, and two standard deviations.
const CHANGE: f64 = 1.5;

#[derive(Debug, Default)]
pub(super) struct LoadEstimate {
    requests: f64,
    seconds: f64,
    /// The side, the requests and the seconds of the last period, if it was an outlier.
    outlier: Option<(Ordering, f64, f64)>,
}

impl LoadEstimate {
    /// Adds a period. One outlier is clamped; two on the same side replace all earlier periods.
    pub(super) fn add(&mut self, requests: f64, seconds: f64) {
        let usual = self.rate().map(|rate| clamped(requests, rate * seconds));
        let side = usual.map_or(Ordering::Greater, |usual| requests.total_cmp(&usual));

        if let Some((_, before, lasted)) = self.outlier.take().filter(|last| last.0 == side) {
            // Only what lasts counts, so neither may be far above the other.
            let first = before.min(clamped(before, requests / seconds * lasted));
            let second = requests.min(clamped(requests, before / lasted * seconds));
            (self.requests, self.seconds) = (first + second, lasted + seconds);
            return;
        }

        self.outlier = side.is_ne().then_some((side, requests, seconds));
        if let Some(usual) = usual {
            self.requests = self.requests * DECAY + usual;
            self.seconds = self.seconds * DECAY + seconds;
        }
    }

    /// `None` before the second period has ended.
    pub(super) fn rate(&self) -> Option<f64> {
        (self.seconds > 0.0).then(|| self.requests / self.seconds)
    }

    /// That of the rate.
    pub(super) fn variance(&self) -> f64 {
        self.rate().map_or(0.0, |rate| DISPERSION * rate / self.seconds)
    }
}

/// The nearest count that is no outlier.
fn clamped(count: f64, expected: f64) -> f64 {
    let noise = 2.0 * (DISPERSION * expected).sqrt();
    count.clamp(expected / CHANGE - noise, expected * CHANGE + noise + DISPERSION)
}
