//! Places along lines, and lines that are joined or get more vertices.

use super::edges::Edge;
use super::measure::path_length;
use crate::errors::charge;
use crate::model::{Body, Coord, Place, distinct, segments};
use rustc_hash::FxHashMap;
use types::SqlResult;

/// The points at rising shares of a line's length. The line is not empty.
pub(crate) fn interpolate(
    line: &[Coord],
    shares: impl Iterator<Item = f64>,
) -> Vec<(usize, Coord)> {
    let total = path_length(line, &Coord::distance);
    let (mut at, mut passed) = (0, 0.0);
    let point = |share: f64| {
        while share > 0.0 && at + 1 < line.len() {
            let own = line[at].distance(line[at + 1]) / total;
            if share < 1.0 && share < passed + own {
                return (at, line[at].towards(line[at + 1], (share - passed) / own));
            }
            (at, passed) = (at + 1, passed + own);
        }
        (at, line[at])
    };
    shares.map(point).collect()
}

/// The share of the length at which the line is nearest to a point, and its vertex there.
pub(crate) fn locate(line: &[Coord], at: Coord) -> (f64, Coord) {
    let (mut best, mut passed) = ((f64::INFINITY, 0.0, line[0]), 0.0);
    for (a, b) in segments(line) {
        let near = Edge::between(a, b).nearest(at);
        if near.distance(at) < best.0 {
            best = (near.distance(at), passed + a.distance(near), near);
        }
        passed += a.distance(b);
    }
    (if passed > 0.0 { best.1 / passed } else { 0.0 }, best.2)
}

/// A point if both shares are equal.
pub(crate) fn substring(line: &[Coord], from: f64, to: f64) -> Body {
    let ends = interpolate(line, [from, to].into_iter());
    let [(first, start), (last, end)] = [ends[0], ends[1]];
    let mut part: Vec<Coord> = [&[start], &line[first + 1..last + 1], &[end]].concat();
    part.dedup();
    if part.len() > 1 { Body::Line(part) } else { Body::point(start) }
}

/// The same for lines that count as one.
pub(crate) fn substring_of_many(lines: &[&[Coord]], from: f64, to: f64) -> Body {
    let lengths: Vec<f64> = lines.iter().map(|line| path_length(line, &Coord::distance)).collect();
    let (total, mut passed, mut parts) = (lengths.iter().sum::<f64>(), 0.0, Vec::new());
    for (line, length) in lines.iter().zip(lengths) {
        let (start, end) = (passed / total, (passed + length) / total);
        if from <= end && start <= to && length > 0.0 {
            let own = |share: f64| ((share - start) / (end - start)).clamp(0.0, 1.0);
            parts.push(substring(line, own(from), own(to)));
        }
        passed += length;
    }
    Body::collection(parts)
}

/// Splits each segment into equal ones. `count` tells how many, and `at` finds the vertex at a share of the way.
pub(crate) fn segmentize(
    body: &Body,
    count: &dyn Fn(Coord, Coord) -> f64,
    at: &dyn Fn(Coord, Coord, f64) -> Coord,
) -> SqlResult<Body> {
    let mut total = 0.0;
    body.each_path(&mut |path| total += path_length(path, count));
    charge(total)?;

    body.with_paths(&mut |path, _| {
        let mut out: Vec<Coord> = path.iter().take(1).copied().collect();
        for (a, b) in segments(path) {
            let count = count(a, b);
            out.extend((1..count as usize).map(|step| at(a, b, step as f64 / count)));
            if a != b || path.len() == 2 {
                out.push(b);
            }
        }
        Ok(out)
    })
}

/// A line, and whether it is followed from its start.
type Way = (usize, bool);

struct Network {
    lines: Vec<Vec<Coord>>,
    /// The ways that leave each end.
    nodes: FxHashMap<Place, Vec<Way>>,
    is_used: Vec<bool>,
    is_directed: bool,
}

impl Network {
    fn passes(&self, ways: &[Way]) -> bool {
        matches!(ways, [a, b] if !self.is_directed || a.1 != b.1)
    }

    /// Follows a way until lines end or branch. The result runs as most of its parts do.
    fn follow(&mut self, first: Way) -> Option<Body> {
        let (mut line, mut forward, mut next) = (Vec::<Coord>::new(), 0_isize, Some(first));
        while let Some((own, is_forward)) = next.filter(|way| !self.is_used[way.0]) {
            self.is_used[own] = true;
            let mut part = std::mem::take(&mut self.lines[own]);
            if !is_forward {
                part.reverse();
            }
            line.extend(&part[usize::from(!line.is_empty())..]);
            forward += if is_forward { 1 } else { -1 };

            let ways = &self.nodes[&line[line.len() - 1].place()];
            next = ways
                .iter()
                .copied()
                .find(|way| *way != (own, !is_forward))
                .filter(|_| self.passes(ways));
        }
        if forward < 0 {
            line.reverse();
        }
        (!line.is_empty()).then_some(Body::Line(line))
    }
}

/// Joins lines where exactly two of them end.
pub(crate) fn merge(body: &Body, is_directed: bool) -> Vec<Body> {
    let lines = Vec::from_iter(body.lines().into_iter().map(distinct).filter(|own| own.len() > 1));
    let (mut nodes, mut ends) = (FxHashMap::<Place, Vec<Way>>::default(), Vec::new());
    for (own, line) in lines.iter().enumerate() {
        for (at, is_forward) in [(line[0], true), (line[line.len() - 1], false)] {
            nodes.entry(at.place()).or_default().push((own, is_forward));
            ends.push((at, (own, is_forward)));
        }
    }

    // What is left after the true ends are rings.
    let mut network = Network { is_used: vec![false; lines.len()], lines, nodes, is_directed };
    let passes = |at: &Coord| network.passes(&network.nodes[&at.place()]);
    ends.sort_by(|a, b| passes(&a.0).cmp(&passes(&b.0)).then(a.0.order(&b.0)));
    ends.into_iter().filter_map(|(_, way)| network.follow(way)).collect()
}
