//! WHERE, ORDER BY and LIMIT of a foreign scan, as SQL for the other server.
//!
//! **What is sent never changes an answer.** A foreign table's values are the other server's texts, read as the local
//! types. Nothing makes the two definitions agree, so the remote types decide what can be sent:
//!
//! ```text
//! here            there            `c = value` becomes
//! bigint          integer          c = '7'::integer
//! text            uuid             c's text = 'abc', which as a uuid would be an error
//! numeric(8, 2)   numeric(10, 4)   nothing: 1.239 is 1.24 here
//! ```
//!
//! A condition alone may let too many rows pass, since it is checked again. Before a LIMIT it must be exact.

use super::literal;
use executor::host::{RemoteOperands, RemoteValues};
use plan::physical::{ForeignScan, RemoteCondition, SortSlot};
use types::{Datum, Oid, Settings, SqlType, oid, text};

/// A list whose constants are longer than this is checked only here.
const LIST_BYTES_MAX: usize = 1 << 20;

const INTEGERS: [Oid; 3] = [oid::INT2, oid::INT4, oid::INT8];
const FLOATS: [Oid; 2] = [oid::FLOAT4, oid::FLOAT8];
const STRINGS: [Oid; 3] = [oid::TEXT, oid::VARCHAR, oid::NAME];

/// A column of a scan.
pub(super) struct RemoteColumn {
    /// In quotes.
    pub(super) name: String,
    /// Its base type here, and its type there.
    pub(super) local: SqlType,
    pub(super) remote: SqlType,
}

impl RemoteColumn {
    fn is_text(&self) -> bool {
        matches!(self.local.oid, oid::TEXT | oid::VARCHAR)
    }

    fn is_string(&self) -> bool {
        self.is_text() || matches!(self.local.oid, oid::NAME | oid::BPCHAR)
    }

    /// True if each value there is the same value here.
    fn is_alike(&self) -> bool {
        let RemoteColumn { local, remote, .. } = self;
        let rounds = local.typmod >= 0 && local.typmod != remote.typmod && !self.is_string();
        local.oid == remote.oid && local.oid <= types::BUILT_IN_MAX && !rounds
            || INTEGERS.contains(&local.oid) && INTEGERS.contains(&remote.oid)
            || self.is_text() && STRINGS.contains(&remote.oid)
    }

    /// An expression that compares and sorts there as the column does here, without a locale.
    fn value(&self) -> Option<String> {
        let name = &self.name;
        Some(match (self.is_alike(), self.local.oid) {
            (true, oid::BPCHAR) => format!("{name} COLLATE \"C\""),
            (true, _) if self.is_string() => format!("{name}::text COLLATE \"C\""),
            (true, _) => name.clone(),

            // Unlike a cast, `concat` gives the very text that a fetch does.
            (false, _) if self.is_text() => format!(
                "(CASE WHEN {} THEN concat({name}) END) COLLATE \"C\"",
                self.null_test(false)
            ),
            (false, _) => return None,
        })
    }

    /// Of a row, IS NULL would ask for its fields.
    fn null_test(&self, is_null: bool) -> String {
        let test = match (self.is_alike(), is_null) {
            (true, true) => "IS NULL",
            (true, false) => "IS NOT NULL",
            (false, true) => "IS NOT DISTINCT FROM NULL",
            (false, false) => "IS DISTINCT FROM NULL",
        };
        format!("{} {test}", self.name)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Precision {
    /// More rows may pass than do here.
    Superset,
    Exact,
}

pub(super) struct Clauses<'a> {
    pub(super) scan: &'a ForeignScan,
    pub(super) values: &'a RemoteValues,
    /// By the scan's slots. None are needed for a mere LIMIT.
    pub(super) columns: Vec<RemoteColumn>,
    /// In other encodings strings have another order, and some cannot be written.
    pub(super) has_utf8: bool,
}

impl Clauses<'_> {
    /// What follows FROM and the table.
    pub(super) fn text(&self) -> String {
        self.with_limit().unwrap_or_else(|| {
            let Clauses { scan, values, .. } = self;
            let own = scan.conditions.iter().map(|own| self.condition(own, Precision::Superset));
            let of_joins = values
                .keys
                .iter()
                .map(|(position, keys)| self.test(*position, "=", keys, Precision::Superset));
            clause("WHERE", own.chain(of_joins).flatten().collect(), " AND ")
        })
    }

    /// `None` unless all conditions and the order mean exactly the same there.
    fn with_limit(&self) -> Option<String> {
        let ((keys, _), rows) = self.scan.first.as_ref().zip(self.values.limit)?;
        let conditions = self.scan.conditions.iter();
        let conditions = conditions.map(|own| self.condition(own, Precision::Exact));
        let filter = clause("WHERE", conditions.collect::<Option<_>>()?, " AND ");

        let order = keys.iter().map(|key| self.sort_key(key)).collect::<Option<_>>()?;
        let (order, rows) = (clause("ORDER BY", order, ", "), i64::try_from(rows).ok()?);
        Some(format!("{filter}{order} LIMIT {rows}"))
    }

