//! What an index of vectors stores (`docs/design/storage.md#gist-and-vector-indexes`).
//!
//! ```text
//! code        scale (f32) | squared length (f32) | a signed byte for each dimension
//! quantizer   metric (u8) | dimensions (u16) | if the metric has SHIFTED: the origin (f32 each) | the code of each list's centre, or with TREE a [`tree`]
//! entry       list (u16) | code
//! ```
//!
//! Every node must find the same entry for a row, so all arithmetic here has a fixed order, and no function of a library.

mod kmeans;
mod tree;

use super::vector;
use crate::{Datum, SqlResult, SqlType};
use kmeans::KMeans;
use tree::{LeafTrainer, Tree};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Metric {
    Euclidean,
    InnerProduct,
    Cosine,
    Taxicab,
    Hamming,
    Jaccard,
}

/// By their stored numbers: with the end of their operator classes' names, and the function that measures them.
const METRICS: [(Metric, &str, &str); 6] = [
    (Metric::Euclidean, "l2_ops", "vector.l2_distance"),
    (Metric::InnerProduct, "ip_ops", "vector.negative_inner_product"),
    (Metric::Cosine, "cosine_ops", "vector.cosine_distance"),
    (Metric::Taxicab, "l1_ops", "vector.l1_distance"),
    (Metric::Hamming, "hamming_ops", "vector.hamming_distance"),
    (Metric::Jaccard, "jaccard_ops", "vector.jaccard_distance"),
];

const HEAD_BYTES: usize = 8;

/// Set in the byte of the metric if codes hold the differences from an origin.
const SHIFTED: u8 = 0x80;
/// Set there if the centres have two levels.
const TREE: u8 = 0x40;

/// A vector in a byte for each dimension.
pub struct Code(Vec<u8>);

#[inline(always)]
fn parts(code: &[u8]) -> (f32, f32, &[u8]) {
    let (head, values) = code.split_at(HEAD_BYTES);
    let numbers = head.as_chunks().0;
    (f32::from_le_bytes(numbers[0]), f32::from_le_bytes(numbers[1]), values)
}

/// 60,000 products cannot overflow. Blocks of this size compile to twice as fast vector instructions as one loop does.
fn dot(a: &[u8], b: &[u8]) -> i32 {
    let ((a, a_rest), (b, b_rest)) = (a.as_chunks::<32>(), b.as_chunks::<32>());
    a.iter().zip(b).fold(block_dot(a_rest, b_rest), |sum, (a, b)| sum.wrapping_add(block_dot(a, b)))
}

#[inline(always)]
fn block_dot(a: &[u8], b: &[u8]) -> i32 {
    a.iter().zip(b).fold(0, |sum: i32, (a, b)| {
        sum.wrapping_add(i32::from(*a as i8).wrapping_mul(i32::from(*b as i8)))
    })
}

impl Code {
    fn of(numbers: &[f32]) -> Code {
        let scale =
            numbers.iter().fold(0.0f32, |largest, number| largest.max(number.abs())) / 127.0;
        let mut bytes = vec![0; HEAD_BYTES];
        bytes.extend(
            numbers.iter().map(|number| (number / scale + 0.5f32.copysign(*number)) as i8 as u8),
        );
        let length = dot(&bytes[HEAD_BYTES..], &bytes[HEAD_BYTES..]) as f32 * scale * scale;
        bytes[..4].copy_from_slice(&scale.to_le_bytes());
        bytes[4..HEAD_BYTES].copy_from_slice(&length.to_le_bytes());
        Code(bytes)
    }
}

impl Metric {
    /// The default is the Euclidean one.
    pub fn of_class(name: &str) -> Metric {
        METRICS
            .iter()
            .find(|(_, end, _)| name.ends_with(end))
            .map_or(Metric::Euclidean, |(metric, ..)| *metric)
    }

