//! A session's numbers for `random()`.
//!
//! Each session has a sequence of splitmix64 to itself. After `setseed` it uses PostgreSQL's generator, xoroshiro128**, so that
//! a script which makes test data from a seed gets the same data on both servers.

/// How far splitmix64 usually goes each time.
const STEP: u64 = 0x9e37_79b9_7f4a_7c15;

#[derive(Clone, Copy)]
pub(crate) struct Random {
    state: u64,
    step: u64,
    /// The state of xoroshiro128**.
    seeded: Option<[u64; 2]>,
}

impl Random {
    /// Starts the sequence that belongs to two seeds.
    pub(crate) fn new(seed: u64, mut sequence: u64) -> Random {
        Random { state: seed, step: splitmix64(&mut sequence, STEP) | 1, seeded: None }
    }

    /// Starts again, from a number between -1 and 1.
    pub(crate) fn seed(&mut self, seed: f64) {
        let mut state = (((1u64 << 52) - 1) as f64 * seed) as i64 as u64;
        self.seeded = Some([splitmix64(&mut state, STEP), splitmix64(&mut state, STEP)]);
    }

    pub(crate) fn is_seeded(&self) -> bool {
        self.seeded.is_some()
    }

    /// After `setseed`, the next attempt of a statement gets the same numbers.
    pub(crate) fn return_to(&mut self, former: Random) {
        self.seeded = former.seeded;
    }

    /// The next 64 bits.
    pub(crate) fn next(&mut self) -> u64 {
        let Some([first, second]) = self.seeded else { return self.next_unseeded() };
        let mixed = first ^ second;
        self.seeded = Some([first.rotate_left(24) ^ mixed ^ (mixed << 16), mixed.rotate_left(37)]);
        first.wrapping_mul(5).rotate_left(7).wrapping_mul(9)
    }

    /// 64 bits that neither follow from `setseed` nor change what follows from it.
    pub(crate) fn next_unseeded(&mut self) -> u64 {
        splitmix64(&mut self.state, self.step)
    }
}

fn splitmix64(state: &mut u64, step: u64) -> u64 {
    *state = state.wrapping_add(step);
    let mut z = *state;
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}
