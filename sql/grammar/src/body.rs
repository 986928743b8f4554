//! The bodies of functions in SQL.

use crate::{Parsed, ParsedStatement, parse_statement, parse_stored};
use sqlparser::ast::{ReturnStatement, ReturnStatementValue, SelectItem, SetExpr, Statement};
use types::SqlResult;

impl Parsed {
    /// Its node in `sqlparser`'s tree, if it has one.
    pub fn node(&self) -> Option<&Statement> {
        match self {
            Parsed::Statement(statement) => Some(&statement.ast),
            Parsed::Utility(..) => None,
        }
    }
}

/// The statements of a body: those of a text, or of `RETURN value` and `BEGIN ATOMIC … END`.
pub fn function_body(text: &str) -> SqlResult<Vec<Parsed>> {
    Ok(body_parts(text)?.into_iter().map(|(parsed, _)| parsed).collect())
}

/// The same, and which statements are RETURN: they stand as queries.
pub fn body_parts(text: &str) -> SqlResult<Vec<(Parsed, bool)>> {
    match behind(text, "return") {
        Some(value) => {
            let parsed = parse_stored(&format!("{RETURNED}{value}"))?;
            Ok(parsed.into_iter().map(|parsed| (parsed, true)).collect())
        }
        None => statements(text)?.into_iter().map(returned).collect(),
    }
}

/// The text that is parsed for a body, by which the places in its statements count, and how far its beginning is
/// behind that of the body.
pub fn text_of_body(body: &str) -> (String, isize) {
    let start = |part: &str| part.as_ptr() as isize - body.as_ptr() as isize;
    if let Some(value) = behind(body, "return") {
        return (format!("{RETURNED}{value}"), start(value) - RETURNED.len() as isize);
    }
    match atomic_block(body) {
        Some(block) => (block.to_owned(), start(block)),
        None => (body.to_owned(), 0),
    }
}

/// What stands for RETURN.
const RETURNED: &str = "SELECT ";

/// `RETURN value` within a block as `SELECT value`.
fn returned(parsed: Parsed) -> SqlResult<(Parsed, bool)> {
    let Parsed::Statement(ParsedStatement {
        ast: Statement::Return(ReturnStatement { value: Some(ReturnStatementValue::Expr(value)) }),
        text,
    }) = parsed
    else {
        return Ok((parsed, false));
    };

    // The parser fills the many other parts of a query, so only its column is put in place here.
    let mut ast = parse_statement("SELECT 1")?;
    if let Statement::Query(query) = &mut ast
        && let SetExpr::Select(select) = &mut *query.body
    {
        select.projection = vec![SelectItem::UnnamedExpr(value)];
    }
    Ok((Parsed::Statement(ParsedStatement { ast, text }), true))
}

/// The statements of a text or a block.
fn statements(text: &str) -> SqlResult<Vec<Parsed>> {
    let Some(block) = atomic_block(text) else { return parse_stored(text) };

    // The block's own END is no statement.
    let end = block.trim_end().len().saturating_sub("end".len());
    parse_stored(block.get(..end).unwrap_or_default())
}

/// What follows BEGIN ATOMIC, if a body begins so.
fn atomic_block(body: &str) -> Option<&str> {
    behind(behind(body, "begin")?, "atomic")
}

/// What follows a word at the beginning of a text.
fn behind<'t>(text: &'t str, word: &str) -> Option<&'t str> {
    let text = text.trim_start();
    let (first, rest) = text.split_at_checked(word.len())?;
    let is_whole = !rest.starts_with(|c: char| c.is_alphanumeric() || c == '_');
    (first.eq_ignore_ascii_case(word) && is_whole).then_some(rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(text: &str) -> Vec<String> {
        let statements = function_body(text).expect("it is well formed");
        statements.iter().filter_map(Parsed::node).map(ToString::to_string).collect()
    }

    #[test]
    fn bodies_have_three_forms() {
        assert_eq!(shown("select 1; select 2;"), ["SELECT 1", "SELECT 2"]);
        assert_eq!(shown("RETURN $1 + 1"), ["SELECT $1 + 1"]);
        assert_eq!(shown("BEGIN ATOMIC\n SELECT 1;\n SELECT 2;\nEND"), ["SELECT 1", "SELECT 2"]);
        assert_eq!(shown("BEGIN ATOMIC RETURN a + 1; END"), ["SELECT a + 1"]);
        assert_eq!(shown("select returned from t"), ["SELECT returned FROM t"]);
    }
}