    pub fn function(self) -> &'static str {
        METRICS[self as usize].2
    }

    /// A number that rises with the distance of two codes; never NaN.
    fn between(self, a: &Code, b: &[u8]) -> f32 {
        let ((a_scale, a_length, a), (b_scale, b_length, b)) = (parts(&a.0), parts(b));
        let product = || dot(a, b) as f32 * a_scale * b_scale;
        let distance = match self {
            Metric::Euclidean | Metric::Hamming | Metric::Cosine => b_length - 2.0 * product(),
            Metric::InnerProduct => -product(),
            Metric::Jaccard => -product() / (a_length + b_length - product()),
            Metric::Taxicab => a
                .iter()
                .zip(b)
                .map(|(a, b)| (f32::from(*a as i8) * a_scale - f32::from(*b as i8) * b_scale).abs())
                .sum(),
        };
        if distance.is_nan() { f32::INFINITY } else { distance }
    }

    /// Bounds for the distance of the vectors behind two codes, in a unit that rises with it. Rounding has moved each number
    /// by up to half a step; over many dimensions these errors mostly cancel.
    pub fn bounds(self, a: &Code, b: &[u8]) -> (f32, f32) {
        let ((a_step, a_length, values), (b_step, b_length, _)) = (parts(&a.0), parts(b));
        let (between, error) = (self.between(a, b), (a_step + b_step) / 2.0);
        let (distance, error) = match self {
            Metric::Euclidean | Metric::Cosine => ((a_length + between).max(0.0).sqrt(), error),
            Metric::InnerProduct => {
                (between, (a_step * b_length.sqrt() + b_step * a_length.sqrt()) / 2.0)
            }
            Metric::Taxicab => (between, error * (values.len() as f32).sqrt()),
            Metric::Hamming | Metric::Jaccard => return (between, between),
        };

        // After an overflow nothing is known.
        match (distance + error).is_finite() {
            true => (distance - error, distance + error),
            false => (f32::NEG_INFINITY, f32::INFINITY),
        }
    }

    /// What the metric's function gives for one of the [`Metric::bounds`] from a code.
    pub fn distance(self, from: &Code, bound: f32) -> f64 {
        let ((_, length, _), bound) = (parts(&from.0), f64::from(bound));
        match self {
            Metric::Euclidean | Metric::InnerProduct | Metric::Taxicab => bound,
            Metric::Cosine => bound * bound / 2.0,
            Metric::Hamming => f64::from(length) + bound,
            Metric::Jaccard => 1.0 + bound,
        }
    }

    /// `None` for NULL.
    fn numbers(self, value: &Datum, ty: SqlType) -> Option<Vec<f32>> {
        let mut numbers = match value {
            Datum::Bytea(bytes) => vector::read(bytes, crate::base_oid(ty.oid)),
            Datum::Text(bits) => bits.bytes().map(|bit| f32::from(u8::from(bit == b'1'))).collect(),
            _ => return None,
        };
        let length = numbers
            .iter()
            .map(|number| f64::from(*number) * f64::from(*number))
            .sum::<f64>()
            .sqrt();
        if self == Metric::Cosine && length > 0.0 {
            numbers.iter_mut().for_each(|number| *number = (f64::from(*number) / length) as f32);
        }
        Some(numbers)
    }
}

/// The list whose centre is nearest; the only one without centres.
fn list_of(code: &Code, centres: &[u8]) -> usize {
    let distances =
        centres.chunks_exact(code.0.len()).map(|centre| Metric::Euclidean.between(code, centre));
    distances.enumerate().min_by(|a, b| a.1.total_cmp(&b.1)).map_or(0, |(list, _)| list)
}

#[derive(Clone, Copy)]
pub struct Quantizer<'a> {
    metric: Metric,
    dimensions: usize,
    /// Empty if it is zero.
    origin: &'a [u8],
    /// The codes of the centres, or the bytes of the tree.
    centres: &'a [u8],
    tree: Option<Tree<'a>>,
}

/// The code of a vector's difference from an origin.
fn shifted(mut numbers: Vec<f32>, origin: &[u8]) -> Code {
    for (number, origin) in numbers.iter_mut().zip(origin.as_chunks::<4>().0) {
        *number -= f32::from_le_bytes(*origin);
    }
    Code::of(&numbers)
}

