//! Storage parameters of tables, indexes and columns: `WITH (fillfactor = 70)`. Nothing here is stored in pages,
//! so they change nothing; they are checked as PostgreSQL checks them and kept to be shown.

use super::Ddl;
use super::messages::{invalid_option_value, unknown_parameter};
use Kind::{Bool, Int, Real, Word};
use base::Version;
use catalog::{IndexMethod, Oid, Table};
use grammar::ast::{ObjectName, StorageParameter};
use sql::common::expiry::Expiry;
use sql::common::names::{parts, simple};
use sql::state::guc::parse_bool;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// ALTER TABLE … SET (…).
    pub(super) async fn set_storage_options(
        &mut self,
        oid: Oid,
        changes: &[StorageParameter],
    ) -> SqlResult<()> {
        let old = self.lock_table(oid).await?;
        let mut new = (*old).clone();
        self.set_table_options(&mut new, changes)?;
        self.follow_expiry(&old, &mut new)?;
        match new == *old {
            true => Ok(()),
            false => self.replace_table(&old, new).await.map(|_| ()),
        }
    }

    /// Sets parameters of a table and of its TOAST table.
    pub(super) fn set_table_options(
        &mut self,
        table: &mut Table,
        changes: &[StorageParameter],
    ) -> SqlResult<()> {
        set_of_table(&mut table.options, changes)?;
        self.check_expiry_version(table)?;

        // All other namespaces are refused by now.
        let mut toast = changes.to_vec();
        toast.retain(|change| change.name.0.len() > 1);
        for change in &mut toast {
            change.name.0.remove(0);
        }
        set(&mut table.toast_options, &toast, TABLE)
    }

    /// ALTER TABLE … RESET (…).
    pub(super) async fn reset_storage_options(
        &mut self,
        oid: Oid,
        names: &[StorageParameter],
    ) -> SqlResult<()> {
        let old = self.lock_table(oid).await?;
        let mut new = (*old).clone();

        for parameter in names {
            match parts(&parameter.name).as_slice() {
                name @ [_] => reset(&mut new.options, name),
                [space, name @ ..] if space == "toast" => reset(&mut new.toast_options, name),
                _ => {}
            }
        }
        self.check_expiry_version(&new)?;
        self.follow_expiry(&old, &mut new)?;
        self.replace_table(&old, new).await.map(|_| ())
    }

    /// Nodes of release 0.3.1 refuse to alter such a table.
    fn check_expiry_version(&self, table: &Table) -> SqlResult<()> {
        if sql::common::expiry_awaits::of(table).is_some() {
            self.shared.engine.require_version(Version::EXPIRY_AWAITS, "expire_awaits")?;
        }
        Ok(())
    }

    /// Tells the client if more rows will expire, and gives it time to react.
    fn follow_expiry(&self, old: &Table, new: &mut Table) -> SqlResult<()> {
        let engine = &self.shared.engine;
        if let Some(report) = Expiry::follow_change(old, new, engine.clock().wall_micros())? {
            self.tell(report.severity, report);
        }
        Ok(())
    }
}

/// Sets parameters of a table.
fn set_of_table(options: &mut Vec<String>, changes: &[StorageParameter]) -> SqlResult<()> {
    let mut others = changes.to_vec();
    others.retain(|change| !is_oids(change));
    for change in changes.iter().filter(|change| is_oids(change)) {
        // Tables without OIDs are what there is: migration tools say so.
        if parse_bool(change.text()) != Some(false) {
            let message = "tables declared WITH OIDS are not supported";
            return Err(SqlError::not_supported(message));
        }
    }
    set(options, &others, TABLE)
}

fn is_oids(change: &StorageParameter) -> bool {
    parts(&change.name) == ["oids"]
}

/// Sets parameters of an index.
pub(super) fn set_of_index(
    options: &mut Vec<String>,
    changes: &[StorageParameter],
    method: IndexMethod,
) -> SqlResult<()> {
    set(options, changes, of_index(method))
}

/// The options of an operator class, as they are kept.
pub(super) fn of_class(
    method: IndexMethod,
    class: &str,
    given: &[StorageParameter],
) -> SqlResult<Vec<String>> {
    let known: Parameters = match (method, class) {
        (IndexMethod::Brin, _) if class.ends_with("_bloom_ops") => &[
            ("false_positive_rate", Real(0.0001, 0.25)),
            ("n_distinct_per_range", Real(-1.0, MOST as f64)),
        ],
        (IndexMethod::Brin, _) if class.ends_with("_minmax_multi_ops") => {
            &[("values_per_range", Int(8, 256))]
        }
        (IndexMethod::Gist, "gist__int_ops") => &[("numranges", Int(1, 252))],
        (IndexMethod::Gist, _) if SIGNATURE_CLASSES.contains(&class) => &[("siglen", Int(1, 2024))],
        _ => return Err(invalid(format!("operator class {class} has no options"))),
    };

    let mut options = Vec::new();
    set(&mut options, given, known)?;
    Ok(options)
}

