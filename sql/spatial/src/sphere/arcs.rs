//! The edges of a `geography`: which points they enclose, and where two shapes are nearest.

use super::vector::Vector;
use crate::errors::{Pulse, failed, find};
use crate::model::{Body, Coord, is_closed, segments};
use std::ops::Range;
use types::SqlResult;

/// Points that are nearer on the unit sphere are one: 60 nanometres on the Earth.
pub(crate) const TOLERANCE: f64 = 1e-14;
/// So many arcs share a ball, by which searches pass them over.
const RUN: usize = 32;

/// The shorter way between two points. A point is an arc whose ends are equal.
#[derive(Clone, Copy)]
pub(crate) struct Arc {
    pub(crate) a: Vector,
    pub(crate) b: Vector,
    /// Of its great circle; `None` for a point.
    pub(crate) pole: Option<Vector>,
}

impl Arc {
    fn new(a: Vector, b: Vector) -> SqlResult<Arc> {
        if (a + b).length() < TOLERANCE {
            return Err(failed("an edge between antipodal points has no direction"));
        }
        Ok(Arc { a, b, pole: a.normal(b).unit() })
    }

    /// True if the foot of a point on the great circle lies between the ends.
    pub(crate) fn spans(&self, at: Vector) -> bool {
        self.pole.is_some_and(|pole| {
            self.a.normal(at).dot(pole) >= 0.0 && at.normal(self.b).dot(pole) >= 0.0
        })
    }

    fn nearest(&self, at: Vector) -> Vector {
        let foot =
            self.pole.filter(|_| self.spans(at)).and_then(|pole| (at - pole * at.dot(pole)).unit());
        foot.unwrap_or(if (at - self.a).length() <= (at - self.b).length() {
            self.a
        } else {
            self.b
        })
    }

    /// Where it passes through the plane with this normal. An end in the plane counts as being behind it.
    fn through(&self, normal: Vector) -> Option<Vector> {
        let (a, b) = (self.a.dot(normal), self.b.dot(normal));
        ((a > 0.0) != (b > 0.0)).then(|| (self.a * b.abs() + self.b * a.abs()).unit())?
    }

    fn crossing(&self, other: &Arc) -> Option<Vector> {
        self.through(other.pole?).filter(|at| other.spans(*at))
    }

    fn nearest_pair(&self, other: &Arc) -> (Vector, Vector) {
        if let Some(at) = self.crossing(other) {
            return (at, at);
        }
        let ends = [self.a, self.b].map(|own| (own, other.nearest(own)));
        let others = [other.a, other.b].map(|own| (self.nearest(own), own));
        ends.into_iter()
            .chain(others)
            .fold(ends[0], |best, own| if chord(own) < chord(best) { own } else { best })
    }
}

fn chord((a, b): (Vector, Vector)) -> f64 {
    (a - b).length()
}

/// Consecutive arcs of a path, and a ball that holds them.
struct Run {
    arcs: Range<usize>,
    centre: Vector,
    radius: f64,
}

struct Polygon {
    runs: Range<usize>,
    /// The point opposite to the middle of the shell.
    outside: Vector,
}

#[derive(Default)]
pub(crate) struct Arcs {
    pub(crate) list: Vec<Arc>,
    /// The first vertex of each path.
    starts: Vec<Vector>,
    runs: Vec<Run>,
    polygons: Vec<Polygon>,
}

impl Arcs {
    pub(crate) fn of(body: &Body) -> SqlResult<Arcs> {
        let mut arcs = Arcs::default();
        for leaf in body.leaves() {
            let Body::Polygon(rings) = leaf else {
                arcs.add(&leaf.coords(), false)?;
                continue;
            };
            let (first_arc, first_run) = (arcs.list.len(), arcs.runs.len());
            arcs.add(&rings[0], true)?;

            let shell = &arcs.list[first_arc..];
            let sum = shell
                .iter()
                .fold(Vector::default(), |sum, own| sum + (own.a + own.b) * chord((own.a, own.b)));
            let outside = sum.unit().unwrap_or(shell[0].a) * -1.0;
            rings[1..].iter().try_for_each(|ring| arcs.add(ring, true))?;
            arcs.polygons.push(Polygon { runs: first_run..arcs.runs.len(), outside });
        }
        Ok(arcs)
    }

    fn add(&mut self, path: &[Coord], is_ring: bool) -> SqlResult<()> {
        let (Some(&first), Some(&last), from) = (path.first(), path.last(), self.list.len()) else {
            return Ok(());
        };
        let closing = (path.len() == 1 || is_ring && !is_closed(path)).then_some((last, first));
        let mut a = Vector::of(first);
        self.starts.push(a);
        for (_, next) in segments(path).chain(closing) {
            let b = Vector::of(next);
            self.list.push(Arc::new(std::mem::replace(&mut a, b), b)?);
        }

        for start in (from..self.list.len()).step_by(RUN) {
            let arcs = start..self.list.len().min(start + RUN);
            let centre = self.list[arcs.start + arcs.len() / 2].a;
            let reach = self.list[arcs.clone()]
                .iter()
                .flat_map(|own| [own.a, own.b])
                .map(|own| chord((own, centre)));
            // Only a cap that is smaller than a hemisphere holds the arcs between its points.
            let radius = Some(reach.fold(0.0, f64::max)).filter(|own| *own < 1.4).unwrap_or(2.0);
            self.runs.push(Run { arcs, centre, radius: radius + TOLERANCE });
        }
        Ok(())
    }

