//! `ST_MakeValid`: no vertex is lost. What has collapsed stays as a line or a point.

use super::areas::{self, FillRule, Ring};
use super::edges::{Edges, Location};
use super::noding::Noded;
use super::{overlay, validity};
use crate::errors::filter;
use crate::model::{Body, Kind, Shape, distinct};
use rustc_hash::{FxHashMap, FxHashSet};
use types::SqlResult;

/// A point is inside if a ray from it crosses an odd number of edges.
fn polygons(body: &Body) -> SqlResult<Body> {
    let rings: Vec<Ring> = body.polygons().into_iter().flatten().cloned().collect();
    let mut filled = areas::filled(&rings, FillRule::EvenOdd)?;
    if filled.is_empty() {
        // A ring that is there twice cancels itself.
        filled = areas::filled(&areas::rings_of(&body.polygons()), FillRule::NonZero)?;
    }
    let mut result = Edges::default();
    filled.iter().for_each(|own| result.add_polygon(own));

    // An edge that is there an even number of times bounds nothing.
    let edges = Edges::of(body);
    let (noded, mut is_odd) = (Noded::new(&edges)?, FxHashMap::<_, bool>::default());
    noded.pieces.iter().for_each(|piece| *is_odd.entry(piece.key()).or_default() ^= true);
    let pieces = Vec::from_iter(noded.pieces.iter().filter(|piece| !is_odd[&piece.key()]));
    let outside = filter(&pieces, |piece| result.locate(piece.middle()) == Location::Outside)?;
    let outside: FxHashSet<_> = outside.into_iter().map(|piece| piece.key()).collect();
    let lines = noded.lines(&mut |piece| outside.contains(&piece.key()));
    let points = filter(&edges.list, |own| own.is_point() && !result.holds(own.a))?
        .into_iter()
        .map(|own| own.a);
    let points: Vec<Body> = overlay::unique(points).into_iter().map(Body::point).collect();

    let groups = [filled.into_iter().map(Body::Polygon).collect(), lines, points];
    let groups = groups
        .into_iter()
        .filter(|own| !own.is_empty())
        .map(|own| Body::gathered(own, body.kind()));
    Ok(match Vec::from_iter(groups) {
        groups if groups.len() > 1 => Body::Many(Kind::Collection, groups),
        groups => Body::gathered(groups, body.kind()),
    })
}

fn repaired(body: &Body) -> SqlResult<Body> {
    let result = match body {
        _ if validity::flaw(body)?.is_none() => return Ok(body.clone()),
        Body::Line(line) => Body::Point(distinct(line).first().copied()),
        Body::Many(Kind::Collection, members) => {
            Body::Many(Kind::Collection, members.iter().map(repaired).collect::<SqlResult<_>>()?)
        }
        Body::Many(Kind::MultiLine, members) => {
            Body::collection(members.iter().map(repaired).collect::<SqlResult<_>>()?)
        }
        _ => polygons(body)?,
    };

    Ok(match (body, result) {
        (Body::Many(..), single @ (Body::Point(_) | Body::Line(_) | Body::Polygon(_))) => {
            Body::collection(vec![single])
        }
        (_, result) => result,
    })
}

pub(crate) fn make_valid(shape: &Shape) -> SqlResult<Shape> {
    let (body, frame) = (repaired(&shape.body)?, shape.frame.without_m());
    Ok(if body == shape.body {
        frame.with(body)
    } else {
        overlay::with_heights(frame.with(body), &[shape])
    })
}
