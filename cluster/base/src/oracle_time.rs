//! The oracle's time, and how a time of the wall clock is translated into it.
//!
//! The oracle jumps only at a promotion: after a restart it goes on where it has stopped, and may need days to reach the wall
//! clock. So the leader of meta records a [`ClockSample`] whenever its course changes. From one sample to the next,
//! its time is given by [`follow`].

use crate::Timestamp;

/// The prefix of the settings that hold the samples. Their names sort by the oracle's time.
pub const CLOCK_SAMPLES: &str = ".clock.";

/// The oracle's time after `elapsed`: that of the wall clock, but at most a quarter slower or faster than real time.
pub fn follow(oracle: u128, elapsed: u128, wall: u128) -> u128 {
    wall.clamp(oracle + elapsed - elapsed / 4, oracle + elapsed + elapsed / 4)
}

/// Both clocks at one moment, in microseconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockSample {
    pub wall: u64,
    pub oracle: u64,
}

impl ClockSample {
    /// Reads a setting; `None` if it is no sample.
    pub fn from_setting(name: &str, value: &[u8]) -> Option<ClockSample> {
        let oracle = name.strip_prefix(CLOCK_SAMPLES)?.parse().ok()?;
        Some(ClockSample { wall: str::from_utf8(value).ok()?.parse().ok()?, oracle })
    }

    /// The name and the value of its setting.
    pub fn to_setting(self) -> (String, Vec<u8>) {
        (format!("{CLOCK_SAMPLES}{:020}", self.oracle), self.wall.to_string().into_bytes())
    }

    /// The oracle's time at a later time of the wall clock, if nothing changes its course; `None` for an earlier one.
    pub fn oracle_at(self, wall: u64) -> Option<u64> {
        let elapsed = wall.checked_sub(self.wall)?;
        follow(self.oracle.into(), elapsed.into(), wall.into()).try_into().ok()
    }
}

/// The snapshot that shows what was committed when the wall clock had this time; `None` before all samples. A time
/// that the clock has had twice means the later moment.
pub fn snapshot_at(samples: &[ClockSample], wall: u64) -> Option<Timestamp> {
    let at = samples.iter().rposition(|sample| sample.wall <= wall)?;
    let own = Timestamp::from_micros(samples[at].oracle_at(wall)?);

    // While no leader was there, the oracle stood still.
    let next =
        samples.get(at + 1).map_or(Timestamp::MAX, |next| Timestamp::from_micros(next.oracle));
    Some(own.min(Timestamp(next.0.saturating_sub(1))))
}

/// The inverse of [`snapshot_at`]: the first time of the wall clock whose snapshot has this timestamp.
pub fn wall_at(samples: &[ClockSample], at: Timestamp) -> Option<u64> {
    let sample = samples.iter().rfind(|sample| Timestamp::from_micros(sample.oracle) <= at)?;
    let elapsed = ((at.millis() + 1) * 1000).saturating_sub(sample.oracle);

    // The oracle goes at least three quarters as fast as the wall clock.
    let (mut low, mut high) = (sample.wall, sample.wall.saturating_add(2 * elapsed));
    while low < high {
        let middle = low + (high - low) / 2;
        match Timestamp::from_micros(sample.oracle_at(middle)?) < at {
            true => low = middle + 1,
            false => high = middle,
        }
    }
    Some(low)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000;

    fn millis_at(samples: &[(u64, u64)], wall: u64) -> Option<u64> {
        let sample = |(wall, oracle): &(u64, u64)| ClockSample {
            wall: wall * SECOND,
            oracle: oracle * SECOND,
        };
        let samples: Vec<_> = samples.iter().map(sample).collect();
        snapshot_at(&samples, wall * SECOND).map(Timestamp::millis)
    }

    #[test]
    fn a_night_without_a_leader_is_made_up_slowly() {
        let samples = [(100, 100), (1_000, 200)];
        assert_eq!(millis_at(&samples, 99), None);
        assert_eq!(millis_at(&samples, 150), Some(150_000));
        assert_eq!(millis_at(&samples, 900), Some(199_999));
        assert_eq!(millis_at(&samples, 1_400), Some(700_000));
        assert_eq!(millis_at(&samples, 9_000), Some(9_000_000));
    }

    #[test]
    fn a_clock_that_was_set_back_means_the_later_moment() {
        let samples = [(100, 100), (120, 160)];
        assert_eq!(millis_at(&samples, 110), Some(110_000));
        assert_eq!(millis_at(&samples, 140), Some(175_000));
    }

    #[test]
    fn timestamps_are_translated_back() {
        let samples = [(100, 100), (1_000, 200)]
            .map(|(wall, oracle)| ClockSample { wall: wall * SECOND, oracle: oracle * SECOND });
        for wall in [100 * SECOND, 150 * SECOND + 7, 1_400 * SECOND + 3, 9_000 * SECOND + 999] {
            assert_eq!(wall_at(&samples, snapshot_at(&samples, wall).unwrap()), Some(wall));
        }
        assert_eq!(wall_at(&samples, Timestamp(5)), None);
    }

    #[test]
    fn stored_samples_are_read() {
        let sample = ClockSample { wall: 17, oracle: 23 };
        assert_eq!(sample.to_setting(), (".clock.00000000000000000023".into(), b"17".into()));
        assert_eq!(ClockSample::from_setting(".clock.00000000000000000023", b"17"), Some(sample));
        assert_eq!(ClockSample::from_setting(".clock.x", b"17"), None);
    }
}
