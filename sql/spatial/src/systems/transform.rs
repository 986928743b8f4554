//! From one coordinate system into another. Longitude comes first, whatever EPSG says.

use super::shifts::{Choice, LocalShifts};
use super::{find, named};
use crate::errors::{Pulse, failed};
use crate::model::{Coord, Shape};
use proj4rs::Proj;
use proj4rs::adaptors::transform_xyz;
use std::cell::RefCell;
use std::rc::Rc;
use types::{SqlError, SqlResult};

const NEAR_POLE: f64 = 89.999_999_9;
/// Indian 1960 and Palestine 1923. Their shifts contradict each other by 70 to 500 m, and PROJ chooses others than we would.
const UNRELIABLE_DATUMS: [&str; 2] = ["EPSG6131", "EPSG6281"];
const KEPT_MAX: usize = 16;
const DEFINITION_BYTES_MAX: usize = 2048;

thread_local! {
    /// The last few that were parsed, by their PROJ strings.
    static KEPT: RefCell<Vec<(String, Rc<Projection>)>> = const { RefCell::new(Vec::new()) };
}

struct Projection {
    bound: Proj,
    /// Without its shift to WGS 84.
    bare: Proj,
    has_shift: bool,
}

impl Projection {
    fn parse(text: &str) -> SqlResult<Projection> {
        // These parameters name files.
        let words = || text.split_whitespace().map(|word| word.trim_start_matches('+'));
        let is_file = |word: &str| {
            word.contains("grids") && word != "nadgrids=@null" || word.starts_with("init")
        };
        if text.len() > DEFINITION_BYTES_MAX
            || words().any(is_file)
            || !words().any(|word| word.starts_with("proj="))
        {
            return Err(SqlError::not_supported(
                "a coordinate system must be built in, or be a PROJ string that names no file",
            ));
        }

        let parse = |is_bound: bool| {
            let own = words().filter(|word| is_bound || !word.starts_with("towgs84="));
            let own = own.map(|word| {
                if word == "datum=NAD27" { "ellps=clrk66 +towgs84=-8,160,176" } else { word }
            });
            let own: Vec<String> = own.map(|word| format!("+{word}")).collect();
            Proj::from_proj_string(&own.join(" ")).map_err(|error| {
                SqlError::not_supported(format!(
                    "coordinate system \"{text}\" is not supported: {error}"
                ))
            })
        };
        let has_shift = words().any(|word| {
            ["towgs84=", "datum=", "nadgrids="].iter().any(|own| word.starts_with(own))
        });

        // A sphere stands for the Earth with the degrees of WGS 84.
        let bare = parse(false)?;
        let (major, minor) = bare.ellipse_parameters();
        let is_globe = major == minor && (6.3e6..6.4e6).contains(&major);
        Ok(Projection { bound: parse(true)?, bare, has_shift: has_shift || is_globe })
    }

    fn of(text: &str) -> SqlResult<Rc<Projection>> {
        KEPT.with_borrow_mut(|kept| {
            if let Some((_, found)) = kept.iter().find(|(own, _)| own == text) {
                return Ok(found.clone());
            }
            let projection = Rc::new(Projection::parse(text)?);
            kept.insert(0, (text.to_owned(), projection.clone()));
            kept.truncate(KEPT_MAX);
            Ok(projection)
        })
    }
}

/// One end of a transformation.
pub(crate) struct End {
    projection: Rc<Projection>,
    /// Known for a built-in system.
    datum: Option<&'static str>,
    shifts: Option<LocalShifts>,
}

impl End {
    /// `None` unless the system is built in.
    pub(crate) fn built_in(srid: i32) -> SqlResult<Option<End>> {
        match find(srid) {
            None => Ok(None),
            Some(own) if own.definition.is_empty() => Err(SqlError::not_supported(format!(
                "the coordinate system with SRID {srid} is not supported"
            ))),
            Some(own) => Ok(Some(End {
                projection: Projection::of(own.definition)?,
                datum: Some(own.datum),
                shifts: LocalShifts::of(own),
            })),
        }
    }

    /// From a PROJ string, or a name such as `EPSG:4326`.
    pub(crate) fn parse(text: &str) -> SqlResult<End> {
        match named(text.trim().trim_start_matches("+init="))
            .map(End::built_in)
            .transpose()?
            .flatten()
        {
            Some(end) => Ok(end),
            None => Ok(End { projection: Projection::of(text)?, datum: None, shifts: None }),
        }
    }

