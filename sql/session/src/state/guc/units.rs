//! Numbers with units: `work_mem = '64MB'`.

/// A time in the largest unit in which it is whole.
pub(super) fn shown_span(canonical: &str, unit: &str) -> String {
    let base = factor(unit, unit);
    let total = canonical.parse::<f64>().ok().zip(base).map(|(n, base)| n * base as f64);
    let Some(total) = total.filter(|total| *total >= 1.0) else { return canonical.to_owned() };
    let total = total.round() as i64;
    let best = units(unit).iter().rev().find(|(_, factor)| total % factor == 0);
    best.map_or_else(|| canonical.to_owned(), |(name, factor)| format!("{}{name}", total / factor))
}

pub(crate) fn parse_integer(value: &str, unit: &str) -> Option<i64> {
    let value = value.trim();

    // The unit begins where the number ends, with or without a space between them.
    let digits = value
        .char_indices()
        .find(|(i, c)| !(c.is_ascii_digit() || *c == '.' || (*i == 0 && (*c == '-' || *c == '+'))))
        .map_or(value.len(), |(i, _)| i);

    let (number, suffix) = value.split_at(digits);
    let number: f64 = number.parse().ok()?;
    let suffix = suffix.trim();
    if suffix.is_empty() {
        return Some(number.round() as i64);
    }

    // `1GB` becomes a number in the parameter's own unit.
    Some((number * factor(suffix, unit)? as f64 / factor(unit, unit)? as f64).round() as i64)
}

/// How large a unit is; `None` if it is not of the family of the parameter's `own` unit.
pub(super) fn factor(unit: &str, own: &str) -> Option<i64> {
    units(own).iter().find(|(name, _)| *name == unit).map(|(_, factor)| *factor)
}

/// Units of the family that a unit belongs to, small first, in the smallest one.
pub(super) fn units(unit: &str) -> &'static [(&'static str, i64)] {
    match unit {
        "us" | "ms" | "s" | "min" | "h" | "d" => &[
            ("us", 1),
            ("ms", 1_000),
            ("s", 1_000_000),
            ("min", 60_000_000),
            ("h", 3_600_000_000),
            ("d", 86_400_000_000),
        ],
        "B" | "kB" | "8kB" | "MB" | "GB" | "TB" => &[
            ("B", 1),
            ("kB", 1 << 10),
            // PostgreSQL counts some memory in blocks of this size.
            ("8kB", 8 << 10),
            ("MB", 1 << 20),
            ("GB", 1 << 30),
            ("TB", 1 << 40),
        ],
        _ => &[],
    }
}
