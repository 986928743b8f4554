//! Spans for OpenTelemetry (`docs/monitoring.md#traces`). A client asks for one with a comment in the form of sqlcommenter:
//!
//! ```text
//! SELECT 1 /*route='%2Fcart',traceparent='00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01'*/
//! ```

use std::time::Duration;
use txn::Costs;

/// A longer comment is taken for any other.
const COMMENT_BYTES_MAX: usize = 4 << 10;

/// The span of the client that a statement belongs to, as in W3C Trace Context.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TraceParent {
    pub trace: u128,
    pub span: u64,
}

/// A query string with a comment about its trace at one end.
#[derive(Debug, PartialEq, Eq)]
pub struct Traced<'a> {
    /// Without the comment, which differs each time: what the statement cache knows it by.
    pub sql: &'a str,
    /// `None` if the trace is not sampled, or the value is invalid.
    pub parent: Option<TraceParent>,
}

impl Traced<'_> {
    /// It takes no tokens: if the comment were inside of a string or another comment, the rest would be no valid statement.
    pub fn of(sql: &str) -> Option<Traced<'_>> {
        let last = || {
            let before =
                sql.trim_ascii_end().trim_end_matches(';').trim_ascii_end().strip_suffix("*/")?;
            let from = before.ceil_char_boundary(before.len().saturating_sub(COMMENT_BYTES_MAX));
            let at = from + before[from..].rfind("/*")?;
            Traced::new(before[..at].trim_ascii_end(), &before[at + 2..])
        };
        let first = || {
            let behind = sql.trim_ascii_start().strip_prefix("/*")?;
            let at = behind[..behind.floor_char_boundary(COMMENT_BYTES_MAX)].find("*/")?;
            Traced::new(behind[at + 2..].trim_ascii_start(), &behind[..at])
        };
        last().or_else(first)
    }

    fn new<'a>(sql: &'a str, comment: &str) -> Option<Traced<'a>> {
        // Hints change the plan.
        let is_plain = !comment.starts_with('+')
            && !comment.ends_with('/')
            && !comment.contains("/*")
            && !comment.contains("*/")
            && !comment.contains(['\n', '\r']);
        let value = comment.split(',').find_map(|pair| pair.trim().strip_prefix("traceparent="));
        value
            .filter(|_| is_plain)
            .map(|value| Traced { sql, parent: sampled(value.trim_matches('\'')) })
    }
}

/// Reads `version-trace-span-flags`. Later versions may have more fields.
fn sampled(value: &str) -> Option<TraceParent> {
    let mut fields = value.split('-');
    let mut number = |digits: usize| {
        let is_hex = |field: &&str| {
            field.len() == digits
                && field.bytes().all(|own| matches!(own, b'0'..=b'9' | b'a'..=b'f'))
        };
        u128::from_str_radix(fields.next().filter(is_hex)?, 16).ok()
    };
    let (version, trace, span, flags) = (number(2)?, number(32)?, number(16)? as u64, number(2)?);

    let is_valid =
        version != 0xff && (version != 0 || fields.next().is_none()) && trace != 0 && span != 0;
    (is_valid && flags & 1 == 1).then_some(TraceParent { trace, span })
}

/// A statement that has ended. It has none of its values.
#[derive(Debug)]
pub struct Span {
    pub parent: TraceParent,
    /// Microseconds since 1970.
    pub begun: u64,
    pub took: Duration,
    /// Such as `SELECT` or `CREATE TABLE`.
    pub operation: String,
    /// As `sharddb.statements` has them.
    pub text: String,
    pub query_id: i64,
    pub database: String,
    pub role: String,
    pub rows: u64,
    pub costs: Costs,
    /// Its SQLSTATE.
    pub failure: Option<&'static str>,
    /// The client's node has sent it here.
    pub is_delegated: bool,
}

/// Takes spans. It never waits.
pub type SpanSink = Box<dyn Fn(Span) + Send + Sync>;

#[cfg(test)]
mod tests {
    use super::*;

    const VALUE: &str = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    const PARENT: TraceParent = TraceParent {
        trace: 0x0af7_6519_16cd_43dd_8448_eb21_1c80_319c,
        span: 0xb7ad_6b71_6920_3331,
    };

    #[test]
    fn the_comment_is_found_at_either_end() {
        let comment = format!("/*route='%2Fa',traceparent='{VALUE}',z='1'*/");
        for sql in ["SELECT 1 {}", "SELECT 1{};\n", " {} SELECT 1"] {
            let sql = sql.replace("{}", &comment);
            assert_eq!(Traced::of(&sql), Some(Traced { sql: "SELECT 1", parent: Some(PARENT) }));
        }
        for sql in ["SELECT {} 1", "SELECT $${}$$", "/* {} */ SELECT 1", "SELECT 1 /* {} */"] {
            assert_eq!(Traced::of(&sql.replace("{}", &comment)), None, "{sql}");
        }
        assert_eq!(Traced::of(&format!("/*+ SeqScan(t),traceparent='{VALUE}'*/ SELECT 1")), None);
    }

    #[test]
    fn only_valid_and_sampled_parents_count() {
        assert_eq!(sampled(&format!("01{}-more", &VALUE[2..])), Some(PARENT));
        let changes = [
            ("-01", "-00"),
            ("-01", "-01-more"),
            ("00-", "ff-"),
            ("0af7", "0AF7"),
            ("0af7", "+af7"),
            ("b7ad6b7169203331", "0000000000000000"),
        ];
        for (old, new) in changes {
            assert_eq!(sampled(&VALUE.replace(old, new)), None, "{new}");
        }
    }
}
