//! Two levels of centres, for more lists than whole centres allow in a descriptor.
//!
//! ```text
//! tree   parents (u16) | for each, the number behind its last list (u16) | the code of each parent | the code of each leaf
//! ```
//!
//! A vector belongs to its nearest parent, and there to the leaf that is nearest to its *residual*, its difference from that
//! parent. Residuals are projected to [`PROJECTED_MAX`] dimensions, so the size of a leaf does not grow with that of the vectors.

use super::kmeans::{KMeans, SAMPLES_PER_CENTRE};
use super::{CENTRE_BYTES_MAX, Code, HEAD_BYTES, Metric, SAMPLE_BYTES_MAX, list_of, parts};
use std::collections::VecDeque;
use std::ops::Range;

/// A part of the stored form.
const PROJECTED_MAX: usize = 256;

const LEAF_BYTES_MAX: usize = 4 << 20;
const PARENTS_MAX: usize = 1024;
const LEAVES_PER_PARENT_MIN: usize = 4;

/// A search ranks so many leaves for each list that it reads.
const RANKED_PER_PROBE: usize = 8;

fn leaf_bytes(dimensions: usize) -> usize {
    HEAD_BYTES + dimensions.min(PROJECTED_MAX)
}

/// Rounding may add a list for each parent.
pub(super) fn lists_max(dimensions: usize) -> usize {
    (LEAF_BYTES_MAX / leaf_bytes(dimensions)).min(usize::from(u16::MAX) - PARENTS_MAX)
}

pub(super) fn parents_for(lists: usize, dimensions: usize) -> usize {
    let fitting = CENTRE_BYTES_MAX / (HEAD_BYTES + dimensions);
    (lists / LEAVES_PER_PARENT_MIN).min(fitting).min(PARENTS_MAX)
}

/// A count sketch: each dimension is added to one of fewer with a pseudorandom sign, which keeps distances on average.
fn project(code: &[u8]) -> Vec<f32> {
    let (scale, _, values) = parts(code);
    let mut sums = vec![0_i32; values.len().min(PROJECTED_MAX)];
    let mut random = 1_u32;
    for chunk in values.chunks(PROJECTED_MAX) {
        for (sum, value) in sums.iter_mut().zip(chunk) {
            random = random.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            *sum += i32::from(*value as i8) * (((random as i32) >> 31) | 1);
        }
    }
    sums.into_iter().map(|sum| sum as f32 * scale).collect()
}

fn residual(projected: &[f32], parent: &[u8]) -> Code {
    let mut numbers = project(parent);
    numbers.iter_mut().zip(projected).for_each(|(number, own)| *number = own - *number);
    Code::of(&numbers)
}

/// The nearest parent, and the residual.
fn descend(code: &Code, parents: &[u8]) -> (usize, Code) {
    let (at, bytes) = (list_of(code, parents), code.0.len());
    (at, residual(&project(&code.0), &parents[at * bytes..][..bytes]))
}

#[derive(Clone, Copy)]
pub(super) struct Tree<'a> {
    ends: &'a [[u8; 2]],
    parents: &'a [u8],
    leaves: &'a [u8],
    leaf_bytes: usize,
}

impl<'a> Tree<'a> {
    pub(super) fn of(bytes: &'a [u8], dimensions: usize) -> Option<Tree<'a>> {
        let (count, rest) = bytes.split_first_chunk::<2>()?;
        let count = usize::from(u16::from_be_bytes(*count));
        let (ends, rest) = rest.split_at_checked(2 * count)?;
        let (parents, leaves) = rest.split_at_checked(count * (HEAD_BYTES + dimensions))?;
        let (ends, leaf_bytes) = (ends.as_chunks::<2>().0, leaf_bytes(dimensions));
        (count > 0).then_some(Tree { ends, parents, leaves, leaf_bytes })
    }

    pub(super) fn lists(self) -> usize {
        self.leaves.len() / self.leaf_bytes
    }

    fn lists_of(self, parent: usize) -> Range<u16> {
        let end = |at: usize| u16::from_be_bytes(self.ends[at]);
        parent.checked_sub(1).map_or(0, end)..end(parent)
    }

    fn leaves_of(self, parent: usize) -> &'a [u8] {
        let lists = self.lists_of(parent);
        let [start, end] = [lists.start, lists.end].map(|at| usize::from(at) * self.leaf_bytes);
        self.leaves.get(start..end).unwrap_or_default()
    }

