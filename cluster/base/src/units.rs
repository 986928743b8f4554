//! Sizes and times with units, for settings whose names end in their unit.

const BYTES: &[(&[&str], u64)] = &[
    (&["b"], 1),
    (&["kb", "ki", "kib"], 1 << 10),
    (&["mb", "mi", "mib"], 1 << 20),
    (&["gb", "gi", "gib"], 1 << 30),
    (&["tb", "ti", "tib"], 1 << 40),
];

const MILLIS: &[(&[&str], u64)] =
    &[(&["ms"], 1), (&["s"], 1_000), (&["min"], 60_000), (&["h"], 3_600_000), (&["d"], 86_400_000)];

/// Converts `4GB` or `1.5h` to the unit of a setting. `None` unless the text has a fitting unit and gives a whole number.
pub fn convert(setting: &str, text: &str) -> Option<u64> {
    let (units, divisor) = match setting.rsplit('_').next()? {
        "bytes" => (BYTES, 1),
        "ms" => (MILLIS, 1),
        "s" => (MILLIS, 1_000),
        _ => return None,
    };

    let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit() && c != '.')?);
    let unit = unit.trim().to_ascii_lowercase();
    let (_, factor) = units.iter().find(|(names, _)| names.contains(&unit.as_str()))?;

    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let scaled = format!("{whole}{fraction}").parse::<u64>().ok()?.checked_mul(*factor)?;
    let divisor = 10_u64.checked_pow(fraction.len().try_into().ok()?)?.checked_mul(divisor)?;
    scaled.is_multiple_of(divisor).then_some(scaled / divisor)
}

#[cfg(test)]
mod tests {
    #[test]
    fn units_fit_their_settings() {
        for (setting, text, expected) in [
            ("memory_bytes", "4GB", Some(4 << 30)),
            ("memory_bytes", "1.5 Mi", Some(3 << 19)),
            ("gc.retention_ms", "1h", Some(3_600_000)),
            ("stop_wait_s", "2min", Some(120)),
            ("stop_wait_s", "500ms", None),
            ("memory_bytes", "1h", None),
            ("memory_bytes", "GB", None),
            ("memory_bytes", "-1GB", None),
            ("memory_bytes", "99999999TB", None),
            ("zone", "1d", None),
        ] {
            assert_eq!(super::convert(setting, text), expected, "{setting} = {text}");
        }
    }
}
