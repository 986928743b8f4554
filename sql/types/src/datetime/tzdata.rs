//! The zones of the IANA time zone database, with each place's own history before 1970. It is compiled in, so all nodes
//! of a release agree on it. `data/generate_zones.py` writes the files.

use jiff::Timestamp;
use std::collections::BTreeSet;
use std::sync::{LazyLock, OnceLock};

const INDEX: &str = include_str!("../../data/zones.txt");
static TZIF: &[u8] = include_bytes!("../../data/zones.tzif");

/// The release of the database, such as `2026c`.
pub const TZDATA_VERSION: &str = INDEX.split_at("2026c".len()).0;

/// The calendar repeats after 400 years, weekdays included.
const CYCLE_SECONDS: i64 = 146_097 * 86_400;

struct Entry {
    name: &'static str,
    tzif: &'static [u8],
    /// They are parsed when the zone is first used.
    rules: OnceLock<Option<jiff::tz::TimeZone>>,
    /// Those that the zone has used, collected on demand.
    abbreviations: OnceLock<BTreeSet<String>>,
}

/// In the order of their names in small letters.
static ENTRIES: LazyLock<Vec<Entry>> = LazyLock::new(|| {
    let entry = |line: &'static str| {
        let mut fields = line.split(' ');
        let name = fields.next()?;
        let tzif = TZIF.get(fields.next()?.parse::<usize>().ok()?..fields.next()?.parse().ok()?)?;
        Some(Entry { name, tzif, rules: OnceLock::new(), abbreviations: OnceLock::new() })
    };
    INDEX.lines().skip(1).filter_map(entry).collect()
});

fn entry(name: &str) -> Option<&'static Entry> {
    let small = |byte: u8| byte.to_ascii_lowercase();
    let at =
        ENTRIES.binary_search_by(|own| own.name.bytes().map(small).cmp(name.bytes().map(small)));
    ENTRIES.get(at.ok()?)
}

/// The year 2040. From then on the changes only repeat.
const END: i64 = 2_208_988_800;

/// A zone of the database.
#[derive(Clone, Copy, Debug)]
pub struct NamedZone {
    name: &'static str,
    /// `None` for UTC, which most sessions use.
    rules: Option<&'static jiff::tz::TimeZone>,
    /// Set if the zone stands for one of its abbreviations: `MSK` is not summer time, even in July.
    pub(super) abbreviation: Option<&'static str>,
}

impl PartialEq for NamedZone {
    fn eq(&self, other: &NamedZone) -> bool {
        self.name == other.name && self.abbreviation == other.abbreviation
    }
}

impl Eq for NamedZone {}

impl NamedZone {
    pub const UTC: NamedZone = NamedZone { name: "UTC", rules: None, abbreviation: None };

    /// Finds a zone by its name. Upper and lower case do not matter.
    pub(crate) fn find(name: &str) -> Option<NamedZone> {
        if name.eq_ignore_ascii_case("UTC") {
            return Some(NamedZone::UTC);
        }
        let Entry { name, tzif, rules, .. } = entry(name)?;
        let rules = rules.get_or_init(|| jiff::tz::TimeZone::tzif(name, tzif).ok());
        Some(NamedZone { name, rules: Some(rules.as_ref()?), abbreviation: None })
    }

    /// The zone under one of its own abbreviations.
    pub(super) fn abbreviated(self, name: &str) -> Option<NamedZone> {
        let rules = self.rules?;
        let all = entry(self.name)?.abbreviations.get_or_init(|| {
            let first = rules.to_offset_info(Timestamp::MIN).abbreviation().to_owned();
            let later =
                rules.preceding(equivalent(END)).map(|change| change.abbreviation().to_owned());
            later.chain([first]).collect()
        });
        let own = all.iter().find(|own| own.eq_ignore_ascii_case(name))?;
        Some(NamedZone { abbreviation: Some(own.as_str()), ..self })
    }

    /// All zones, in the order of their names.
    pub(crate) fn all() -> impl Iterator<Item = NamedZone> {
        ENTRIES.iter().filter_map(|own| NamedZone::find(own.name))
    }

    pub fn name(&self) -> &'static str {
        self.name
    }

    pub(crate) fn is_utc(&self) -> bool {
        self.rules.is_none()
    }

    /// True for a zone whose offset has never changed, such as `Etc/GMT+3`.
    pub(crate) fn has_one_offset(&self) -> bool {
        self.rules.is_none_or(|rules| rules.following(Timestamp::MIN).next().is_none())
    }

    /// The offset in seconds east of UTC at a moment in seconds since 1970.
    pub(crate) fn seconds_east_at(&self, unix_seconds: i64) -> i32 {
        let Some(rules) = self.rules else { return 0 };
        if let Some(offset) =
            self.abbreviation.and_then(|name| offset_named(rules, name, unix_seconds))
        {
            return offset;
        }
        rules.to_offset(equivalent(unix_seconds)).seconds()
    }

    /// The offset at a moment, its abbreviation, and whether it is daylight saving time.
    pub(crate) fn at(&self, unix_seconds: i64) -> (i32, String, bool) {
        let Some(rules) = self.rules else { return (0, self.name.to_owned(), false) };
        let info = rules.to_offset_info(equivalent(unix_seconds));
        (info.offset().seconds(), info.abbreviation().to_owned(), info.dst().is_dst())
    }
}

/// What an abbreviation has last meant at a moment, or else what it first meant later.
fn offset_named(rules: &jiff::tz::TimeZone, name: &str, unix_seconds: i64) -> Option<i32> {
    let info = rules.to_offset_info(equivalent(unix_seconds));
    if info.abbreviation().eq_ignore_ascii_case(name) {
        return Some(info.offset().seconds());
    }

    let moment = equivalent(unix_seconds.min(END));
    let later = rules.following(moment).take_while(|change| change.timestamp().as_second() < END);
    let mut changes = rules.preceding(moment).chain(later);
    let first = rules.to_offset_info(Timestamp::MIN);
    changes
        .find(|change| change.abbreviation().eq_ignore_ascii_case(name))
        .map(|change| change.offset().seconds())
        .or_else(|| {
            first.abbreviation().eq_ignore_ascii_case(name).then(|| first.offset().seconds())
        })
}

/// A moment at which every zone has the same offset as at this one. `jiff` ends with the year 9999, timestamps
/// with 294276.
fn equivalent(unix_seconds: i64) -> Timestamp {
    // From 2370 on only the last rule of a zone counts, and that follows the calendar.
    let seconds = match unix_seconds > CYCLE_SECONDS {
        true => CYCLE_SECONDS + unix_seconds % CYCLE_SECONDS,
        false => unix_seconds,
    };

    // Before its first transition a zone has its local mean time.
    Timestamp::from_second(seconds).unwrap_or(Timestamp::MIN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_zone_of_the_database_can_be_read() {
        assert_eq!(NamedZone::all().count(), INDEX.lines().count() - 1);
        assert_eq!(INDEX.lines().next(), Some(TZDATA_VERSION));
    }

    /// The offsets of tzdata 2026b and 2026c. They are not recorded: a PostgreSQL with older data has others.
    #[test]
    fn the_changes_of_2026_are_known() {
        let noon_of_2026_12_15 = 1_797_336_000;
        let hours = |name| {
            NamedZone::find(name).expect("a zone").seconds_east_at(noon_of_2026_12_15) / 3600
        };
        assert_eq!(hours("America/Vancouver"), -7);
        assert_eq!(hours("America/Edmonton"), -6);
        assert_eq!(hours("Africa/Casablanca"), 0);
    }
}
