//! Fewer vertices: the algorithm of Douglas and Peucker, a grid, and the removal of repetitions.

use super::edges::{Contact, Edge, Edges};
use crate::errors::Pulse;
use crate::model::{Body, Coord, Frame, Kind, is_closed};
use crate::rect::Rect;
use rustc_hash::FxHashSet;
use types::SqlResult;

/// Splits that peel off one vertex each take quadratic time. Past this depth a section is halved instead.
const DEPTH_MAX: u32 = 200;

/// The inner vertex that is furthest from the chord, and its distance.
fn furthest(path: &[Coord], from: usize, to: usize) -> (usize, f64) {
    let chord = Edge::between(path[from], path[to]);
    let distances = (from + 1..to).map(|at| (at, chord.nearest(path[at]).distance(path[at])));
    distances.fold((from + 1, -1.0), |best, own| if own.1 > best.1 { own } else { best })
}

/// The places of the vertices that stay: at least `least`. `may_cut` can forbid a chord.
fn kept(
    path: &[Coord],
    tolerance: f64,
    least: usize,
    may_cut: &mut dyn FnMut(usize, usize) -> bool,
) -> Vec<usize> {
    let mut open = vec![(0, path.len() - 1, 0)];
    let (mut kept, mut count) = (vec![0], 2);

    while let Some((from, to, depth)) = open.pop() {
        let (at, distance) = furthest(path, from, to);
        if to <= from + 1 || distance <= tolerance && count >= least && may_cut(from, to) {
            kept.push(to);
        } else {
            let at = if depth < DEPTH_MAX { at } else { usize::midpoint(from, to) };
            open.extend([(at, to, depth + 1), (from, at, depth + 1)]);
            count += 1;
        }
    }
    kept
}

pub(crate) fn douglas_peucker(path: &[Coord], tolerance: f64, least: usize) -> Vec<Coord> {
    if path.len() < 3 {
        return path.to_vec();
    }
    kept(path, tolerance, least, &mut |_, _| true).into_iter().map(|at| path[at]).collect()
}

/// Holes that collapse are dropped. So are lines and shells, unless they are to be kept.
pub(crate) fn simplify(body: &Body, tolerance: f64, keeps_collapsed: bool) -> SqlResult<Body> {
    let shells: FxHashSet<_> = body.polygons().into_iter().map(|rings| rings[0].as_ptr()).collect();
    body.with_paths(&mut |path, is_ring| {
        let least = if is_ring { 4 } else { 2 };
        let keeps_collapsed = keeps_collapsed && (!is_ring || shells.contains(&path.as_ptr()));
        let own = douglas_peucker(path, tolerance, if keeps_collapsed { least } else { 0 });
        let has_collapsed =
            own.len() < least || own.len() == 2 && is_closed(&own) && !keeps_collapsed;
        Ok(if has_collapsed { Vec::new() } else { own })
    })
}

/// A chord is taken only if it meets no other edge, and the area that it cuts off holds no vertex of one.
/// So chords cannot cross each other either.
pub(crate) fn simplify_preserving_topology(body: &Body, tolerance: f64) -> SqlResult<Body> {
    let body = body.with_paths(&mut |path, _| {
        Ok(Some(crate::model::distinct(path))
            .filter(|own| own.len() > 1)
            .unwrap_or_else(|| path.to_vec()))
    })?;
    let mut edges = Edges::default();
    let mut firsts = Vec::new();
    body.with_paths(&mut |path, _| {
        firsts.push(edges.list.len());
        edges.add_path(path, None);
        Ok(Vec::new())
    })?;
    edges.check_magnitude()?;

    let (mut firsts, mut pulse, mut outcome) = (firsts.into_iter(), Pulse::default(), Ok(()));
    let result = body.with_paths(&mut |path, _| {
        let first = firsts.next().unwrap_or_default();
        if path.len() < 3 {
            return Ok(path.to_vec());
        }
        let mut may_cut = |from: usize, to: usize| {
            outcome = outcome.clone().and_then(|()| pulse.beat(16 * (to - from)));
            outcome.is_err() || is_clear(&edges, &path[from..=to], first + from..first + to)
        };
        let least = if is_closed(path) { 4 } else { 2 };
        Ok(kept(path, tolerance, least, &mut may_cut).into_iter().map(|at| path[at]).collect())
    });
    outcome.and(result)
}

