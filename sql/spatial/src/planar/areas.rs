//! Boolean operations on polygons, by `i_overlay` on a grid of integers that is finer than the largest coordinate's last digit.
//! Vertices of the input get their own coordinates back.

use super::edges::{Edges, side};
use super::measure::signed_area;
use crate::model::{Coord, distinct, is_closed};
use crate::rect::Rect;
use i_overlay::core::overlay::{ContourDirection, IntOverlayOptions, Overlay, ShapeType};
use i_overlay::core::solver::Solver;
use i_overlay::i_float::int::point::IntPoint;
use rustc_hash::FxHashMap;
use types::SqlResult;

pub(crate) use i_overlay::core::fill_rule::FillRule;
pub(crate) use i_overlay::core::overlay_rule::OverlayRule;

/// `i_overlay` takes coordinates below 2^61.
const GRID_BITS: i32 = 59;

/// So many areas are united in one pass.
pub(crate) const AT_ONCE_MAX: usize = 16;

pub(crate) type Ring = Vec<Coord>;

/// True if all vertices lie on one line.
pub(crate) fn is_flat(ring: &[Coord]) -> bool {
    let other = ring.iter().find(|at| !at.meets(ring[0]));
    other.is_none_or(|other| ring.iter().all(|at| side(ring[0], *other, *at) == 0))
}

/// Shells run clockwise and holes the other way, so that the inside is to the right.
pub(crate) fn oriented(rings: &[Ring]) -> Vec<Ring> {
    let turn = |(at, ring): (usize, &Ring)| match (signed_area(ring) > 0.0) == (at == 0) {
        true => ring.iter().rev().copied().collect(),
        false => ring.clone(),
    };
    rings.iter().enumerate().map(turn).collect()
}

/// The rings of polygons, so that [`FillRule::NonZero`] gives their union.
pub(crate) fn rings_of(polygons: &[&[Ring]]) -> Vec<Ring> {
    polygons.iter().flat_map(|rings| oriented(rings)).collect()
}

/// The polygons of the result, [`oriented`].
pub(crate) fn overlay(
    subject: &[Ring],
    clip: &[Ring],
    rule: OverlayRule,
    fill: FillRule,
) -> SqlResult<Vec<Vec<Ring>>> {
    let all = || subject.iter().chain(clip);
    let Some(rect) = all().filter_map(|ring| Rect::around(ring)).reduce(Rect::joined) else {
        return Ok(Vec::new());
    };
    let mut edges = Edges::default();
    all().for_each(|ring| edges.add_path(ring, Some(0)));
    edges.check_crossings()?;

    // A power of two changes no digit.
    let scale =
        2_f64.powi((GRID_BITS - rect.magnitude().max(1e-200).log2().ceil() as i32).min(1000));
    let options = IntOverlayOptions {
        preserve_input_collinear: true,
        output_direction: ContourDirection::Clockwise,
        preserve_output_collinear: true,
        min_output_area: 0,
        ogc: true,
    };
    let mut overlay = Overlay::<i64>::new_custom(edges.list.len(), options, Solver::default());

    let mut originals = FxHashMap::default();
    for (rings, role) in [(subject, ShapeType::Subject), (clip, ShapeType::Clip)] {
        for ring in rings {
            let on_grid = |at: &Coord| {
                let (x, y) = ((at.x * scale).round() as i64, (at.y * scale).round() as i64);
                originals.entry((x, y)).or_insert(*at);
                IntPoint::new(x, y)
            };
            let open = &ring[..ring.len() - usize::from(is_closed(ring))];
            overlay.add_contour(&open.iter().map(on_grid).collect::<Vec<_>>(), role);
        }
    }

    // A crossing on an edge along an axis has that edge's coordinate, also where the grid was too coarse for it.
    let xs: FxHashMap<i64, f64> = originals.iter().map(|(own, at)| (own.0, at.x)).collect();
    let ys: FxHashMap<i64, f64> = originals.iter().map(|(own, at)| (own.1, at.y)).collect();
    let restored = |at: &IntPoint<i64>| {
        let ordinate = |known: &FxHashMap<i64, f64>, own: i64| {
            known.get(&own).copied().unwrap_or(own as f64 / scale)
        };
        originals
            .get(&(at.x, at.y))
            .copied()
            .unwrap_or_else(|| Coord::new(ordinate(&xs, at.x), ordinate(&ys, at.y)))
    };
    let ring = |contour: &Vec<IntPoint<i64>>| {
        distinct(&Vec::from_iter(contour.iter().chain(contour.first()).map(restored)))
    };
    let polygons = overlay
        .overlay(rule, fill)
        .into_iter()
        .map(|own| own.iter().map(ring).collect::<Vec<Ring>>());

    // Rounding can flatten a sliver.
    let polygons = polygons.filter(|rings| rings.first().is_some_and(|shell| !is_flat(shell)));
    Ok(polygons.map(|rings| rings.into_iter().filter(|ring| !is_flat(ring)).collect()).collect())
}