/// The number of hash buckets in the parameters of an index; 0 without.
pub(super) fn buckets(options: &[String]) -> u8 {
    options.iter().find_map(|option| option.strip_prefix("buckets=")?.parse().ok()).unwrap_or(0)
}

/// Sets parameters of a column.
pub(super) fn set_of_column(
    options: &mut Vec<String>,
    changes: &[StorageParameter],
) -> SqlResult<()> {
    set(options, changes, COLUMN)
}

/// The names in RESET (…).
pub(super) fn names(options: &[StorageParameter]) -> Vec<String> {
    options.iter().map(|option| simple(&option.name)).collect()
}

/// RESET (…).
pub(super) fn reset(options: &mut Vec<String>, names: &[String]) {
    options.retain(|option| !names.iter().any(|name| option.split('=').next() == Some(name)));
}

fn set(
    options: &mut Vec<String>,
    changes: &[StorageParameter],
    known: Parameters,
) -> SqlResult<()> {
    let mut names: Vec<String> = Vec::with_capacity(changes.len());
    for change in changes {
        let (key, value) = (&change.name, change.text());

        // Parameters of `toast` have a list of their own.
        let Some(name) = name_of(key)? else { continue };
        if names.contains(&name) {
            return Err(invalid(format!("parameter \"{name}\" specified more than once")));
        }
        let Some((_, kind)) = known.iter().find(|(known, _)| *known == name) else {
            return Err(unknown_parameter(&name));
        };
        check(&name, value, *kind)?;

        // A parameter that is set again moves to the end of the list, as in PostgreSQL.
        reset(options, std::slice::from_ref(&name));
        options.push(format!("{name}={value}"));
        names.push(name);
    }
    Ok(())
}

/// The name of a parameter; `None` for one of the storage of long values.
fn name_of(key: &ObjectName) -> SqlResult<Option<String>> {
    let mut names = parts(key);
    let name = names.pop().unwrap_or_default();
    match names.as_slice() {
        [] => Ok(Some(name)),
        [space] if space == "toast" => match is_of_toast(&name) {
            true => Ok(None),
            false => Err(unknown_parameter(&name)),
        },
        spaces => {
            let space = spaces.join(".");
            Err(invalid(format!("unrecognized parameter namespace \"{space}\"")))
        }
    }
}

/// Whether the storage of long values has this parameter of tables.
fn is_of_toast(name: &str) -> bool {
    let is_of_vacuum = name.contains("vacuum") && !name.contains("analyze");
    is_of_vacuum && TABLE.iter().any(|(known, _)| *known == name)
}

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

// The storage parameters that PostgreSQL knows.

/// The values of a parameter.
#[derive(Clone, Copy)]
enum Kind {
    Bool,
    Int(i64, i64),
    Real(f64, f64),
    Word(&'static [&'static str]),
    /// `auto`, `off` or the name of a group: see [`catalog::colocation`].
    Colocation,
    /// It is checked with its table.
    Text,
}

type Parameters = &'static [(&'static str, Kind)];

const MOST: i64 = i32::MAX as i64;

const FILL: Kind = Int(10, 100);

/// ShardDB's own, and with an effect: see [`catalog::buckets`].
const BUCKETS: Kind = Int(2, base::layout::BUCKETS_MAX as i64);

const TABLE: Parameters = &[
    ("autovacuum_analyze_scale_factor", Real(0.0, 100.0)),
    ("autovacuum_analyze_threshold", Int(0, MOST)),
    ("autovacuum_enabled", Bool),
    ("autovacuum_freeze_max_age", Int(100_000, 2_000_000_000)),
    ("autovacuum_freeze_min_age", Int(0, 1_000_000_000)),
    ("autovacuum_freeze_table_age", Int(0, 2_000_000_000)),
    ("autovacuum_multixact_freeze_max_age", Int(10_000, 2_000_000_000)),
    ("autovacuum_multixact_freeze_min_age", Int(0, 1_000_000_000)),
    ("autovacuum_multixact_freeze_table_age", Int(0, 2_000_000_000)),
    ("autovacuum_vacuum_cost_delay", Real(0.0, 100.0)),
    ("autovacuum_vacuum_cost_limit", Int(1, 10_000)),
    ("autovacuum_vacuum_insert_scale_factor", Real(0.0, 100.0)),
    ("autovacuum_vacuum_insert_threshold", Int(-1, MOST)),
    ("autovacuum_vacuum_max_threshold", Int(-1, MOST)),
    ("autovacuum_vacuum_scale_factor", Real(0.0, 100.0)),
    ("autovacuum_vacuum_threshold", Int(0, MOST)),
    ("cached", Word(&["auto", "on", "off", "true", "false"])),
    ("colocation", Kind::Colocation),
    ("expire_after", Kind::Text),
    ("expire_awaits", Kind::Text),
    ("expire_batch_rows", Int(1, 10_000)),
    ("expire_column", Kind::Text),
    ("expire_every", Kind::Text),
    ("fillfactor", FILL),
    ("log_autovacuum_min_duration", Int(-1, MOST)),
    ("parallel_workers", Int(0, 1024)),
    ("toast_tuple_target", Int(128, 8160)),
    ("user_catalog_table", Bool),
    ("vacuum_index_cleanup", Word(&["auto", "on", "off", "true", "false", "yes", "no", "1", "0"])),
    ("vacuum_max_eager_freeze_failure_rate", Real(0.0, 1.0)),
    ("vacuum_truncate", Bool),
];

