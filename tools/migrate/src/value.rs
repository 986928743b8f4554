//! Stored values as text that PostgreSQL's input functions read back exactly.

use crate::Result;
use crate::catalog::Oid;
use crate::input::Input;
use crate::oids::{NewOids, renumbered};
use num_bigint::{BigInt, Sign};

/// Format 1 read no deeper values.
const DEPTH_MAX: u32 = 1000;
const MICROS_PER_DAY: i64 = 86_400_000_000;
const INT2VECTOR: Oid = 22;
const OIDVECTOR: Oid = 30;

/// Reads the values of one column.
#[derive(Clone, Copy)]
pub(crate) struct Decoder<'a> {
    pub(crate) oids: &'a NewOids,
    pub(crate) ty: Oid,
}

impl Decoder<'_> {
    /// Takes the payload that follows a tag. `None` is NULL.
    pub(crate) fn text(self, tag: u8, input: &mut Input, depth: u32) -> Result<Option<String>> {
        if depth > DEPTH_MAX {
            return Err(input.malformed());
        }

        Ok(Some(match tag {
            0 => return Ok(None),
            1 => "f".to_owned(),
            2 => "t".to_owned(),
            3..=5 => input.signed::<i64>()?.to_string(),
            // The shortest digits that give the same bits, or `inf` and `NaN`.
            6 => format!("{:e}", f32::from_le_bytes(input.array()?)),
            7 => format!("{:e}", f64::from_le_bytes(input.array()?)),
            8 => numeric(input.frame()?)?,
            9 => input.string()?,
            10 => format!("\\x{}", const_hex::encode(input.bytes()?)),
            11 => date(input.signed()?),
            12 => time(input.signed()?),
            13 => timestamp(input.signed()?, ""),
            14 => timestamp(input.signed()?, "+00"),
            15 => interval(input)?,
            16 => const_hex::encode(input.take(16)?),
            17 => jsonb(&mut input.frame()?, depth)?,
            18 => renumbered(self.oids, self.ty, input.unsigned()?).to_string(),
            19 => character(input.byte()?),
            20 => self.array(input.frame()?, depth)?,
            21 => self.record(input.frame()?, depth)?,
            _ => return Err(input.malformed()),
        }))
    }

    fn tagged_values(self, input: &mut Input, depth: u32) -> Result<Vec<Option<String>>> {
        input.list(|input| self.text(input.byte()?, input, depth + 1))
    }

    fn array(self, mut input: Input, depth: u32) -> Result<String> {
        let _element: Oid = input.unsigned()?;
        let dimensions: Vec<(usize, i64)> = input.list(|i| Ok((i.signed()?, i.signed()?)))?;
        let values = self.tagged_values(&mut input, depth)?;
        if matches!(self.ty, INT2VECTOR | OIDVECTOR) {
            return Ok(values.into_iter().flatten().collect::<Vec<_>>().join(" "));
        }
        if values.is_empty() {
            return Ok("{}".to_owned());
        }

        let count = dimensions.iter().try_fold(1, |n: usize, (length, _)| n.checked_mul(*length));
        if dimensions.is_empty() || count != Some(values.len()) {
            return Err(input.malformed());
        }
        let element = |value: Option<String>| value.map_or("NULL".to_owned(), |v| quoted(&v));
        let mut items: Vec<String> = values.into_iter().map(element).collect();
        for (length, _) in dimensions.iter().rev() {
            items = items.chunks(*length).map(|inner| format!("{{{}}}", inner.join(","))).collect();
        }

        let bounds = |&(length, lower): &(usize, i64)| {
            format!("[{lower}:{}]", lower.saturating_add(length as i64 - 1))
        };
        input.end(format!("{}={}", dimensions.iter().map(bounds).collect::<String>(), items[0]))
    }

    /// Quoted as PostgreSQL prints it, since it is kept as text.
    fn record(self, mut input: Input, depth: u32) -> Result<String> {
        let is_special = |c: char| c.is_ascii_whitespace() || "\"\\(),".contains(c);
        let field = |value: Option<String>| match value {
            Some(text) if text.is_empty() || text.contains(is_special) => {
                format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\"\""))
            }
            value => value.unwrap_or_default(),
        };
        let fields: Vec<_> =
            self.tagged_values(&mut input, depth)?.into_iter().map(field).collect();
        input.end(format!("({})", fields.join(",")))
    }
}

