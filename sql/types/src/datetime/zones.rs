//! All time zones, as they are at a moment.

use super::abbreviations;
use super::calendar::EPOCH_DAYS;
use super::tzdata::NamedZone;
use super::zone::{abbreviated_zone, offset_at};

/// A time zone at a moment.
#[derive(Clone, Debug)]
pub struct ZoneAt {
    pub name: &'static str,
    pub abbreviation: String,
    pub seconds_east: i32,
    /// Clocks show summer time.
    pub is_summer: bool,
}

/// The zones of the IANA database at a moment, microseconds since 2000-01-01 UTC.
pub fn zones_at(micros: i64) -> impl Iterator<Item = ZoneAt> {
    let unix_seconds = micros.div_euclid(1_000_000) + EPOCH_DAYS * 86_400;
    NamedZone::all().map(move |zone| {
        let (seconds_east, abbreviation, is_summer) = zone.at(unix_seconds);
        ZoneAt { name: zone.name(), abbreviation, seconds_east, is_summer }
    })
}

/// The abbreviations that input accepts, with what they mean at a moment; they have no other name.
pub fn abbreviations_at(micros: i64) -> impl Iterator<Item = ZoneAt> {
    abbreviations::all().filter_map(move |(name, is_summer)| {
        let (seconds_east, _) = offset_at(micros, &abbreviated_zone(name)?);
        Some(ZoneAt { name: "", abbreviation: name.to_uppercase(), seconds_east, is_summer })
    })
}
