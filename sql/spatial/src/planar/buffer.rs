//! `ST_Buffer`. The outline of a path is a ring that goes out along one side and back along the other.
//! It winds clockwise around each point within the distance, however it crosses itself.

use super::areas::{self, FillRule, OverlayRule, Ring};
use super::edges::side;
use super::simplify::douglas_peucker;
use crate::errors::{charge, failed};
use crate::model::{Body, Coord, Kind, distinct, is_closed};
use std::f64::consts::{FRAC_PI_2, PI, TAU};
use types::{SqlError, SqlResult};

/// Detail below this share of the distance is dropped from long paths: their outline would cross itself too often.
const DETAIL: f64 = 0.002;
const DETAILED_MAX: usize = 100;

#[derive(Clone, Copy, PartialEq)]
enum Cap {
    Round,
    Flat,
    Square,
}

#[derive(Clone, Copy, PartialEq)]
enum Join {
    Round,
    Mitre,
    Bevel,
}

#[derive(Clone, Copy)]
pub(crate) struct Style {
    /// Segments of a quarter circle.
    pub(crate) quarter: i32,
    cap: Cap,
    join: Join,
    mitre_limit: f64,
}

impl Style {
    pub(crate) fn round(quarter: i32) -> Style {
        Style { quarter: quarter.max(1), cap: Cap::Round, join: Join::Round, mitre_limit: 5.0 }
    }

    /// From options such as `quad_segs=4 endcap=flat`.
    pub(crate) fn parse(options: &str) -> SqlResult<Style> {
        let mut style = Style::round(8);
        for option in options.split_whitespace() {
            let unknown = || failed(format!("invalid buffer parameter: {option}"));
            match option.split_once('=').ok_or_else(unknown)? {
                ("quad_segs", count) => {
                    style.quarter = count.parse::<i32>().map_err(|_| unknown())?.max(1)
                }
                ("endcap", "round") => style.cap = Cap::Round,
                ("endcap", "flat" | "butt") => style.cap = Cap::Flat,
                ("endcap", "square") => style.cap = Cap::Square,
                ("join", "round") => style.join = Join::Round,
                ("join", "mitre" | "miter") => style.join = Join::Mitre,
                ("join", "bevel") => style.join = Join::Bevel,

                ("mitre_limit" | "miter_limit", limit) => {
                    style.mitre_limit = limit.parse().map_err(|_| unknown())?
                }
                ("side", "both") => {}
                ("side", "left" | "right") => {
                    return Err(SqlError::not_supported("buffers on one side are not supported"));
                }
                _ => return Err(unknown()),
            }
        }
        Ok(style)
    }
}

/// A direction of length one.
type Unit = (f64, f64);

fn direction(a: Coord, b: Coord) -> Unit {
    ((b.x - a.x) / a.distance(b), (b.y - a.y) / a.distance(b))
}

fn left((x, y): Unit) -> Unit {
    (-y, x)
}

struct Outline {
    style: Style,
    radius: f64,
    ring: Ring,
}

impl Outline {
    /// Adds the point that lies so many radii from `at`, along a direction and to its left.
    fn add(&mut self, at: Coord, unit: Unit, ahead: f64, aside: f64) {
        let (x, y) = (unit.0 * ahead - unit.1 * aside, unit.1 * ahead + unit.0 * aside);
        self.ring.push(Coord::new(at.x + x * self.radius, at.y + y * self.radius));
    }

    /// The inner vertices of a clockwise arc.
    fn arc(&mut self, centre: Coord, from: Unit, angle: f64) {
        let steps = (angle / (FRAC_PI_2 / f64::from(self.style.quarter))).round();
        let exact = |value: f64| if value.abs() < 1e-15 { 0.0 } else { value };
        for step in 1..steps as usize {
            let (sin, cos) = (from.1.atan2(from.0) - step as f64 * (angle / steps)).sin_cos();
            self.add(centre, (exact(cos), exact(sin)), 1.0, 0.0);
        }
    }

    /// The left side at `at`. `may_cut`: an inner corner may end where its two sides cross.
    fn corner(&mut self, [before, at, after]: [Coord; 3], may_cut: bool) {
        let (u, v) = (direction(before, at), direction(at, after));
        let angle = (u.0 * v.1 - u.1 * v.0).abs().atan2(u.0 * v.0 + u.1 * v.1);
        let (reach, is_inner) = ((angle / 2.0).tan(), side(before, at, after) > 0);
        let room = before.distance(at).min(at.distance(after)) / self.radius;
        let is_mitred = self.style.join == Join::Mitre && !is_inner;

        if angle < 1e-9 {
            return;
        } else if is_inner && may_cut && reach.max(angle.sin()) <= room {
            return self.add(at, u, -reach, 1.0);
        } else if is_mitred && self.style.mitre_limit * (angle / 2.0).cos() >= 1.0 {
            return self.add(at, u, reach, 1.0);
        }

        let ahead = if is_mitred {
            (self.style.mitre_limit - (angle / 2.0).cos()).max(0.0) / (angle / 2.0).sin()
        } else {
            0.0
        };
        self.add(at, u, ahead, 1.0);
        if is_inner {
            self.ring.push(Coord::new(at.x, at.y));
        } else if self.style.join == Join::Round {
            self.arc(at, left(u), angle);
        }
        self.add(at, v, -ahead, 1.0);
    }