/// The union of polygons.
pub(crate) fn united(polygons: &[&[Ring]]) -> SqlResult<Vec<Vec<Ring>>> {
    union_of(polygons.iter().map(|rings| oriented(rings)).collect())
}

/// The union of areas, each of which is what some rings enclose by [`FillRule::NonZero`].
///
/// Of many areas that overlap, nearly all crossings lie inside the result, and their number grows with the square. So
/// neighbours are united first, and then the results, which have lost their inner edges.
pub(crate) fn union_of(areas: Vec<Vec<Ring>>) -> SqlResult<Vec<Vec<Ring>>> {
    let mut areas: Vec<_> = areas.into_iter().filter_map(with_rect).collect();
    Ok(cascade(&mut areas)?.into_iter().map(|(_, rings)| rings).collect())
}

/// Rings, and the box around them.
type Area = (Rect, Vec<Ring>);

fn with_rect(rings: Vec<Ring>) -> Option<Area> {
    Some((rings.iter().filter_map(|ring| Rect::around(ring)).reduce(Rect::joined)?, rings))
}

fn rect_of(areas: &[Area]) -> Option<Rect> {
    areas.iter().map(|(rect, _)| *rect).reduce(Rect::joined)
}

/// Takes the rings out of the areas.
fn cascade(areas: &mut [Area]) -> SqlResult<Vec<Area>> {
    let Some(all) = rect_of(areas).filter(|_| areas.len() > AT_ONCE_MAX) else {
        return at_once(areas);
    };

    // Halves along the longer side.
    let is_wide = all.width() > all.height();
    let place =
        |(Rect { low, high }, _): &Area| if is_wide { low.x + high.x } else { low.y + high.y };
    areas.sort_by(|a, b| place(a).total_cmp(&place(b)));
    let (first, second) = areas.split_at_mut(areas.len() / 2);
    let (first, second) = (cascade(first)?, cascade(second)?);

    // A polygon that stays clear of the other half is done.
    let (mut done, mut open) = (Vec::new(), Vec::new());
    for (other, half) in [rect_of(&second), rect_of(&first)].into_iter().zip([first, second]) {
        for own in half {
            let may_meet = other.is_some_and(|other| other.meets(&own.0));
            if may_meet { open.push(own) } else { done.push(own) }
        }
    }
    done.extend(at_once(&mut open)?);
    Ok(done)
}

fn at_once(areas: &mut [Area]) -> SqlResult<Vec<Area>> {
    functions::waiter_interrupted().map_or(Ok(()), Err)?;
    let rings: Vec<Ring> = areas.iter_mut().flat_map(|(_, rings)| std::mem::take(rings)).collect();
    Ok(filled(&rings, FillRule::NonZero)?.into_iter().filter_map(with_rect).collect())
}

/// What the rings enclose by a rule.
pub(crate) fn filled(rings: &[Ring], fill: FillRule) -> SqlResult<Vec<Vec<Ring>>> {
    overlay(rings, &[], OverlayRule::Subject, fill)
}