/// They say what ANALYZE would find, where it guesses wrong.
const COLUMN: Parameters =
    &[("n_distinct", Real(-1.0, f64::MAX)), ("n_distinct_inherited", Real(-1.0, f64::MAX))];

/// The classes of GiST whose keys are signatures in PostgreSQL.
const SIGNATURE_CLASSES: [&str; 6] = [
    "gist__intbig_ops",
    "gist__ltree_ops",
    "gist_hstore_ops",
    "gist_ltree_ops",
    "gist_trgm_ops",
    "tsvector_ops",
];

fn of_index(method: IndexMethod) -> Parameters {
    match method {
        IndexMethod::Btree => {
            &[("buckets", BUCKETS), ("deduplicate_items", Bool), ("fillfactor", FILL)]
        }
        IndexMethod::Hash | IndexMethod::Spgist => &[("fillfactor", FILL)],
        IndexMethod::Gist => &[("buffering", Word(&["on", "off", "auto"])), ("fillfactor", FILL)],
        IndexMethod::Gin => &[("fastupdate", Bool), ("gin_pending_list_limit", Int(64, MOST))],

        IndexMethod::Hnsw => &[("ef_construction", Int(4, 1000)), ("m", Int(2, 100))],
        IndexMethod::Ivfflat => &[("lists", Int(1, 32_768))],
        IndexMethod::Bloom => &[
            ("length", Int(1, 4096)),
            ("col1", Int(1, 4095)),
            ("col2", Int(1, 4095)),
            ("col3", Int(1, 4095)),
            ("col4", Int(1, 4095)),
            ("col5", Int(1, 4095)),
            ("col6", Int(1, 4095)),
            ("col7", Int(1, 4095)),
            ("col8", Int(1, 4095)),
            ("col9", Int(1, 4095)),
            ("col10", Int(1, 4095)),
            ("col11", Int(1, 4095)),
            ("col12", Int(1, 4095)),
            ("col13", Int(1, 4095)),
            ("col14", Int(1, 4095)),
            ("col15", Int(1, 4095)),
            ("col16", Int(1, 4095)),
        ],
        IndexMethod::Brin => &[("autosummarize", Bool), ("pages_per_range", Int(1, 131_072))],
    }
}

// The values of storage parameters.

fn check(name: &str, value: &str, kind: Kind) -> SqlResult<()> {
    let wrong = |kind| invalid_option_value(kind, name, value);
    let is_within = match kind {
        Kind::Text => true,
        Bool if parse_bool(value).is_some() => true,
        Bool => return Err(wrong("boolean")),
        Word(words) if words.contains(&value) => true,
        Word(_) => return Err(wrong("enum")),

        Kind::Colocation if value == "off" || is_group_name(value) => true,
        Kind::Colocation => {
            let detail = "Valid values are \"auto\", \"off\", and names of lower-case letters, digits and underscores.";
            return Err(wrong("string").with_detail(detail));
        }
        Int(least, most) => {
            let number: i64 = value.parse().map_err(|_| wrong("integer"))?;
            (least..=most).contains(&number)
        }
        Real(least, most) => {
            let number: f64 = value.parse().map_err(|_| wrong("floating point"))?;
            (least..=most).contains(&number)
        }
    };

    match is_within {
        true => Ok(()),
        false => Err(out_of_bounds(name, value, kind)),
    }
}

/// Words that look like a switch would put all tables that have them into one group.
fn is_group_name(value: &str) -> bool {
    value.len() < 64
        && value.starts_with(|first: char| first.is_ascii_lowercase())
        && value.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_'))
        && !["on", "true", "false", "yes", "no", "none", "default"].contains(&value)
}

fn out_of_bounds(name: &str, value: &str, kind: Kind) -> SqlError {
    // PostgreSQL shows the bounds of real numbers with six digits.
    let range = match kind {
        Int(least, most) => format!("\"{least}\" and \"{most}\""),
        Real(least, most) => format!("\"{least:.6}\" and \"{most:.6}\""),
        Bool | Word(_) | Kind::Colocation | Kind::Text => String::new(),
    };
    invalid(format!("value {value} out of bounds for option \"{name}\""))
        .with_detail(format!("Valid values are between {range}."))
}

#[cfg(test)]
mod tests {
    use super::FILL;
    use super::*;

    #[test]
    fn values_are_checked() {
        let error = |name, value, kind| check(name, value, kind).unwrap_err().message.clone();
        assert!(check("fillfactor", "70", FILL).is_ok());
        assert_eq!(
            error("fillfactor", "5", FILL),
            "value 5 out of bounds for option \"fillfactor\""
        );
        assert_eq!(
            error("fastupdate", "maybe", Bool),
            "invalid value for boolean option \"fastupdate\": maybe"
        );
    }
}