/// `own` are the numbers of the section's edges.
fn is_clear(edges: &Edges, section: &[Coord], own: std::ops::Range<usize>) -> bool {
    let chord = Edge::between(section[0], section[section.len() - 1]);
    let is_end = |at: Coord| at.meets(chord.a) || at.meets(chord.b);
    let mut cut_off = Edges::default();
    cut_off.add_polygon(&[section.to_vec()]);

    let rect = Rect::around(section).unwrap_or(chord.rect());
    !edges.any_near(&rect, &mut |at| {
        let other = &edges.list[at];
        let meets = || {
            other
                .contact(&chord)
                .is_some_and(|own| !matches!(own, Contact::Touch(at) if is_end(at)))
        };
        !own.contains(&at)
            && (meets()
                || [other.a, other.b].into_iter().any(|end| !is_end(end) && cut_off.holds(end)))
    })
}

/// A size of zero leaves that dimension as it is.
pub(crate) fn snap_to_grid(
    mut body: Body,
    frame: Frame,
    origin: Coord,
    size: Coord,
) -> SqlResult<Body> {
    let snap = |value: f64, origin: f64, size: f64| match size > 0.0 {
        true => ((value - origin) / size).round_ties_even() * size + origin,
        false => value,
    };
    body.each_coord_mut(&mut |at| {
        (at.x, at.y) = (snap(at.x, origin.x, size.x), snap(at.y, origin.y, size.y));
        (at.z, at.m) = (snap(at.z, origin.z, size.z), snap(at.m, origin.m, size.m));
    });

    body.with_paths(&mut |path, is_ring| {
        let mut path = path.to_vec();
        path.dedup_by(|a, b| frame.ordinates(*a).eq(frame.ordinates(*b)));
        Ok(if path.len() < if is_ring { 4 } else { 2 } { Vec::new() } else { path })
    })
}

fn without_repetitions(path: &[Coord], tolerance: f64, least: usize) -> Vec<Coord> {
    let mut kept: Vec<Coord> = path.iter().take(1).copied().collect();
    for (place, at) in path.iter().enumerate().skip(1) {
        let (last, rest) = (kept[kept.len() - 1], path.len() - place);
        let is_repeated =
            if tolerance > 0.0 { last.distance(*at) <= tolerance } else { last == *at };
        if is_repeated && kept.len() + rest > least {
            // The end stays, in place of the vertex before it.
            if rest > 1 || tolerance <= 0.0 {
                continue;
            } else if kept.len() > 1 {
                kept.pop();
            }
        }
        kept.push(*at);
    }
    kept
}

pub(crate) fn remove_repeated(body: &Body, tolerance: f64) -> SqlResult<Body> {
    match body {
        Body::Many(Kind::MultiPoint, _) => {
            let (mut points, mut edges, mut pulse) =
                (body.points(), Edges::default(), Pulse::default());
            points.sort_by(|a, b| a.y.total_cmp(&b.y).then(a.order(b)));
            points.iter().for_each(|at| edges.add_path(&[*at], None));

            let mut is_kept = vec![true; edges.list.len()];
            for (own, edge) in edges.list.iter().enumerate() {
                let reach =
                    edge.rect().expanded(Coord::new(tolerance.max(0.0), tolerance.max(0.0)));
                let near = if is_kept[own] { edges.near(&reach) } else { Vec::new() };
                pulse.beat(near.len())?;
                for other in near.into_iter().filter(|other| *other > own) {
                    is_kept[other] &= edges.list[other].a.distance(edge.a) > tolerance;
                }
            }
            let kept =
                edges.list.iter().zip(is_kept).filter(|own| own.1).map(|own| Body::point(own.0.a));
            Ok(Body::Many(Kind::MultiPoint, kept.collect()))
        }

        Body::Many(kind, members) => Ok(Body::Many(
            *kind,
            members.iter().map(|own| remove_repeated(own, tolerance)).collect::<SqlResult<_>>()?,
        )),
        _ => body.with_paths(&mut |path, is_ring| {
            Ok(without_repetitions(path, tolerance, if is_ring { 4 } else { 2 }))
        }),
    }
}
