//! The areas that lines enclose, layer by layer, as the `linework` method of GEOS finds them.
//!
//! ```text
//! +-----+-----+    Both faces touch the outside, so both are in the first layer, and together they are the area.
//! |  1  |  1  |    The line between them bounds nothing. A face that touches only those of the first layer would
//! +-----+-----+    be a hole, one within that an island, and so on.
//! ```

use super::areas::Ring;
use super::measure::signed_area;
use super::noding::Piece;
use crate::errors::Pulse;
use crate::model::{Coord, Place};
use rustc_hash::FxHashMap;
use std::collections::VecDeque;
use types::SqlResult;

pub(super) struct Layers {
    /// Those of the odd layers. What lies within an odd number of them is the area.
    pub(super) rings: Vec<Ring>,
    /// For each piece, whether it has the area on just one side.
    pub(super) are_borders: Vec<bool>,
}

/// No two pieces are equal. Piece `n` has the half-edges `2n` and `2n + 1`, one for each direction.
pub(super) fn layers(pieces: &[&Piece]) -> SqlResult<Layers> {
    let start = |half: usize| [pieces[half / 2].a, pieces[half / 2].b][half % 2];
    let next = successors(2 * pieces.len(), &start);

    // Each cycle of half-edges has one face to its left.
    let (mut cycles, mut cycle_of) = (Vec::<Vec<usize>>::new(), vec![usize::MAX; next.len()]);
    let mut pulse = Pulse::default();
    for first in 0..next.len() {
        let (mut half, mut cycle) = (first, Vec::new());
        while cycle_of[half] == usize::MAX {
            pulse.beat(1)?;
            cycle_of[half] = cycles.len();
            cycle.push(half);
            half = next[half];
        }
        cycles.extend((!cycle.is_empty()).then_some(cycle));
    }
    let ring = |cycle: &Vec<usize>| {
        Ring::from_iter(cycle.iter().chain(&cycle[..1]).map(|half| start(*half)))
    };
    let rings: Vec<Ring> = cycles.iter().map(ring).collect();

    // Of each group of lines that hang together, the cycle around its outside has the lowest area, and so comes first.
    let areas: Vec<f64> = rings.iter().map(|ring| signed_area(ring)).collect();
    let mut by_area = Vec::from_iter(0..cycles.len());
    by_area.sort_by(|a, b| areas[*a].total_cmp(&areas[*b]));

    let mut layer = vec![usize::MAX; cycles.len()];
    for outside in by_area {
        let mut waiting = VecDeque::from([(outside, 0)]);
        while let Some((cycle, depth)) = waiting.pop_front() {
            if layer[cycle] == usize::MAX {
                layer[cycle] = depth;
                waiting.extend(cycles[cycle].iter().map(|half| (cycle_of[half ^ 1], depth + 1)));
            }
        }
    }

    let is_border = |piece: usize| layer[cycle_of[2 * piece]] != layer[cycle_of[2 * piece + 1]];
    let odd = rings.into_iter().zip(&layer).filter(|(_, layer)| *layer % 2 == 1);
    Ok(Layers {
        rings: odd.map(|(ring, _)| ring).collect(),
        are_borders: (0..pieces.len()).map(is_border).collect(),
    })
}

/// For each half-edge the one that turns most to the left at its end.
fn successors(count: usize, start: &dyn Fn(usize) -> Coord) -> Vec<usize> {
    let mut leaving = FxHashMap::<Place, Vec<usize>>::default();
    (0..count).for_each(|half| leaving.entry(start(half).place()).or_default().push(half));

    let angle =
        |half: usize| (start(half ^ 1).y - start(half).y).atan2(start(half ^ 1).x - start(half).x);
    let mut next = vec![0; count];
    for around in leaving.values_mut() {
        around.sort_by(|a, b| angle(*a).total_cmp(&angle(*b)));
        for (at, half) in around.iter().enumerate() {
            next[half ^ 1] = around[(at + around.len() - 1) % around.len()];
        }
    }
    next
}