    pub(super) fn list_of(self, code: &Code) -> usize {
        let (parent, residual) = descend(code, self.parents);
        usize::from(self.lists_of(parent).start) + list_of(&residual, self.leaves_of(parent))
    }

    /// See [`super::Quantizer::lists_near`]. The metric is the Euclidean one or the inner product.
    pub(super) fn lists_near(
        self,
        metric: Metric,
        code: &Code,
        probes: usize,
    ) -> (Vec<u16>, usize) {
        let parents = self.parents.chunks_exact(code.0.len()).enumerate();
        let mut parents: Vec<(f32, usize, &[u8])> =
            parents.map(|(at, parent)| (metric.between(code, parent), at, parent)).collect();
        parents.sort_by(|a, b| a.0.total_cmp(&b.0));

        // The distance to a parent is exact. Only what a leaf adds to it is estimated.
        let projected = project(&code.0);
        let (mut ranked, mut rest) = (Vec::<(f32, u16)>::new(), Vec::<u16>::new());
        for &(distance, at, parent) in &parents {
            if ranked.len() > probes.saturating_mul(RANKED_PER_PROBE) {
                rest.extend(self.lists_of(at));
                continue;
            }
            let query = match metric {
                Metric::InnerProduct => Code::of(&projected),
                _ => residual(&projected, parent),
            };
            let leaves = self.leaves_of(at).chunks_exact(self.leaf_bytes);
            let distances = leaves.map(|leaf| distance + metric.between(&query, leaf));
            ranked.extend(distances.zip(self.lists_of(at)));
        }

        // A row with this very vector is in its list, even if a leaf of another parent is nearer.
        let own = (metric != Metric::InnerProduct).then(|| {
            let (_, at, parent) = parents[0];
            let leaf = list_of(&residual(&projected, parent), self.leaves_of(at));
            self.lists_of(at).start + leaf as u16
        });
        ranked.sort_by(|a, b| a.0.total_cmp(&b.0));
        let others = ranked.into_iter().map(|(_, list)| list).filter(|list| Some(*list) != own);
        (own.into_iter().chain(others).chain(rest).collect(), 1)
    }
}

/// Finds the leaves of one parent after the other. Each gets lists in proportion to its vectors.
pub(super) struct LeafTrainer {
    parents: Vec<u8>,
    leaf_bytes: usize,
    lists: usize,
    /// The sample of each parent that is still to be done, and the size of all.
    residuals: VecDeque<Vec<Code>>,
    samples: usize,
    running: Option<KMeans>,
    ends: Vec<u8>,
    leaves: Vec<u8>,
}

impl LeafTrainer {
    pub(super) fn new(parents: Vec<u8>, dimensions: usize, lists: usize) -> LeafTrainer {
        LeafTrainer {
            residuals: parents.chunks(HEAD_BYTES + dimensions).map(|_| Vec::new()).collect(),
            parents,
            leaf_bytes: leaf_bytes(dimensions),
            lists,
            samples: 0,
            running: None,
            ends: Vec::new(),
            leaves: Vec::new(),
        }
    }

    pub(super) fn samples_max(&self) -> usize {
        (SAMPLE_BYTES_MAX / (self.leaf_bytes + 32)).min(self.lists * SAMPLES_PER_CENTRE)
    }

