//! How locales write numbers, money and dates: the values of `lc_numeric`, `lc_monetary` and `lc_time`. The data is glibc's.

use pure_rust_locales::{Locale, locale_match};

/// A locale of the C library. The default is `C`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FormatLocale(Locale);

/// The parts of an amount, with PostgreSQL's substitutes for what a locale leaves open.
pub(crate) struct MoneyFormat {
    pub(crate) symbol: &'static str,
    pub(crate) point: &'static str,
    pub(crate) separator: &'static str,
    /// Digits between two separators, and behind the point.
    pub(crate) group: usize,
    pub(crate) scale: u32,
}

/// Where sign and symbol stand, as in the C library's `lconv`.
pub(crate) struct SignFormat {
    pub(crate) sign: &'static str,
    pub(crate) sign_posn: i64,
    pub(crate) cs_precedes: bool,
    pub(crate) sep_by_space: i64,
}

fn or(text: &'static str, substitute: &'static str) -> &'static str {
    if text.is_empty() { substitute } else { text }
}

impl FormatLocale {
    /// Reads a name such as `de_DE.UTF-8@euro`. Its character set does not matter.
    pub fn named(name: &str) -> Option<FormatLocale> {
        let (name, modifier) = name.split_at(name.find('@').unwrap_or(name.len()));
        match name.split('.').next()? {
            "" | "C" => Some(FormatLocale::default()),
            plain => format!("{plain}{modifier}").parse().ok().map(FormatLocale),
        }
    }

    /// That of numbers.
    pub fn decimal_point(self) -> char {
        locale_match!(self.0 => LC_NUMERIC::DECIMAL_POINT).chars().next().unwrap_or('.')
    }

    /// That of numbers, if it has one.
    pub fn thousands_separator(self) -> Option<char> {
        locale_match!(self.0 => LC_NUMERIC::THOUSANDS_SEP).chars().next()
    }

    /// Its currency symbol, or the substitute if it has none.
    pub fn currency_or(self, substitute: &'static str) -> &'static str {
        or(locale_match!(self.0 => LC_MONETARY::CURRENCY_SYMBOL), substitute)
    }

    pub(crate) fn money(self) -> MoneyFormat {
        let point = locale_match!(self.0 => LC_MONETARY::MON_DECIMAL_POINT);
        let point = if point.len() == 1 { point } else { "." };
        let separator = locale_match!(self.0 => LC_MONETARY::MON_THOUSANDS_SEP);
        let group = locale_match!(self.0 => LC_MONETARY::MON_GROUPING).first();
        MoneyFormat {
            symbol: self.currency_or("$"),
            point,
            separator: or(separator, if point == "," { "." } else { "," }),
            group: group
                .filter(|group| (1..=6).contains(*group))
                .map_or(3, |group| *group as usize),
            scale: locale_match!(self.0 => LC_MONETARY::FRAC_DIGITS).try_into().unwrap_or(2),
        }
    }

    pub(crate) fn money_sign(self, is_negative: bool) -> SignFormat {
        match is_negative {
            true => SignFormat {
                sign: or(locale_match!(self.0 => LC_MONETARY::NEGATIVE_SIGN), "-"),
                sign_posn: locale_match!(self.0 => LC_MONETARY::N_SIGN_POSN),
                cs_precedes: locale_match!(self.0 => LC_MONETARY::N_CS_PRECEDES) != 0,
                sep_by_space: locale_match!(self.0 => LC_MONETARY::N_SEP_BY_SPACE),
            },
            false => SignFormat {
                sign: locale_match!(self.0 => LC_MONETARY::POSITIVE_SIGN),
                sign_posn: locale_match!(self.0 => LC_MONETARY::P_SIGN_POSN),
                cs_precedes: locale_match!(self.0 => LC_MONETARY::P_CS_PRECEDES) != 0,
                sep_by_space: locale_match!(self.0 => LC_MONETARY::P_SEP_BY_SPACE),
            },
        }
    }

    /// From January on.
    pub(crate) fn months(self, is_short: bool) -> &'static [&'static str] {
        match is_short {
            true => locale_match!(self.0 => LC_TIME::ABMON),
            false => locale_match!(self.0 => LC_TIME::MON),
        }
    }

    /// From Sunday on.
    pub(crate) fn weekdays(self, is_short: bool) -> &'static [&'static str] {
        match is_short {
            true => locale_match!(self.0 => LC_TIME::ABDAY),
            false => locale_match!(self.0 => LC_TIME::DAY),
        }
    }
}