    fn sort_key(&self, key: &SortSlot) -> Option<String> {
        let column = self.columns.get(key.slot).filter(|own| self.has_utf8 || !own.is_string())?;
        let direction = if key.desc { "DESC" } else { "ASC" };
        let nulls = if key.nulls_first { "FIRST" } else { "LAST" };
        Some(format!("{} {direction} NULLS {nulls}", column.value()?))
    }

    fn condition(&self, condition: &RemoteCondition, precision: Precision) -> Option<String> {
        let (parts, between) = match condition {
            RemoteCondition::Test(at) => {
                let (test, operands) = (&self.scan.tests[*at], &self.values.operands[*at]);
                return self.test(test.position, test.operator, operands, precision);
            }
            RemoteCondition::All(parts) => (parts, " AND "),
            RemoteCondition::Any(parts) => (parts, " OR "),
        };

        let may_omit = precision == Precision::Superset && between == " AND ";
        let texts = parts.iter().map(|part| self.condition(part, precision));
        let texts: Vec<String> =
            if may_omit { texts.flatten().collect() } else { texts.collect::<Option<_>>()? };
        (!texts.is_empty()).then(|| format!("({})", texts.join(between)))
    }

    fn test(
        &self,
        position: usize,
        operator: &str,
        operands: &RemoteOperands,
        precision: Precision,
    ) -> Option<String> {
        let slot = self.scan.columns.iter().position(|own| *own == position)?;
        let column = self.columns.get(slot)?;
        if operator.starts_with("IS") {
            return Some(column.null_test(operator == "IS NULL"));
        }

        let (value, constants) = (column.value()?, self.constants(column, operator, operands)?);
        let comparison = match constants.as_slice() {
            [] => return Some("false".to_owned()),
            many if operator == "<>" && many.len() < operands.len() => {
                return Some("false".to_owned());
            }
            [one] => format!("{operator} {one}"),
            many if operator == "<>" => format!("NOT IN ({})", many.join(", ")),
            many => format!("IN ({})", many.join(", ")),
        };

        // An index has the column's own collation, under which more strings may be equal.
        let (name, is_indexed) = (&column.name, column.is_string() && column.is_alike());
        Some(match (operator == "=" && is_indexed, precision) {
            (true, Precision::Superset) => format!("{name} {comparison}"),
            (true, Precision::Exact) => format!("({name} {comparison} AND {value} {comparison})"),
            (false, _) => format!("{value} {comparison}"),
        })
    }

    /// The operands that are not NULL.
    fn constants(
        &self,
        column: &RemoteColumn,
        operator: &str,
        operands: &RemoteOperands,
    ) -> Option<Vec<String>> {
        if operands.len() > ForeignScan::VALUES_MAX {
            return None;
        }
        let settings = Settings { extra_float_digits: 3, ..Settings::default() };
        let (mut constants, mut bytes) = (Vec::new(), 0);

        for (value, own) in operands.iter().filter(|(value, _)| !matches!(value, Datum::Null)) {
            let own = types::base_oid(*own);
            let are_among = |all: &[Oid]| all.contains(&own) && all.contains(&column.local.oid);

            // Dates and timestamps of different types compare by the time zone, which is another one there.
            if own != column.local.oid
                && !(are_among(&INTEGERS) || are_among(&FLOATS) || are_among(&STRINGS))
            {
                return None;
            }
            let shown = text::to_string(value, SqlType::new(own), &settings);
            bytes += shown.len();
            if bytes > LIST_BYTES_MAX || column.is_string() && !self.takes(operator, &shown) {
                return None;
            }

            // A string takes the type of the column, and so suits its indexes.
            constants.push(match column.is_string() {
                true => literal(&shown),
                false => format!("{}::{}", literal(&shown), types::sql_name(own)),
            });
        }
        Some(constants)
    }

    /// True if the other server compares with this string as this one does, and without an error.
    fn takes(&self, operator: &str, string: &str) -> bool {
        let escapes = string.len() - string.trim_end_matches('\\').len();
        match operator {
            "=" | "<>" => self.has_utf8 || string.is_ascii(),
            "LIKE" | "NOT LIKE" => self.has_utf8 && escapes.is_multiple_of(2),
            _ => self.has_utf8,
        }
    }
}

/// Nothing without parts.
fn clause(keyword: &str, parts: Vec<String>, between: &str) -> String {
    if parts.is_empty() { String::new() } else { format!(" {keyword} {}", parts.join(between)) }
}
