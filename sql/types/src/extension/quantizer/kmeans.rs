//! Lloyd's algorithm over codes.

use super::{Code, list_of, parts};

pub(super) const SAMPLES_PER_CENTRE: usize = 40;
const ROUNDS: usize = 8;

/// A step compares with about so many bytes of centres.
const STEP_BYTES: usize = 8 << 20;

#[derive(Default)]
pub(super) struct KMeans {
    sample: Vec<Code>,
    centres: Vec<u8>,
    /// For each centre, the sum of its vectors in this round, and their number.
    sums: Vec<(Vec<f32>, f32)>,
    /// Vectors that all rounds have assigned so far.
    done: usize,
}

impl KMeans {
    /// The sample has at least `count` codes.
    pub(super) fn new(sample: Vec<Code>, count: usize) -> KMeans {
        // In an order that has nothing to do with that of the rows.
        let mut sample: Vec<(u64, Code)> =
            (0u64..).map(|at| at.wrapping_mul(0x9e37_79b9_7f4a_7c15)).zip(sample).collect();
        sample.sort_unstable_by_key(|(place, _)| *place);
        let sample: Vec<Code> =
            sample.into_iter().map(|(_, code)| code).take(count * SAMPLES_PER_CENTRE).collect();

        let seeds = &sample[..count];
        let centres = seeds.iter().flat_map(|code| code.0.iter().copied()).collect();
        let sums = seeds.iter().map(|code| (vec![0.0; parts(&code.0).2.len()], 0.0)).collect();
        KMeans { sample, centres, sums, done: 0 }
    }

    /// False when there is no more to do.
    pub(super) fn step(&mut self) -> bool {
        for _ in 0..(STEP_BYTES / self.centres.len().max(1)).clamp(1, 1024) {
            if self.done >= ROUNDS * self.sample.len() {
                return false;
            }
            let code = &self.sample[self.done % self.sample.len()];
            let ((scale, _, values), (sum, count)) =
                (parts(&code.0), &mut self.sums[list_of(code, &self.centres)]);
            sum.iter_mut()
                .zip(values)
                .for_each(|(sum, value)| *sum += f32::from(*value as i8) * scale);
            *count += 1.0;

            self.done += 1;
            if self.done.is_multiple_of(self.sample.len()) {
                self.move_centres();
            }
        }
        true
    }

    fn move_centres(&mut self) {
        let bytes = self.centres.len() / self.sums.len();
        for (centre, (sum, count)) in
            self.centres.chunks_exact_mut(bytes).zip(&mut self.sums).filter(|(_, own)| own.1 > 0.0)
        {
            let mean: Vec<f32> = sum.iter_mut().map(|sum| std::mem::take(sum) / *count).collect();
            centre.copy_from_slice(&Code::of(&mean).0);
            *count = 0.0;
        }
    }

    /// The codes of the centres.
    pub(super) fn finish(self) -> Vec<u8> {
        self.centres
    }
}
