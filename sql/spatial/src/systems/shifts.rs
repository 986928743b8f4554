//! The shifts of old datums, by place.
//!
//! A datum such as NAD27 was surveyed over a continent, and no one Helmert transformation fits all of it: that for the
//! United States is 150 m off in Alaska. So PROJ takes for each point the most accurate one whose area has the point.

use super::{System, inflated};
use crate::model::Coord;
use std::sync::LazyLock;

/// A shift counts as that of the system while it moves a point by no more metres. Indexes hold results of the latter.
const TOLERANCE: f64 = 5.0;
const EARTH_RADIUS: f64 = 6_371_000.0;

/// Three translations in metres, three rotations in seconds, and the scale in parts per million.
type Helmert = [f64; 7];

pub(super) struct Shift {
    /// West, south, east and north. It may pass the date line.
    area: [f64; 4],
    parameters: Helmert,
}

struct Datum {
    name: String,
    /// The SRIDs of the systems whose area no single shift covers.
    partly_covered: Vec<i32>,
    /// The best first.
    shifts: Vec<Shift>,
}

/// By name.
static DATUMS: LazyLock<Vec<Datum>> = LazyLock::new(|| {
    let shift = |text: &str| {
        let numbers = numbers(text);
        let (area, parameters) = numbers.split_first_chunk()?;
        Some(Shift { area: *area, parameters: parameters.try_into().ok()? })
    };
    let datum = |line: &str| {
        let mut fields = line.split('\t');
        Some(Datum {
            name: fields.next()?.to_owned(),
            partly_covered: fields.next()?.split(' ').filter_map(|own| own.parse().ok()).collect(),
            shifts: fields.next()?.split(' ').filter_map(shift).collect(),
        })
    };
    inflated(include_bytes!("../../data/shifts.z")).lines().filter_map(datum).collect()
});

fn numbers(text: &str) -> Vec<f64> {
    text.split(',').filter_map(|own| own.parse().ok()).collect()
}

/// Which shift a point gets.
pub(super) enum Choice {
    /// That of the system's definition.
    Own,
    /// The definition with another shift.
    Other(String),
    /// None is known there. PROJ then keeps longitude and latitude.
    Missing,
}

/// Those of one system.
#[derive(Clone, Copy)]
pub(super) struct LocalShifts {
    all: &'static [Shift],
    /// The definition in front of its parameters and behind them.
    around: (&'static str, &'static str),
    own: Helmert,
    is_partly_covered: bool,
}

impl LocalShifts {
    /// `None` if the system's own shift serves everywhere.
    pub(super) fn of(system: &System) -> Option<LocalShifts> {
        let (front, rest) = system.definition.split_once("+towgs84=")?;
        let datum =
            &DATUMS[DATUMS.binary_search_by(|own| own.name.as_str().cmp(system.datum)).ok()?];
        let (parameters, back) = rest.split_once(' ')?;
        let is_partly_covered = datum.partly_covered.contains(&system.srid);
        let own = numbers(parameters).try_into().ok()?;
        (is_partly_covered || datum.shifts.len() > 1).then_some(LocalShifts {
            all: &datum.shifts,
            around: (front, back),
            own,
            is_partly_covered,
        })
    }

    /// For a longitude and a latitude in degrees.
    pub(super) fn at(&self, place: Coord) -> Choice {
        let is_own = |other: &Helmert| distance(&self.own, other, place) <= TOLERANCE;
        match self.all.iter().find(|shift| shift.covers(place)) {
            Some(shift) if !is_own(&shift.parameters) => {
                let parameters = shift.parameters.map(|own| own.to_string()).join(",");
                Choice::Other(format!("{}+towgs84={parameters} {}", self.around.0, self.around.1))
            }
            None if self.is_partly_covered => Choice::Missing,
            _ => Choice::Own,
        }
    }
}

impl Shift {
    fn covers(&self, place: Coord) -> bool {
        let [west, south, east, north] = self.area;
        let width = if east < west { east + 360.0 - west } else { east - west };
        (place.x - west).rem_euclid(360.0) <= width && (south..=north).contains(&place.y)
    }
}

/// How far apart two shifts leave a point, along the ground. A change of scale only lifts it.
fn distance(a: &Helmert, b: &Helmert, place: Coord) -> f64 {
    let [dx, dy, dz, rx, ry, rz, _]: Helmert = std::array::from_fn(|at| a[at] - b[at]);
    let [rx, ry, rz] = [rx, ry, rz].map(|seconds| (seconds / 3600.0).to_radians() * EARTH_RADIUS);
    let (longitude, latitude) = (place.x.to_radians(), place.y.to_radians());
    let [x, y, z] =
        [latitude.cos() * longitude.cos(), latitude.cos() * longitude.sin(), latitude.sin()];

    let moved = [dx - rz * y + ry * z, dy + rz * x - rx * z, dz - ry * x + rx * y];
    let up = moved[0] * x + moved[1] * y + moved[2] * z;
    (moved.iter().map(|own| own * own).sum::<f64>() - up * up).max(0.0).sqrt()
}
