//! The operator class of `geometry` and `geography`: a value's key is its bounding box. The keys are a stored form.

use super::{short_name, typmod};
use crate::format::wkb;
use crate::model::{Coord, Kind};
use crate::prepared::{self, Operand, Prepared};
use crate::sphere::Spheroid;
use crate::sphere::bounds::Cap;
use types::gin::shape::{Extent, KeyForm, LeastDistance, Window, key_of, planar_distance};
use types::gin::{Class, Search};
use types::{Datum, Oid, SqlType, oid};

/// Empty shapes are equal to each other, and further away than all others.
const NOWHERE: Extent = [(f64::MAX, f64::MAX); 2];

/// True for a function that holds only if its first two arguments meet, or lie within its third.
pub(super) fn is_searched(native: &str) -> bool {
    matches!(
        short_name(native),
        "geometry_overlaps"
            | "geometry_contains"
            | "geometry_within"
            | "geometry_same"
            | "geometry_overlaps_nd"
            | "geography_overlaps"
            // The exact tests.
            | "st_intersects"
            | "st_contains"
            | "st_containsproperly"
            | "st_within"
            | "st_covers"
            | "st_coveredby"
            | "st_crosses"
            | "st_touches"
            | "st_overlaps"
            | "st_equals"
            | "st_orderingequals"
            | "st_dwithin"
            | "st_dfullywithin"
            | "st_3ddwithin"
            | "st_3dintersects"
    )
}

fn prepare(value: &Datum) -> Option<Operand> {
    if let Datum::Bytea(value) = value { prepared::prepare(value).ok() } else { None }
}

fn is_geography(ty: Oid) -> bool {
    types::base_oid(ty) == oid::GEOGRAPHY
}

fn planar_window(own: &Prepared, distance: f64) -> Option<Vec<Extent>> {
    // The operators round both boxes outwards, each by less than 2^-23 of its coordinates.
    let rect = own.rect?.expanded(Coord::new(distance, distance));
    let widened = |(low, high): (f64, f64)| {
        (low - (low.abs() * 4e-7 + 1e-37), high + (high.abs() * 4e-7 + 1e-37))
    };
    let is_in_range = rect.magnitude() < 1e38;
    Some(vec![if is_in_range { rect.extent().map(widened) } else { [(f64::MIN, f64::MAX); 2] }])
}

fn spherical_window(own: &Prepared, distance: f64) -> Option<Vec<Extent>> {
    let radius =
        Spheroid::of(own.shape.frame.srid, true).map_or(f64::MIN_POSITIVE, |own| own.radii().0);
    Some(Cap::of(own)?.window(distance / radius))
}

/// An index covers an area with a few squares, so a long and narrow one is cut across. One around a pole is such.
fn pieces(area: Extent, most: f64) -> impl Iterator<Item = Extent> {
    let [width, height] = area.map(|(low, high)| high - low);
    let (axis, ratio) = if width > height { (0, width / height) } else { (1, height / width) };
    let (low, high) = area[axis];
    // The margin for rounding makes the area of a point narrow too.
    let is_long = ratio > 8.0 && ratio.is_finite() && high - low > 1e-5 * low.abs();
    let count = if is_long { (ratio / 4.0).min(most) as usize } else { 1 };
    let cut = move |at: usize| {
        if at == count { high } else { low + (high - low) / count as f64 * at as f64 }
    };

    (0..count).map(move |at| {
        let mut piece = area;
        piece[axis] = (if at == 0 { low } else { cut(at) }, cut(at + 1));
        piece
    })
}

pub(super) struct Boxes(pub(super) KeyForm);

impl Class for Boxes {
    fn finds(&self, operator: &str, column: Oid, operand: Oid) -> bool {
        is_searched(operator) && types::base_oid(column) == types::base_oid(operand)
    }

    fn measures(&self, name: &str, _: Oid) -> bool {
        matches!(short_name(name), "geometry_distance_centroid" | "geography_distance_knn")
    }

    fn has_levels(&self) -> bool {
        true
    }

    fn with_sized_keys(&self) -> Option<&'static dyn Class> {
        Some(&Boxes(KeyForm::Sized))
    }

    fn keys(&self, value: &Datum, ty: SqlType, out: &mut Vec<Vec<u8>>) {
        let shape = if let Datum::Bytea(value) = value { wkb::read(value).ok() } else { None };
        let extent = shape.map(Prepared::new).and_then(|own| match is_geography(ty.oid) {
            true => Cap::of(&own).map(|cap| cap.key()),
            false => own.rect.map(|rect| rect.extent()),
        });
        out.push(key_of(extent.unwrap_or(NOWHERE), self.0));
    }

    fn search(&self, _: &str, _: &[Datum], _: SqlType) -> Search {
        Search::Everything
    }

    fn window(&self, _: &str, operands: &[Datum], ty: SqlType, _: SqlType) -> Option<Window> {
        let own = prepare(operands.first()?)?;
        let distance = if let Some(Datum::Float8(distance)) = operands.get(1) {
            distance.max(0.0)
        } else {
            0.0
        };
        let areas = if is_geography(ty.oid) {
            spherical_window(&own, distance)
        } else {
            planar_window(&own, distance)
        };

        // Other shapes than points have spans for each level.
        let has_only_points = typmod::decode(ty.typmod).0 == Some(Kind::Point);
        let most = if has_only_points { 64.0 } else { 8.0 };
        let areas = areas.unwrap_or(vec![NOWHERE]).into_iter().flat_map(|own| pieces(own, most));
        Some(Window::new(areas, self.0, has_only_points))
    }
}

/// Nothing is known of the distances from an empty shape.
pub(super) fn origin(code: Oid, value: &[u8]) -> LeastDistance {
    let origin = wkb::read(value).ok().map(Prepared::new).and_then(|own| match code {
        oid::GEOGRAPHY => {
            Some(Cap::of(&own)?.origin(&Spheroid::of(own.shape.frame.srid, false).ok()?))
        }
        _ => Some(planar_distance(own.rect?.extent())),
    });
    origin.unwrap_or_else(|| Box::new(|_| 0.0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format;

    #[test]
    fn keys_stay_as_they_are_stored() {
        let (point, line) = ("POINT(13.5 -52.25)", "LINESTRING(-500 6700000,500 6700001)");
        for (text, code, form, expected) in [
            (point, oid::GEOMETRY, KeyForm::Corner, "059555555555439F400000000000000000"),
            (point, oid::GEOGRAPHY, KeyForm::Corner, "059555555555439F400000000000000000"),
            (line, oid::GEOMETRY, KeyForm::Corner, "0C6AFAFABFB55280000000000000000000"),
            (point, oid::GEOMETRY, KeyForm::Sized, "2A9555555555439F400000000000000000"),
            (line, oid::GEOMETRY, KeyForm::Sized, "386AFAFABFB552800000000000000000007D000020"),
        ] {
            let value = Datum::Bytea(wkb::stored(&format::parse(text).unwrap()).unwrap());
            let (mut keys, mut shown) = (Vec::new(), String::new());
            Boxes(form).keys(&value, SqlType::new(code), &mut keys);
            format::hex(&keys.concat(), &mut shown);
            assert_eq!(shown, expected, "{text}");
        }
    }
}
