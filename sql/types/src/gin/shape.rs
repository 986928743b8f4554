//! Points, boxes, polygons, circles and the shapes of PostGIS in GiST and SP-GiST indexes.
//!
//! The key of a shape is the order of magnitude of its bounding box, and then the box's low corner along a Z-order curve.
//! A search covers its own box with a few cells of that curve, for each magnitude.
//!
//! ```text
//! key    level | corner (u128) | width (u16) | height (u16)
//! ```
//!
//! A box that meets a point may have its corner anywhere within the level's reach of it, so most keys in those cells belong to
//! neighbours. Width and height tell them apart before a row is read. They are shares of the reach, rounded up; a point has none.

use super::interval;
use super::{Class, Search};
use crate::extension::spatial;
use crate::geometry::{Circle, Point, Polygon, Rectangle, Shape};
use crate::{Datum, Oid, SqlType, oid};

pub(super) struct Shapes(pub(super) KeyForm);

/// What the keys of an index hold. Both are stored forms, and a key's level tells which one it has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum KeyForm {
    /// Level and corner. Each level reaches 16 times as far as the one before.
    Corner,
    /// Also width and height, and levels that are 4 times apart. Since cluster version 10.
    Sized,
}

/// The first level of [`KeyForm::Sized`].
const SIZED_LEVELS: u8 = 32;
/// Bits of size between one of these levels and the next.
const SIZED_STEP: u32 = 2;

/// Bytes of level and corner.
const CORNER_BYTES: usize = 17;

impl KeyForm {
    /// The lowest level whose boxes may be so large.
    fn level_of(self, size: u64) -> u8 {
        match self {
            KeyForm::Corner => interval::level_of(size),
            KeyForm::Sized => {
                SIZED_LEVELS + (u64::BITS - size.leading_zeros()).div_ceil(SIZED_STEP) as u8
            }
        }
    }
}

/// The largest width or height of a level.
fn reach(level: u8) -> u64 {
    match level.checked_sub(SIZED_LEVELS) {
        Some(steps) => !u64::MAX.unbounded_shl(u32::from(steps) * SIZED_STEP),
        None => interval::reach(level),
    }
}

/// The low bits of width and height that the keys of a level leave out.
fn dropped_bits(level: u8) -> u32 {
    reach(level).count_ones().saturating_sub(u16::BITS)
}

/// Smaller boxes are not told apart by their level.
const SIZE_MIN: u64 = (1 << 28) - 1;

/// PostgreSQL's operators take numbers for equal that differ by 1e-6.
const TOLERANCE: f64 = 1e-5;

/// See [`number`].
const EVEN_BELOW: f64 = 256.0;

/// Low and high end, for x and for y.
type Bounds = [(u64, u64); 2];

/// The same as coordinates. None is NaN.
pub type Extent = [(f64, f64); 2];

/// [`SIZE_MIN`] for the boxes of PostGIS, whose numbers are [`even_number`]s.
const EVEN_SIZE_MIN: u64 = (1 << 20) - 1;

/// Metres of any map projection lie below this.
const EVEN_END: f64 = (1u64 << 25) as f64;
const EVEN_STEPS: f64 = (1u64 << 37) as f64;

/// [`number`] for PostGIS. Its steps are even on the whole map, so that cells are square wherever the origin is.
fn even_number(coordinate: f64) -> u64 {
    let distance = match coordinate.abs() {
        own if own <= EVEN_END => (own * EVEN_STEPS) as u64,
        own => (1 << 62) + (own.to_bits() - EVEN_END.to_bits()),
    };
    if coordinate < 0.0 { (1 << 63) - distance } else { (1 << 63) + distance }
}

/// The inverse of [`even_number`].
fn even_coordinate(number: u64) -> f64 {
    let steps = number.abs_diff(1 << 63);
    let distance = match steps.checked_sub(1 << 62) {
        None => steps as f64 / EVEN_STEPS,
        Some(rest) => f64::from_bits((rest + EVEN_END.to_bits()).min(f64::INFINITY.to_bits())),
    };
    if number < 1 << 63 { -distance } else { distance }
}

fn bounds_of(extent: Extent) -> Bounds {
    extent.map(|(low, high)| (even_number(low), even_number(high)))
}

/// The key of a shape of PostGIS with this bounding box.
pub fn key_of(extent: Extent, form: KeyForm) -> Vec<u8> {
    key_of_bounds(bounds_of(extent), EVEN_SIZE_MIN, form)
}