    /// The system with the shift for a longitude and a latitude; `None` if no shift is known there.
    fn at(&self, place: Coord) -> SqlResult<Option<Rc<Projection>>> {
        match self.shifts.map_or(Choice::Own, |shifts| shifts.at(place)) {
            Choice::Own => Ok(Some(self.projection.clone())),
            Choice::Other(definition) => Projection::of(&definition).map(Some),
            Choice::Missing => Ok(None),
        }
    }
}

/// The major and minor radius of a built-in system of longitude and latitude.
pub(crate) fn axes(srid: i32) -> SqlResult<Option<(f64, f64)>> {
    let end = End::built_in(srid)?.filter(|own| own.projection.bare.is_latlong());
    Ok(end.map(|own| own.projection.bare.ellipse_parameters()))
}

/// `proj4rs` refuses the poles in Mercator, but maps of the world have them. Y goes on as it does just before.
fn at_pole(at: Coord, moved: &dyn Fn(Coord) -> SqlResult<Coord>) -> SqlResult<Coord> {
    let [near, nearer] = [89.99, 89.999].map(|y: f64| Coord { y: y.copysign(at.y), ..at });
    let [from, to, own] = [near, nearer, at].map(|own| own.y.to_radians().tan().asinh());
    Ok(moved(near)?.towards(moved(nearer)?, (own - from) / (to - from)))
}

/// Heights change only to and from geocentric systems.
fn move_point(at: Coord, source: &Proj, target: &Proj) -> SqlResult<Coord> {
    if source.is_latlong() && at.y.abs() > 90.0 {
        return Err(failed("transform: the latitude is out of range"));
    }
    let is_spatial = source.is_geocent() || target.is_geocent();
    let (x, y) =
        if source.is_latlong() { (at.x.to_radians(), at.y.to_radians()) } else { (at.x, at.y) };
    let result = transform_xyz(source, target, x, y, if is_spatial { at.z } else { 0.0 });
    let (x, y, z) = result.map_err(|error| failed(format!("transform: {error}")))?;
    let (x, y) = if target.is_latlong() { (x.to_degrees(), y.to_degrees()) } else { (x, y) };
    Ok(Coord { x, y, z: if is_spatial { z } else { at.z }, m: at.m })
}

/// The result has this SRID.
pub(crate) fn transform(mut shape: Shape, from: &End, to: &End, srid: i32) -> SqlResult<Shape> {
    let (source, target) = match from.datum.zip(to.datum) {
        Some((own, other)) if own == other => (&from.projection.bare, &to.projection.bare),
        Some((own, other))
            if UNRELIABLE_DATUMS.contains(&own) || UNRELIABLE_DATUMS.contains(&other) =>
        {
            let message =
                "no reliable shift is known for the datums Indian 1960 and Palestine 1923";
            return Err(SqlError::not_supported(message)
                .with_hint("Give the coordinate system as a PROJ string with +towgs84."));
        }
        Some(_) if !from.projection.has_shift || !to.projection.has_shift => {
            return Err(SqlError::not_supported(
                "no shift is known between the datums of these coordinate systems",
            ));
        }
        _ => (&from.projection.bound, &to.projection.bound),
    };

    let is_local = from.datum != to.datum && (from.shifts.is_some() || to.shifts.is_some());
    let degrees = is_local.then(|| Projection::of("+proj=longlat +ellps=WGS84")).transpose()?;
    let moved = |at: Coord| {
        let Some(degrees) = &degrees else { return move_point(at, source, target) };
        let place = move_point(at, &from.projection.bare, &degrees.bare)?;
        match from.at(place)?.zip(to.at(place)?) {
            Some((from, to)) => move_point(at, &from.bound, &to.bound),
            None => move_point(at, &from.projection.bare, &to.projection.bare),
        }
    };

    let is_mercator = source.is_latlong() && target.projname() == "merc";
    let moved = |at: Coord| {
        if is_mercator && at.y.abs() > NEAR_POLE && at.y.abs() <= 90.0 {
            at_pole(at, &moved)
        } else {
            moved(at)
        }
    };

    let (mut outcome, mut pulse) = (Ok(()), Pulse::default());
    shape.body.each_coord_mut(&mut |at| {
        if outcome.is_ok() {
            outcome = pulse.beat(16).and_then(|()| moved(*at)).map(|own| *at = own);
        }
    });
    outcome.map(|()| shape.with_srid(srid))
}