    fn cap(&mut self, before: Coord, end: Coord) {
        let (unit, ahead) = (direction(before, end), f64::from(self.style.cap == Cap::Square));
        self.add(end, unit, ahead, 1.0);
        if self.style.cap == Cap::Round {
            self.arc(end, left(unit), PI);
        }
        self.add(end, unit, ahead, -1.0);
    }

    fn point(&mut self, at: Coord) {
        match self.style.cap {
            Cap::Round => {
                self.add(at, (1.0, 0.0), 1.0, 0.0);
                self.arc(at, (1.0, 0.0), TAU);
            }
            Cap::Square => [(1.0, 1.0), (1.0, -1.0), (-1.0, -1.0), (-1.0, 1.0)]
                .into_iter()
                .for_each(|(x, y)| self.add(at, (1.0, 0.0), x, y)),
            Cap::Flat => {}
        }
    }

    /// The left side of a closed path. Cutting all its corners would turn a ring that is too narrow inside out,
    /// and so one of them is not cut.
    fn round_trip(&mut self, path: &[Coord]) {
        self.corner([path[path.len() - 2], path[0], path[1]], false);
        path.windows(3).for_each(|own| self.corner([own[0], own[1], own[2]], true));
    }

    fn finish(&mut self, out: &mut Vec<Ring>) {
        let mut ring = std::mem::take(&mut self.ring);
        if let Some(&first) = ring.first() {
            ring.push(first);
            out.push(ring);
        }
    }

    fn path(&mut self, path: &[Coord], out: &mut Vec<Ring>) {
        let mut path = distinct(path);
        if path.len() > DETAILED_MAX {
            path = distinct(&douglas_peucker(&path, self.radius * DETAIL, 2));
        }
        let is_ring = path.len() > 3 && is_closed(&path);

        for _ in 0..path.len().min(2) {
            match path[..] {
                [at] => self.point(at),
                _ if is_ring => {
                    self.round_trip(&path);
                    self.finish(out);
                }
                _ => {
                    path.windows(3).for_each(|own| self.corner([own[0], own[1], own[2]], true));
                    self.cap(path[path.len() - 2], path[path.len() - 1]);
                }
            }
            path.reverse();
        }
        self.finish(out);
    }
}

pub(crate) fn buffer(body: &Body, distance: f64, style: Style) -> SqlResult<Body> {
    if !distance.is_finite() {
        return Err(failed("the distance of a buffer must be a finite number"));
    }
    charge(
        (body.count() as f64 * 2.0 + 2.0) * f64::from(style.quarter).max(8.0) / 4.0
            + 4.0 * f64::from(style.quarter) * body.leaves().len() as f64,
    )?;

    // The buffer of many parts is the union of theirs.
    if distance > 0.0 && body.leaves().len() > areas::AT_ONCE_MAX {
        let mut parts = Vec::new();
        for leaf in body.leaves() {
            parts.push(areas::rings_of(&buffer(leaf, distance, style)?.polygons()));
        }
        let polygons = areas::union_of(parts)?.into_iter().map(Body::Polygon);
        return Ok(Body::gathered(polygons.collect(), Kind::Polygon));
    }

    let (mut outline, mut outlines) =
        (Outline { style, radius: distance.abs(), ring: Vec::new() }, Vec::new());
    let rings = areas::rings_of(&body.polygons());

    if distance > 0.0 {
        body.points().into_iter().for_each(|at| outline.path(&[at], &mut outlines));
        body.lines().into_iter().for_each(|line| outline.path(line, &mut outlines));
    }
    if distance != 0.0 {
        rings.iter().for_each(|ring| outline.path(ring, &mut outlines));
    }

    let rule = if distance > 0.0 { OverlayRule::Union } else { OverlayRule::Difference };
    let polygons = match body {
        Body::Point(_) => outlines.into_iter().map(|ring| vec![ring]).collect(),
        _ => areas::overlay(&rings, &outlines, rule, FillRule::NonZero)?,
    };
    Ok(Body::gathered(polygons.into_iter().map(Body::Polygon).collect(), Kind::Polygon))
}