impl<'a> Quantizer<'a> {
    pub fn of(bytes: &'a [u8]) -> Option<Quantizer<'a>> {
        let [metric, high, low, rest @ ..] = bytes else { return None };
        let dimensions = usize::from(u16::from_be_bytes([*high, *low]));
        let (origin, centres) =
            rest.split_at_checked(if metric & SHIFTED == 0 { 0 } else { 4 * dimensions })?;
        let tree = if metric & TREE == 0 { None } else { Some(Tree::of(centres, dimensions)?) };
        Some(Quantizer {
            metric: METRICS.get(usize::from(metric & !(SHIFTED | TREE)))?.0,
            tree,
            dimensions,
            origin,
            centres,
        })
    }

    pub fn metric(self) -> Metric {
        self.metric
    }

    pub fn code_bytes(self) -> usize {
        HEAD_BYTES + self.dimensions
    }

    pub fn lists(self) -> usize {
        self.tree.map_or(self.centres.len() / self.code_bytes(), Tree::lists).max(1)
    }

    /// True if an index of so many vectors would get twice the lists.
    pub fn is_outgrown_by(self, vectors: usize) -> bool {
        let lists = lists_for(vectors).min(lists_max(self.dimensions));
        vectors >= OUTGROWN_FROM && lists >= 2 * self.lists()
    }

    pub fn code(self, value: &Datum, ty: SqlType) -> SqlResult<Code> {
        match self.metric.numbers(value, ty).unwrap_or_default() {
            numbers if numbers.len() == self.dimensions => Ok(shifted(numbers, self.origin)),
            other => Err(vector::bad_data(format!(
                "different {} dimensions {} and {}",
                vector::name(crate::base_oid(ty.oid)),
                self.dimensions,
                other.len()
            ))),
        }
    }

    pub fn put_entry(self, value: &Datum, ty: SqlType, out: &mut Vec<u8>) -> SqlResult<()> {
        let code = self.code(value, ty)?;
        let list = match self.tree {
            Some(tree) => tree.list_of(&code),
            None => list_of(&code, self.centres),
        };
        out.extend((list as u16).to_be_bytes());
        out.extend(code.0);
        Ok(())
    }

    /// All lists, the most promising first; and how many of them may be the nearest, as codes are coarse.
    /// A tree orders those far behind the first `probes` only roughly.
    pub fn lists_near(self, code: &Code, probes: usize) -> (Vec<u16>, usize) {
        let metric =
            if self.metric == Metric::InnerProduct { self.metric } else { Metric::Euclidean };
        if let Some(tree) = self.tree {
            return tree.lists_near(metric, code, probes);
        }

        let centres = self.centres.chunks_exact(self.code_bytes());
        let mut lists: Vec<((f32, f32), u16)> =
            centres.map(|centre| metric.bounds(code, centre)).zip(0..).collect();
        lists.sort_unstable_by(|a, b| a.0.0.total_cmp(&b.0.0));

        let Some(&((_, nearest), _)) = lists.first() else { return (vec![0], 1) };
        let tied = lists.partition_point(|((lower, _), _)| *lower <= nearest);
        (lists.into_iter().map(|(_, list)| list).collect(), tied)
    }

    /// How many of the ranked lists are at most [`PRUNING_RATIO`] times as far as the last of the first `unpruned`.
    /// `None` if their ranks are not by Euclidean distance.
    pub fn lists_in_reach(self, code: &Code, ranked: &[u16], unpruned: usize) -> Option<usize> {
        if self.tree.is_some() || !matches!(self.metric, Metric::Euclidean | Metric::Cosine) {
            return None;
        }
        let bounds = |list: &u16| {
            let centre = self.centres.chunks_exact(self.code_bytes()).nth(usize::from(*list))?;
            Some(Metric::Euclidean.bounds(code, centre))
        };
        let reach = PRUNING_RATIO * bounds(ranked.get(unpruned.checked_sub(1)?)?)?.1;
        Some(ranked.partition_point(|list| bounds(list).is_some_and(|(lower, _)| lower <= reach)))
    }
}

/// In many dimensions only the lists of other clusters are so much further away. In few, the nearest lists suffice.
const PRUNING_RATIO: f32 = 1.5;

/// Centres are a part of the table's descriptor, and a sample is in memory.
const CENTRE_BYTES_MAX: usize = 1 << 20;
const SAMPLE_BYTES_MAX: usize = 32 << 20;

/// Fewer rows are one list.
pub const TRAINED_FROM: usize = 1000;

/// So few are read quickly from one list.
const OUTGROWN_FROM: usize = 5000;

/// With more lists a search reads fewer entries, and each write compares with more centres.
fn lists_for(vectors: usize) -> usize {
    4 * vectors.isqrt()
}

fn lists_max(dimensions: usize) -> usize {
    flat_lists_max(dimensions).max(tree::lists_max(dimensions))
}

fn flat_lists_max(dimensions: usize) -> usize {
    (CENTRE_BYTES_MAX / (HEAD_BYTES + dimensions)).min(u16::MAX.into())
}

/// Finds centres by k-means, in steps of about a millisecond. Each level takes a pass over the vectors.
pub struct Trainer {
    metric: Metric,
    dimensions: u16,
    /// The first vectors, until they have decided about the origin.
    first: Option<Vec<Vec<f32>>>,
    origin: Vec<u8>,
    /// Every `stride`th of the vectors that were `seen`.
    sample: Vec<Code>,
    stride: usize,
    seen: usize,
    first_level: KMeans,
    /// The number of lists, if they need a second level that is not begun yet.
    leaves: Option<usize>,
    second_level: Option<LeafTrainer>,
}

impl Trainer {
    pub fn new(metric: Metric, dimensions: u16) -> Trainer {
        let is_invariant = matches!(metric, Metric::Euclidean | Metric::Cosine | Metric::Taxicab);
        Trainer {
            first: is_invariant.then(Vec::new),
            origin: Vec::new(),
            metric,
            dimensions,
            sample: Vec::new(),
            stride: 1,
            seen: 0,
            first_level: KMeans::default(),
            leaves: None,
            second_level: None,
        }
    }