fn key_of_bounds([x, y]: Bounds, size_min: u64, form: KeyForm) -> Vec<u8> {
    let (width, height) = (x.1 - x.0, y.1 - y.0);
    let level = form.level_of(width.max(height).max(size_min));
    let mut key = key(level, x.0, y.0);
    if form == KeyForm::Sized && (width, height) != (0, 0) {
        for size in [width, height] {
            key.extend(((size >> dropped_bits(level)) as u16).to_be_bytes());
        }
    }
    key
}

/// Bounds that hold the box of the shape with this key.
fn bounds_in(key: &[u8]) -> Option<Bounds> {
    let cell = Cell::of_key(key)?;
    let size = |share: [u8; 2]| {
        let dropped = dropped_bits(cell.level);
        u64::from(u16::from_be_bytes(share)) << dropped | !(u64::MAX << dropped)
    };
    Some(cell.bounds(match key[CORNER_BYTES..] {
        [a, b, c, d] => [size([a, b]), size([c, d])],
        [] if cell.level >= SIZED_LEVELS => [0; 2],
        _ => [reach(cell.level); 2],
    }))
}

/// A number that does not fall when the coordinate rises. Near zero its steps are even, unlike those of floats.
fn number(coordinate: f64) -> u64 {
    let distance = (coordinate.abs() + EVEN_BELOW).to_bits() - EVEN_BELOW.to_bits();
    if coordinate < 0.0 { (1 << 63) - distance } else { (1 << 63) + distance }
}

/// The inverse of [`number`].
fn coordinate(number: u64) -> f64 {
    let bits = (number.abs_diff(1 << 63) + EVEN_BELOW.to_bits()).min(f64::INFINITY.to_bits());
    let distance = f64::from_bits(bits) - EVEN_BELOW;
    if number < 1 << 63 { -distance } else { distance }
}

/// All of the plane for what is not a number.
fn bounds(value: &Datum, type_oid: Oid, margin: f64) -> Bounds {
    let points = match (value, type_oid) {
        (Datum::Bytea(bytes), oid::POINT) => Point::read(bytes).map(|point| vec![point]),
        (Datum::Bytea(bytes), oid::BOX) => {
            Rectangle::read(bytes).map(|own| vec![own.low, own.high])
        }
        (Datum::Bytea(bytes), oid::POLYGON) => Polygon::read(bytes).map(|own| own.points),
        (Datum::Bytea(bytes), oid::CIRCLE) => {
            Circle::read(bytes).map(|Circle { center, radius }| {
                [-radius, radius].map(|by| Point::new(center.x + by, center.y + by)).to_vec()
            })
        }
        _ => None,
    };
    let Some(points) = points.filter(|all| {
        !all.is_empty() && all.iter().all(|point| point.x.is_finite() && point.y.is_finite())
    }) else {
        return [(0, u64::MAX); 2];
    };

    let axes: [fn(&Point) -> f64; 2] = [|point| point.x, |point| point.y];
    axes.map(|of| {
        let (low, high) = points
            .iter()
            .map(of)
            .fold((f64::MAX, f64::MIN), |(low, high), at| (low.min(at), high.max(at)));
        let slack = margin * (1.0 + (low.abs().max(high.abs())) * 1e-9);
        (number(low - slack), number(high + slack))
    })
}

/// Alternating runs of 1, 2, 4 … 64 set and clear bits, the lowest run set.
const RUNS: [u128; 7] = [
    u128::MAX / 3,
    u128::MAX / 5,
    u128::MAX / 0x11,
    u128::MAX / 0x101,
    u128::MAX / 0x1_0001,
    u128::MAX / 0x1_0000_0001,
    u64::MAX as u128,
];

/// Moves bit n to bit 2n.
fn dilate(number: u64) -> u128 {
    (0..6usize)
        .rev()
        .fold(u128::from(number), |bits, at| (bits | (bits << (1u32 << at))) & RUNS[at])
}

/// The inverse of [`dilate`]. It ignores the odd bits.
fn contract(place: u128) -> u64 {
    (0..6usize).fold(place & RUNS[0], |bits, at| (bits | (bits >> (1u32 << at))) & RUNS[at + 1])
        as u64
}

fn key(level: u8, x: u64, y: u64) -> Vec<u8> {
    let place = (dilate(x) << 1) | dilate(y);
    [&[level][..], &place.to_be_bytes()].concat()
}