/// An element of an array.
fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

/// A value of `"char"`.
fn character(byte: u8) -> String {
    match byte {
        0 => String::new(),
        1..0x80 => char::from(byte).to_string(),
        _ => format!("\\{byte:03o}"),
    }
}

/// A class, then for a finite number its scale and its digits as a little-endian integer.
fn numeric(mut input: Input) -> Result<String> {
    let scale = match input.byte()? {
        0 => usize::from(input.unsigned::<u16>()?),
        1 => return input.end("NaN".to_owned()),
        2 => return input.end("Infinity".to_owned()),
        3 => return input.end("-Infinity".to_owned()),
        _ => return Err(input.malformed()),
    };

    let (sign, digits) = BigInt::from_signed_bytes_le(input.rest()).into_parts();
    let digits = digits.to_string();
    let digits = "0".repeat((scale + 1).saturating_sub(digits.len())) + &digits;
    let (whole, fraction) = digits.split_at(digits.len() - scale);
    let sign = if sign == Sign::Minus { "-" } else { "" };
    Ok(format!("{sign}{whole}{}{fraction}", if scale > 0 { "." } else { "" }))
}

fn jsonb(input: &mut Input, depth: u32) -> Result<String> {
    let string = |input: &mut Input| Ok(serde_json::Value::from(input.text()?).to_string());
    let member = |input: &mut Input| Ok(string(input)? + ":" + &jsonb(input, depth + 1)?);
    Ok(match input.byte()? {
        _ if depth > DEPTH_MAX => return Err(input.malformed()),
        0 => "null".to_owned(),
        1 => "false".to_owned(),
        2 => "true".to_owned(),
        3 => numeric(input.frame()?)?,
        4 => string(input)?,
        5 => format!("[{}]", input.list(|input| jsonb(input, depth + 1))?.join(",")),
        6 => format!("{{{}}}", input.list(member)?.join(",")),
        _ => return Err(input.malformed()),
    })
}

fn interval(input: &mut Input) -> Result<String> {
    let (months, days, micros): (i32, i32, i64) =
        (input.signed()?, input.signed()?, input.signed()?);
    Ok(format!("{months:+} months {days:+} days {micros:+} microseconds"))
}

fn date(days: i32) -> String {
    match days {
        i32::MAX => "infinity".to_owned(),
        i32::MIN => "-infinity".to_owned(),
        _ => with_date(days.into(), ""),
    }
}

fn time(micros: i64) -> String {
    let (seconds, micros) = (micros / 1_000_000, micros % 1_000_000);
    format!("{:02}:{:02}:{:02}.{micros:06}", seconds / 3600, seconds / 60 % 60, seconds % 60)
}

fn timestamp(micros: i64, zone: &str) -> String {
    match micros {
        i64::MAX => "infinity".to_owned(),
        i64::MIN => "-infinity".to_owned(),
        _ => {
            let time = time(micros.rem_euclid(MICROS_PER_DAY));
            with_date(micros.div_euclid(MICROS_PER_DAY), &format!(" {time}{zone}"))
        }
    }
}

/// The date so many days after 2000-01-01, the time, and the era. Calendar crates end long before
/// PostgreSQL's last year.
fn with_date(days: i64, time: &str) -> String {
    // Years that begin in March end with their leap day. 400 of them have 146,097 days.
    let (cycle, day) = ((days - 60).div_euclid(146_097), (days - 60).rem_euclid(146_097));
    let year = (day - day / 1460 + day / 36_524 - day / 146_096) / 365;
    let day = day - (365 * year + year / 4 - year / 100);
    let month = (5 * day + 2) / 153;
    let day = day - (153 * month + 2) / 5 + 1;

    let (year, month) = (2000 + 400 * cycle + year + month / 10, (month + 2) % 12 + 1);
    let (year, era) = if year > 0 { (year, "") } else { (1 - year, " BC") };
    format!("{year:04}-{month:02}-{day:02}{time}{era}")
}
