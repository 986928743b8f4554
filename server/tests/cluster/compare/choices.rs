//! The decisions behind a random statement.
//!
//! A generator asks for one number after the other. In the first run chance answers and the numbers
//! are kept; a statement is made again from its numbers. 0 always stands for the simplest choice,
//! and 0 is the answer when the numbers are used up. So a statement becomes simpler when numbers
//! are taken away or lowered, whatever grammar asks for them.

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// The numbers, and how far they are used.
pub(super) struct Choices {
    made: Vec<u32>,
    used: usize,
    chance: Option<ChaCha8Rng>,
}

impl Choices {
    /// Decided by chance.
    pub(super) fn random(seed: u64) -> Choices {
        Choices { made: Vec::new(), used: 0, chance: Some(ChaCha8Rng::seed_from_u64(seed)) }
    }

    /// Decided before.
    pub(super) fn again(made: Vec<u32>) -> Choices {
        Choices { made, used: 0, chance: None }
    }

    /// The numbers that were chosen.
    pub(super) fn made(&self) -> Vec<u32> {
        self.made[..self.used.min(self.made.len())].to_vec()
    }

    /// A number below `count`.
    pub(super) fn below(&mut self, count: usize) -> usize {
        let last = count.saturating_sub(1);
        let choice = match (self.made.get(self.used), &mut self.chance) {
            (Some(made), _) => *made as usize,
            (None, Some(chance)) => {
                let drawn = chance.random_range(0..=last);
                self.made.push(drawn as u32);
                drawn
            }
            (None, None) => 0,
        };
        self.used += 1;
        choice.min(last)
    }

    /// One of these.
    pub(super) fn one_of<T: Copy>(&mut self, options: &[T]) -> T {
        options[self.below(options.len())]
    }

    /// True with this probability, in percent; false is the simpler choice.
    pub(super) fn chance(&mut self, percent: usize) -> bool {
        self.below(100) >= 100 - percent
    }
}

/// Simpler variants of some decisions, the boldest first.
pub(super) fn simpler(made: &[u32]) -> Vec<Vec<u32>> {
    let mut variants = Vec::new();
    let mut length = made.len().next_power_of_two();
    while length > 0 {
        for start in (0..made.len()).step_by(length) {
            let end = (start + length).min(made.len());
            variants.push([&made[..start], &made[end..]].concat());
            if made[start..end].iter().any(|choice| *choice > 0) {
                let zeros = vec![0; end - start];
                variants.push([&made[..start], &zeros, &made[end..]].concat());
            }
        }
        length /= 2;
    }
    for (at, choice) in made.iter().enumerate().filter(|(_, choice)| **choice > 1) {
        let mut lower = made.to_vec();
        lower[at] = choice / 2;
        variants.push(lower);
    }
    variants
}