    /// True if a point lies in a polygon. One on a border may count either way.
    pub(crate) fn encloses(&self, at: Vector) -> bool {
        self.polygons.iter().any(|polygon| {
            let normal = at.normal(polygon.outside);
            let normal = normal
                .unit()
                .filter(|_| normal.length() > 1e-7)
                .unwrap_or_else(|| at.perpendicular());
            let ahead = normal.normal(at);
            let reach = polygon.outside.dot(ahead).abs().atan2(polygon.outside.dot(at));

            let runs = self.runs[polygon.runs.clone()]
                .iter()
                .filter(|run| run.centre.dot(normal).abs() <= run.radius);
            let passes = runs
                .flat_map(|run| &self.list[run.arcs.clone()])
                .filter_map(|arc| arc.through(normal));
            passes.filter(|own| (0.0..reach).contains(&own.dot(ahead).atan2(own.dot(at)))).count()
                % 2
                == 1
        })
    }

    /// The nearest points of the edges, or any that are at most `enough` apart.
    fn nearest_edges(&self, other: &Arcs, enough: f64) -> SqlResult<Option<(Vector, Vector)>> {
        let mut best = self.starts.first().copied().zip(other.starts.first().copied());
        let (mut least, mut pulse) = (best.map_or(0.0, chord), Pulse::default());
        for own in &self.runs {
            let gap = |run: &Run| chord((own.centre, run.centre)) - own.radius - run.radius;
            let mut near: Vec<&Run> = other.runs.iter().filter(|run| gap(run) < least).collect();
            near.sort_by(|a, b| gap(a).total_cmp(&gap(b)));
            pulse.beat(other.runs.len())?;

            for run in near {
                if least <= enough || gap(run) >= least {
                    break;
                }
                pulse.beat(own.arcs.len() * run.arcs.len())?;
                for arc in &self.list[own.arcs.clone()] {
                    for pair in
                        other.list[run.arcs.clone()].iter().map(|other| arc.nearest_pair(other))
                    {
                        if chord(pair) < least {
                            (best, least) = (Some(pair), chord(pair));
                        }
                    }
                }
            }
        }
        Ok(best)
    }

    /// The nearest points of two shapes, which are equal if the shapes meet. `None` if one is empty.
    pub(crate) fn nearest(&self, other: &Arcs) -> SqlResult<Option<(Coord, Coord)>> {
        let inside = |own: &Arcs, other: &Arcs| find(&own.starts, |at| other.encloses(at));
        let pair = match inside(self, other)?.or(inside(other, self)?) {
            Some(at) => Some((at, at)),
            None => self.nearest_edges(other, TOLERANCE)?,
        };
        Ok(pair
            .map(|(a, b)| (a.degrees(), if chord((a, b)) <= TOLERANCE { a } else { b }.degrees())))
    }

    fn borders(&self, at: Vector) -> bool {
        let runs = self.runs.iter().filter(|run| chord((run.centre, at)) <= run.radius);
        runs.flat_map(|run| &self.list[run.arcs.clone()])
            .any(|arc| chord((arc.nearest(at), at)) <= TOLERANCE)
    }

    /// Each arc of the inner shape is cut where the outer one meets it. Then a piece is covered if its middle is.
    pub(crate) fn covers(&self, inner: &Arcs) -> SqlResult<bool> {
        let (holds, mut pulse) =
            (|at: Vector| self.encloses(at) || self.borders(at), Pulse::default());
        for arc in &inner.list {
            let mut cuts = vec![arc.a, arc.b];
            for own in self.list.iter().filter(|_| arc.pole.is_some()) {
                let touching = [own.a, own.b]
                    .into_iter()
                    .filter(|at| chord((arc.nearest(*at), *at)) <= TOLERANCE);
                cuts.extend(touching.chain(own.crossing(arc)));
            }
            cuts.sort_by(|a, b| chord((*a, arc.a)).total_cmp(&chord((*b, arc.a))));

            pulse.beat(self.list.len())?;
            if !cuts.windows(2).all(|own| holds((own[0] + own[1]).unit().unwrap_or(own[0]))) {
                return Ok(false);
            }
        }

        // A hole of the outer shape may lie wholly in a polygon of the inner one.
        let is_in_inner = |at: Vector| inner.encloses(at) && !inner.borders(at);
        let has_dimension = inner.polygons.is_empty() || !self.polygons.is_empty();
        Ok(!inner.list.is_empty() && has_dimension && find(&self.starts, is_in_inner)?.is_none())
    }
}
