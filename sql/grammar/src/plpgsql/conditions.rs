//! Names of errors: what handlers wait for, and RAISE raises.

use types::{SqlError, SqlResult, SqlState, sqlstate};

/// A code and a name a line. Some names stand for several codes.
const NAMES: &str = include_str!("conditions.txt");

/// What a handler waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Condition {
    /// Any of these codes. One that ends with `000` stands for its class.
    Codes(Vec<SqlState>),
    /// OTHERS: all but a cancelled statement and a failed ASSERT.
    Others,
}

impl Condition {
    /// Whether an error is one that the handler waits for.
    pub fn fits(&self, error: &SqlError) -> bool {
        let code = error.code.0;
        match self {
            // The session ends, whatever its code wants.
            _ if error.severity == types::Severity::Fatal => false,
            // Only a handler that names these two gets them, so that a query can be cancelled inside a block.
            Condition::Others => {
                !matches!(error.code, sqlstate::QUERY_CANCELED | sqlstate::ASSERT_FAILURE)
            }
            Condition::Codes(codes) => {
                // A code with three zeros at its end stands for its whole class: 22000 is `data_exception`.
                codes.iter().any(|wanted| match wanted.0.strip_suffix("000") {
                    Some(class) => code.starts_with(class),
                    None => code == wanted.0,
                })
            }
        }
    }

    /// Whether it is `query_canceled`, or the class of that.
    pub fn fits_cancel(&self) -> bool {
        let fits = |code: &SqlState| matches!(code.0, "57014" | "57000");
        matches!(self, Condition::Codes(codes) if codes.iter().any(fits))
    }

    /// The condition of a name.
    pub(super) fn named(name: &str) -> SqlResult<Condition> {
        if name == "others" {
            return Ok(Condition::Others);
        }
        let codes: Vec<SqlState> = codes_of(name).collect();
        if codes.is_empty() { Err(unknown(name)) } else { Ok(Condition::Codes(codes)) }
    }
}

/// The first code of a name, or the code that the text itself is.
pub fn code_named(name: &str) -> SqlResult<SqlState> {
    let is_code = is_code(name).then(|| SqlState::custom(name));
    is_code.or_else(|| codes_of(name).next()).ok_or_else(|| unknown(name))
}

/// Five digits and capital letters.
pub(super) fn is_code(text: &str) -> bool {
    text.len() == 5 && text.bytes().all(|byte| byte.is_ascii_digit() || byte.is_ascii_uppercase())
}

fn codes_of(name: &str) -> impl Iterator<Item = SqlState> {
    let lines = NAMES.lines().filter_map(|line| line.split_once(' '));
    lines.filter(move |(_, known)| *known == name).map(|(code, _)| SqlState::custom(code))
}

fn unknown(name: &str) -> SqlError {
    let message = format!("unrecognized exception condition \"{name}\"");
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}