    fn code_bytes(&self) -> usize {
        HEAD_BYTES + usize::from(self.dimensions)
    }

    pub fn offer(&mut self, value: &Datum, ty: SqlType) {
        self.seen += usize::from(!matches!(value, Datum::Null));
        let numbers =
            self.seen.is_multiple_of(self.stride).then(|| self.metric.numbers(value, ty)).flatten();
        let Some(numbers) = numbers.filter(|numbers| numbers.len() == usize::from(self.dimensions))
        else {
            return;
        };
        if let Some(level) = &mut self.second_level {
            return level.offer(&shifted(numbers, &self.origin));
        }

        match &mut self.first {
            Some(first) => first.push(numbers),
            None => self.sample.push(shifted(numbers, &self.origin)),
        }
        if let Some(first) = self.first.take_if(|first| first.len() >= TRAINED_FROM) {
            self.origin = origin_of(&first);
            self.sample = first.into_iter().map(|numbers| shifted(numbers, &self.origin)).collect();
        }

        if self.sample.len() * (self.code_bytes() + 32) > SAMPLE_BYTES_MAX {
            self.sample = std::mem::take(&mut self.sample).into_iter().step_by(2).collect();
            self.stride *= 2;
        }
    }

    /// Ends the first pass.
    pub fn begin(&mut self, lists: Option<usize>) {
        let (dimensions, sample) = (usize::from(self.dimensions), std::mem::take(&mut self.sample));
        let lists = lists.unwrap_or(lists_for(self.seen)).min(self.seen / 4);
        let lists = lists.min(lists_max(dimensions));
        let is_tree = lists > flat_lists_max(dimensions);

        let centres = if is_tree { tree::parents_for(lists, dimensions) } else { lists };
        let centres = centres.min(sample.len() / 4);
        if self.seen >= TRAINED_FROM && centres >= 2 {
            self.first_level = KMeans::new(sample, centres);
            self.leaves = is_tree.then_some(lists);
        }
    }

    /// False when the level is complete.
    pub fn step(&mut self) -> bool {
        match &mut self.second_level {
            Some(level) => level.step(),
            None => self.first_level.step(),
        }
    }

