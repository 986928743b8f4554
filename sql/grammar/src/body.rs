//! The bodies of functions in SQL.

use crate::ast::{Select, SelectItem, Statement};
use crate::{Origin, ParsedStatement, parse_stored};
use types::SqlResult;

/// The statements of a body: those of a text, or of `RETURN value` and `BEGIN ATOMIC … END`.
pub fn function_body(text: &str) -> SqlResult<Vec<ParsedStatement>> {
    Ok(body_parts(text)?.into_iter().map(|(parsed, _)| parsed).collect())
}

/// The same, and which statements are RETURN: they stand as queries.
pub fn body_parts(text: &str) -> SqlResult<Vec<(ParsedStatement, bool)>> {
    match behind(text, "return") {
        Some(value) => {
            let parsed = parse_stored(&format!("{RETURNED}{value}"), Origin::Catalog)?;
            Ok(parsed.into_iter().map(|parsed| (parsed, true)).collect())
        }
        None => Ok(statements(text)?.into_iter().map(returned).collect()),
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

/// False for `RETURN value` and `BEGIN ATOMIC … END`, which were parsed when the function was created.
pub fn is_quoted_body(body: &str) -> bool {
    behind(body, "return").is_none() && atomic_block(body).is_none()
}

/// What stands for RETURN.
const RETURNED: &str = "SELECT ";

/// `RETURN value` within a block as `SELECT value`.
fn returned(parsed: ParsedStatement) -> (ParsedStatement, bool) {
    let Statement::Return(value) = parsed.ast else { return (parsed, false) };
    let select = Select { projection: vec![SelectItem::UnnamedExpr(*value)], ..Select::default() };
    (ParsedStatement { ast: Statement::Query(Box::new(select.into())), text: parsed.text }, true)
}

/// The statements of a text or a block.
fn statements(text: &str) -> SqlResult<Vec<ParsedStatement>> {
    let (text, _) = crate::Bindings::split(text);
    let Some(block) = atomic_block(text) else { return parse_stored(text, Origin::User) };

    // The block's own END is no statement.
    let end = block.trim_end().len().saturating_sub("end".len());
    parse_stored(block.get(..end).unwrap_or_default(), Origin::Catalog)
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
        statements.iter().map(|parsed| parsed.ast.to_string()).collect()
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
