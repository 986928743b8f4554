//! `ST_MakeValid`: no vertex is lost. What has collapsed stays as a line or a point.

use super::areas::{self, FillRule, Ring};
use super::edges::Edges;
use super::noding::Noded;
use super::{faces, overlay, validity};
use crate::errors::filter;
use crate::model::{Body, Kind, Shape, distinct};
use rustc_hash::FxHashSet;
use types::SqlResult;

/// As in PostGIS, edges that coincide count as one. Those that then bound nothing stay as lines.
fn polygons(body: &Body) -> SqlResult<Body> {
    let edges = Edges::of(body);
    let (noded, mut seen) = (Noded::new(&edges)?, FxHashSet::default());
    let pieces = Vec::from_iter(noded.pieces.iter().filter(|piece| seen.insert(piece.key())));

    // Without such edges the rings themselves give the layers, and no rounded crossing enters the overlay.
    let (rings, loose): (Vec<Ring>, FxHashSet<_>) = if pieces.len() == noded.pieces.len() {
        (body.polygons().into_iter().flatten().cloned().collect(), FxHashSet::default())
    } else {
        let layers = faces::layers(&pieces)?;
        let loose = pieces.iter().zip(layers.are_borders).filter(|(_, is_border)| !is_border);
        (layers.rings, loose.map(|(piece, _)| piece.key()).collect())
    };
    let filled = areas::filled(&rings, FillRule::EvenOdd)?;
    let mut result = Edges::default();
    filled.iter().for_each(|own| result.add_polygon(own));

    let lines = noded.lines(&mut |piece| loose.contains(&piece.key()));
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
