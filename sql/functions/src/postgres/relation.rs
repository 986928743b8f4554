//! The recorded rows of one relation of PostgreSQL's catalog; `sql/functions/data/record.py` writes
//! them and describes their form.

use std::borrow::Cow;

/// A value as text; `None` is NULL.
pub type Value = Option<Cow<'static, str>>;

/// The built-in rows of a relation.
pub struct Recorded {
    /// The names of the columns, and the value that most rows have.
    columns: Vec<(&'static str, Value)>,
    lines: std::str::Lines<'static>,
}

macro_rules! files {
    ($($name:literal)*) => {
        /// The files by the relation's name.
        const FILES: &[(&str, &str)] =
            &[$(($name, include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/data/", $name, ".txt")))),*];
    };
}

files! {
    "pg_proc" "pg_operator" "pg_aggregate" "pg_cast" "pg_type" "pg_range" "pg_language" "pg_am"
    "pg_opclass" "pg_opfamily" "pg_amop" "pg_amproc" "pg_conversion" "pg_ts_config"
    "pg_ts_config_map" "pg_ts_dict" "pg_ts_parser" "pg_ts_template" "pg_description" "pg_proc_18"
    "pg_aggregate_18" "pg_cast_18" "pg_description_18"
}

/// The built-in rows of a relation of `pg_catalog`; `None` where none are recorded.
///
/// ```
/// let mut casts = functions::postgres::recorded("pg_cast").expect("it is recorded");
/// assert_eq!(casts.column("castsource"), Some(1));
/// assert_eq!(casts.next().expect("a row").len(), 6);
/// ```
pub fn recorded(relation: &str) -> Option<Recorded> {
    let (_, text) = FILES.iter().find(|(name, _)| *name == relation)?;
    let mut lines = text.lines();
    let header = lines.next().unwrap_or_default();
    let columns = header.split('\t').map(|column| match column.split_once('=') {
        Some((name, usual)) => (name, value(usual)),
        // Each row has a value of its own.
        None => (column, None),
    });
    Some(Recorded { columns: columns.collect(), lines })
}

/// Whether `pg_cast` has a row for two types with these values in further columns.
pub fn has_cast(source: types::Oid, target: types::Oid, further: &[(&str, &str)]) -> bool {
    let Some(mut casts) = recorded("pg_cast") else { return false };
    let (source, target) = (source.to_string(), target.to_string());
    let ends = [("castsource", source.as_str()), ("casttarget", target.as_str())];
    let wanted: Vec<_> =
        ends.iter().chain(further).map(|(column, value)| (casts.column(column), *value)).collect();
    casts.any(|cast| {
        wanted.iter().all(|(at, value)| at.and_then(|at| cast.get(at)?.as_deref()) == Some(*value))
    })
}

impl Recorded {
    /// The position of a column.
    pub fn column(&self, name: &str) -> Option<usize> {
        self.columns.iter().position(|(column, _)| *column == name)
    }

    /// The names of the columns, in order.
    pub fn columns(&self) -> impl Iterator<Item = &'static str> {
        self.columns.iter().map(|(name, _)| *name)
    }
}

impl Iterator for Recorded {
    type Item = Vec<Value>;

    fn next(&mut self) -> Option<Vec<Value>> {
        let mut fields = self.lines.next()?.split('\t');
        let row = self.columns.iter().map(|(_, usual)| match fields.next() {
            None | Some("") => usual.clone(),
            Some(field) => value(field),
        });
        Some(row.collect())
    }
}

/// Undoes the escapes of a field.
fn value(field: &'static str) -> Value {
    match field {
        "\\N" => None,
        "\\E" => Some(Cow::Borrowed("")),
        plain if !plain.contains('\\') => Some(Cow::Borrowed(plain)),
        escaped => Some(Cow::Owned(unescape(escaped))),
    }
}

fn unescape(field: &str) -> String {
    let mut out = String::with_capacity(field.len());
    let mut chars = field.chars();
    while let Some(c) = chars.next() {
        match (c, if c == '\\' { chars.next() } else { None }) {
            (_, Some('t')) => out.push('\t'),
            (_, Some('n')) => out.push('\n'),
            (_, Some('r')) => out.push('\r'),
            // All other characters stand for themselves: `\\` is one backslash.
            (_, Some(other)) => out.push(other),
            (plain, None) => out.push(plain),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_relation_has_rows_of_full_width() {
        for (name, _) in FILES {
            let recorded = recorded(name).expect("it is recorded");
            let width = recorded.columns().count();
            assert!(recorded.inspect(|row| assert_eq!(row.len(), width)).count() > 0, "{name}");
        }
    }

    #[test]
    fn values_are_what_postgresql_shows() {
        let mut casts = recorded("pg_cast").expect("it is recorded");
        let first = casts.next().expect("a row");
        let shown: Vec<_> = first.iter().map(|value| value.as_deref().unwrap_or("NULL")).collect();
        assert_eq!(shown, ["10000", "20", "21", "714", "a", "f"]);
        assert_eq!(unescape("a\\tb\\\\c"), "a\tb\\c");
    }
}