/// The smallest cells of which no more than `most` cover an area.
fn cells(level: u8, [x, y]: Bounds, most: u128) -> Vec<Search> {
    let across =
        |(low, high): (u64, u64), bits: u32| u128::from((high >> bits) - (low >> bits)) + 1;
    let bits = (0..63)
        .find(|bits| across(x, *bits).saturating_mul(across(y, *bits)) <= most)
        .unwrap_or(63);
    let (starts, rest) = (
        |(low, high): (u64, u64)| (low >> bits..=high >> bits).map(move |cell| cell << bits),
        (1u64 << bits) - 1,
    );
    starts(x)
        .flat_map(|x| {
            starts(y)
                .map(move |y| Search::Range(key(level, x, y), Some(key(level, x | rest, y | rest))))
        })
        .collect()
}

pub(super) fn is_shape(type_oid: Oid) -> bool {
    matches!(crate::base_oid(type_oid), oid::POINT | oid::BOX | oid::POLYGON | oid::CIRCLE)
}

impl Class for Shapes {
    fn finds(&self, operator: &str, column: Oid, operand: Oid) -> bool {
        // Two circles are the same by `~=` within a tolerance for each number, which the margin covers.
        is_shape(column) && is_shape(operand) && matches!(operator, "&&" | "@>" | "<@" | "~=")
    }

    fn measures(&self, name: &str, operand: Oid) -> bool {
        name == "<->" && is_shape(operand)
    }

    fn has_levels(&self) -> bool {
        true
    }

    fn with_sized_keys(&self) -> Option<&'static dyn Class> {
        Some(&Shapes(KeyForm::Sized))
    }

    fn keys(&self, value: &Datum, ty: SqlType, out: &mut Vec<Vec<u8>>) {
        out.push(key_of_bounds(bounds(value, crate::base_oid(ty.oid), 0.0), SIZE_MIN, self.0));
    }

    fn window(&self, _: &str, operands: &[Datum], ty: SqlType, operand: SqlType) -> Option<Window> {
        let areas = vec![bounds(&operands[0], crate::base_oid(operand.oid), TOLERANCE)];
        Some(Window {
            areas,
            form: self.0,
            size_min: SIZE_MIN,
            has_only_points: crate::base_oid(ty.oid) == oid::POINT,
        })
    }

    /// The bytes of a shape do not tell its type.
    fn search(&self, _: &str, _: &[Datum], _: SqlType) -> Search {
        Search::Everything
    }
}

/// Areas, one of which the box of each wanted shape meets.
pub struct Window {
    areas: Vec<Bounds>,
    form: KeyForm,
    size_min: u64,
    has_only_points: bool,
}

impl Window {
    /// For shapes of PostGIS. `has_only_points`: the column has no other shapes.
    pub fn new(
        areas: impl IntoIterator<Item = Extent>,
        form: KeyForm,
        has_only_points: bool,
    ) -> Window {
        let areas = areas.into_iter().map(bounds_of).collect();
        Window { areas, form, size_min: EVEN_SIZE_MIN, has_only_points }
    }

    /// The low corner of a box that meets an area lies in it, or at most the box's size before it.
    fn corners(&self, level: u8) -> impl Iterator<Item = Bounds> {
        let size = if self.has_only_points { 0 } else { reach(level) };
        self.areas.iter().map(move |area| area.map(|(low, high)| (low.saturating_sub(size), high)))
    }

    /// The cells that cover the areas, in the levels that may have entries.
    pub fn search(&self, is_occupied: impl Fn(u8) -> bool) -> Search {
        let [least, top] = [self.size_min, u64::MAX].map(|size| self.form.level_of(size));
        let (end, most) = if self.has_only_points { (least + 1, 9) } else { (top, 4) };
        let found = (least..end).filter(|level| is_occupied(*level)).flat_map(|level| {
            self.corners(level).flat_map(move |corners| cells(level, corners, most))
        });
        let unbounded = is_occupied(top).then(|| Search::Range(vec![top], None));
        Search::Some(1, found.chain(unbounded).collect())
    }

    /// False for a key that lies in a cell of the search, but beside the areas. Its row need not be read.
    pub fn admits(&self, key: &[u8]) -> bool {
        let Some(own) = bounds_in(key) else { return true };
        let meets = |area: &Bounds, at: usize| own[at].0 <= area[at].1 && area[at].0 <= own[at].1;
        self.areas.iter().any(|area| meets(area, 0) && meets(area, 1))
    }
}

/// The keys of one magnitude whose corners lie in a square. Such squares form a tree, which is not stored.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Cell {
    level: u8,
    /// Places on the curve.
    first: u128,
    last: u128,
}