    /// True if there is one: all vectors are then offered again, and more steps follow.
    pub fn begin_second_level(&mut self) -> bool {
        let Some(lists) = self.leaves.take() else { return false };
        let parents = std::mem::take(&mut self.first_level).finish();
        let level = LeafTrainer::new(parents, self.dimensions.into(), lists);
        self.stride = self.seen.div_ceil(level.samples_max());
        self.second_level = Some(level);
        true
    }

    /// The bytes of a [`Quantizer`].
    pub fn finish(self) -> Vec<u8> {
        let metric = self.metric as u8 | if self.origin.is_empty() { 0 } else { SHIFTED };
        let (metric, centres) = match self.second_level {
            Some(level) => (metric | TREE, level.finish()),
            None => (metric, self.first_level.finish()),
        };
        [&[metric][..], &self.dimensions.to_be_bytes(), &self.origin, &centres].concat()
    }
}

/// The mean of vectors, if their differences from it have much finer codes than they have themselves.
fn origin_of(vectors: &[Vec<f32>]) -> Vec<u8> {
    let mean = |at: usize| {
        vectors.iter().map(|own| f64::from(own[at])).sum::<f64>() / vectors.len() as f64
    };
    let mean: Vec<f32> = (0..vectors[0].len()).map(|at| mean(at) as f32).collect();
    let steps = |origin: &[u8]| {
        vectors.iter().map(|own| parts(&shifted(own.clone(), origin).0).0).sum::<f32>()
    };
    let origin: Vec<u8> = mean.iter().flat_map(|number| number.to_le_bytes()).collect();
    if 4.0 * steps(&origin) < steps(&[]) { origin } else { Vec::new() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::oid;

    #[test]
    fn a_tree_has_its_kept_bytes() {
        // In one dimension: parents at -100 and 100, with leaves at 0, and at -10 and 10 from them.
        let code = |at: i8| {
            [&1f32.to_le_bytes()[..], &f32::from(at).powi(2).to_le_bytes(), &[at as u8]].concat()
        };
        let codes = [-100, 100, 0, -10, 10].map(code).concat();
        let bytes = [&[0x40, 0, 1, 0, 2, 0, 1, 0, 3][..], &codes].concat();

        let tree = Quantizer::of(&bytes).unwrap().tree.unwrap();
        let list_of = |at: f32| tree.list_of(&Code::of(&[at]));
        assert_eq!((tree.lists(), [-80.0, 85.0, 120.0].map(list_of)), (3, [0, 1, 2]));
    }

    #[test]
    fn lists_of_a_far_cluster_are_out_of_reach() {
        let centres = [10.0, -12.0, 17.0, 19.0, 90.0].map(|at| Code::of(&[at]).0).concat();
        let in_reach = |metric: Metric, unpruned| {
            let bytes = [&[metric as u8, 0, 1][..], &centres].concat();
            Quantizer::of(&bytes).unwrap().lists_in_reach(
                &Code::of(&[0.0]),
                &[0, 1, 2, 3, 4],
                unpruned,
            )
        };
        let found = [1, 2, 4, 5, 6].map(|unpruned| in_reach(Metric::Euclidean, unpruned));
        assert_eq!(found, [Some(2), Some(3), Some(4), Some(5), None]);
        assert_eq!(in_reach(Metric::InnerProduct, 1), None);
    }

    /// Entries are stored: a row is removed from its index by making its entry again.
    #[test]
    fn an_entry_has_its_kept_bytes() {
        let centres = [Code::of(&[0.0, 1.0, 0.0]).0, Code::of(&[1.0, -1.0, 0.0]).0].concat();
        let bytes = [&[0, 0, 3][..], &centres].concat();
        let mut entry = Vec::new();
        let value = vector::make(&[127.0, -63.6, 0.4], oid::VECTOR).unwrap();
        Quantizer::of(&bytes)
            .unwrap()
            .put_entry(&value, SqlType::new(oid::VECTOR), &mut entry)
            .unwrap();
        assert_eq!(
            entry,
            [&[0, 1][..], &1f32.to_le_bytes(), &20_225f32.to_le_bytes(), &[127, 192, 0]].concat()
        );
    }
}