    pub(super) fn offer(&mut self, code: &Code) {
        // The table may have grown since the first pass.
        if self.samples < self.samples_max() {
            let (parent, residual) = descend(code, &self.parents);
            self.residuals[parent].push(residual);
            self.samples += 1;
        }
    }

    /// False when there is no more to do.
    pub(super) fn step(&mut self) -> bool {
        if let Some(done) = self.running.take_if(|running| !running.step()) {
            self.leaves.extend(done.finish());
            self.ends.extend(((self.leaves.len() / self.leaf_bytes) as u16).to_be_bytes());
        }

        if self.running.is_none() {
            let Some(mut sample) = self.residuals.pop_front() else { return false };
            let count = (sample.len() * self.lists + self.samples / 2) / self.samples.max(1);
            if sample.is_empty() {
                sample.push(Code(vec![0; self.leaf_bytes]));
            }
            let count = count.clamp(1, sample.len());
            self.running = Some(KMeans::new(sample, count));
        }
        true
    }

    /// The bytes of a [`Tree`].
    pub(super) fn finish(self) -> Vec<u8> {
        let count = ((self.ends.len() / 2) as u16).to_be_bytes();
        [&count[..], &self.ends, &self.parents, &self.leaves].concat()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DIMENSIONS: usize = 384;

    /// A row is removed from its index by finding its list again.
    #[test]
    fn the_projection_keeps_its_signs() {
        let projected = project(&Code::of(&[127.0; 4 * PROJECTED_MAX]).0);
        assert_eq!(
            projected[..8],
            [0.0, 4.0, 2.0, -2.0, 0.0, 4.0, -2.0, 0.0].map(|sum: f32| 127.0 * sum)
        );
    }

    /// Points of a subspace of eight dimensions, with noise in all.
    fn embeddings(count: usize) -> Vec<Code> {
        let mut state = 7_u64;
        let mut random = || {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (state >> 40) as f32 / (1 << 24) as f32 - 0.5
        };
        let axes: Vec<[f32; 8]> =
            (0..DIMENSIONS).map(|_| std::array::from_fn(|_| random())).collect();

        let point = |_| {
            let place: [f32; 8] = std::array::from_fn(|_| random());
            let along = |axis: &[f32; 8]| axis.iter().zip(place).map(|(a, b)| a * b).sum::<f32>();
            Code::of(&axes.iter().map(|axis| along(axis) + 0.2 * random()).collect::<Vec<f32>>())
        };
        (0..count).map(point).collect()
    }

    #[test]
    fn a_tenth_of_the_lists_has_most_neighbours() {
        let mut parents = KMeans::new(embeddings(500), 50);
        while parents.step() {}
        let (all, mut trainer) =
            (embeddings(3050), LeafTrainer::new(parents.finish(), DIMENSIONS, 220));
        let (rows, queries) = all.split_at(3000);
        rows.iter().for_each(|row| trainer.offer(row));
        while trainer.step() {}

        let bytes = trainer.finish();
        let tree = Tree::of(&bytes, DIMENSIONS).expect("a tree");
        let (mut own, _) = tree.lists_near(Metric::Euclidean, &rows[9], 1);
        assert_eq!(usize::from(own[0]), tree.list_of(&rows[9]));
        own.sort_unstable();
        assert!(own.len() > 200 && own.into_iter().eq(0..tree.lists() as u16));

        for metric in [Metric::Euclidean, Metric::InnerProduct] {
            let mut found = 0;
            for query in queries {
                let (lists, _) = tree.lists_near(metric, query, 22);
                let mut exact: Vec<(f32, &Code)> =
                    rows.iter().map(|row| (metric.between(query, &row.0), row)).collect();
                exact.sort_by(|a, b| a.0.total_cmp(&b.0));
                found += exact[..10]
                    .iter()
                    .filter(|(_, row)| lists[..22].contains(&(tree.list_of(row) as u16)))
                    .count();
            }
            assert!(found >= 450, "{metric:?} finds {found} of 500");
        }
    }
}