impl Cell {
    /// The cell of a single key.
    pub fn of_key(key: &[u8]) -> Option<Cell> {
        let (level, place) = key.split_first()?;
        let place = u128::from_be_bytes(*place.first_chunk()?);
        Some(Cell { level: *level, first: place, last: place })
    }

    /// What its boxes lie within, if none is wider or higher than this.
    fn bounds(self, [width, height]: [u64; 2]) -> Bounds {
        [(1, width), (0, height)].map(|(shift, size)| {
            (contract(self.first >> shift), contract(self.last >> shift).saturating_add(size))
        })
    }

    /// Its first and its last key.
    pub fn keys(self) -> [Vec<u8>; 2] {
        [self.first, self.last].map(|place| [&[self.level][..], &place.to_be_bytes()].concat())
    }

    /// A few cells with all keys from one to a higher one. None has both.
    pub fn between(low: Cell, high: Cell) -> Vec<Cell> {
        if low.level != high.level {
            let whole = |level| Cell { level, first: 0, last: u128::MAX };
            return (low.level..=high.level).map(whole).collect();
        }

        let differing = u128::BITS - (low.first ^ high.last).leading_zeros();
        let bits = differing.next_multiple_of(2).saturating_sub(4);
        let cell = |at: u128| Cell {
            first: at << bits,
            last: (at << bits) | ((1u128 << bits) - 1),
            ..low
        };
        ((low.first >> bits)..=(high.last >> bits)).map(cell).collect()
    }
}

/// Tells a distance from one shape that no point of an area falls short of.
pub type LeastDistance = Box<dyn Fn(Extent) -> f64 + Send + Sync>;

/// For a shape in the plane, with this bounding box.
pub fn planar_distance(own: Extent) -> LeastDistance {
    Box::new(move |area| {
        let [x, y] = [0, 1].map(|at| (area[at].0 - own[at].1).max(own[at].0 - area[at].1).max(0.0));
        crate::geometry::real::hypot(x, y).unwrap_or(x.max(y)) * (1.0 - 1e-12)
    })
}

/// The shape from which distances are measured.
pub struct Origin {
    least: LeastDistance,
    /// What the numbers of keys stand for.
    coordinate: fn(u64) -> f64,
}

impl Origin {
    pub fn new(value: &Datum, ty: SqlType) -> Origin {
        let code = crate::base_oid(ty.oid);
        match (value, spatial::installed()) {
            (Datum::Bytea(shape), Some(own)) if spatial::is_shape(code) => {
                Origin { least: own.origin(code, shape), coordinate: even_coordinate }
            }
            _ => {
                let own = bounds(value, code, TOLERANCE);
                let least =
                    planar_distance(own.map(|(low, high)| (coordinate(low), coordinate(high))));
                Origin { least, coordinate }
            }
        }
    }

    /// No shape with a key in the cell is nearer than this. Never negative, and never NaN.
    pub fn least_distance(&self, cell: Cell) -> f64 {
        self.distance_to(cell.bounds([reach(cell.level); 2]))
    }

    /// The same for the shape with this key.
    pub fn least_distance_of_key(&self, key: &[u8]) -> f64 {
        bounds_in(key).map_or(0.0, |own| self.distance_to(own))
    }

    fn distance_to(&self, bounds: Bounds) -> f64 {
        // One step more for what `number` has rounded.
        let distance = (self.least)(bounds.map(|(low, high)| {
            ((self.coordinate)(low.saturating_sub(1)), (self.coordinate)(high.saturating_add(1)))
        }));
        if distance > 0.0 { distance } else { 0.0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_bit_has_its_place_on_the_curve() {
        for bit in 0..64u32 {
            assert_eq!(dilate(1 << bit), 1 << (2 * bit));
            assert_eq!((contract(1 << (2 * bit)), contract(2 << (2 * bit))), (1 << bit, 0));
        }
    }

    #[test]
    fn a_sized_key_holds_its_box_and_little_more() {
        for size in (0..64).flat_map(|bit| [(1u64 << bit) - 1, 1 << bit]).chain([u64::MAX]) {
            let low = (u64::MAX - size) / 3;
            let own = [(low, low + size), (low / 2, low / 2 + size / 5)];
            let key = key_of_bounds(own, EVEN_SIZE_MIN, KeyForm::Sized);

            for (held, own) in bounds_in(&key).unwrap().into_iter().zip(own) {
                assert_eq!(held.0, own.0);
                assert!(held.1 >= own.1 && held.1 - own.1 <= (size >> 14).max(15), "{size}");
                assert!(held.1 - held.0 <= reach(key[0]));
            }
        }
    }
}
