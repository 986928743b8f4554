//! The strings that a pattern can match lie between two bounds, if it begins with plain characters.
//!
//! ```text
//! name LIKE 'abc%'      name ~ '^abc'      starts_with(name, 'abc')        name >= 'abc' AND name < 'abd'
//! ```
//!
//! It holds because keys are in the order of their bytes. In a pattern that ignores case, it ends at the first letter. The addresses
//! in a network have a common prefix, too.

use super::restrictions::{Test, column_of, is_known, is_string};
use plan::expr::{Callee, ColId, Expr, ExprKind};
use plan::simplify::fold_expr;
use std::collections::BTreeSet;
use types::{Datum, Settings, SqlType, oid};

/// The bounds that a condition puts on a column of this type, which is its first operand.
pub(super) fn prefix_bounds(condition: &Expr, ty: SqlType) -> Vec<Test> {
    let Some(mut prefix) = prefix(condition) else { return Vec::new() };
    match types::base_oid(ty.oid) {
        // Keys have no padding.
        oid::BPCHAR => prefix.truncate(prefix.find(|c| c <= ' ').unwrap_or(prefix.len())),
        other if is_string(other) => {}
        _ => prefix.clear(),
    }
    if prefix.is_empty() {
        return Vec::new();
    }

    let constant = |text: &str| Expr::constant(Datum::Text(text.into()), ty);
    let high = successor(&prefix).map(|high| Test::High(constant(&high), false));
    high.into_iter().chain([Test::Low(constant(&prefix), true)]).collect()
}

/// What all strings begin with that satisfy a condition.
fn prefix(condition: &Expr) -> Option<String> {
    let ExprKind::Call(callee, args) = &condition.kind else { return None };
    let [column, pattern] = args.as_slice() else { return None };
    column_of(column)?;
    let Datum::Text(pattern) = pattern.as_const()? else { return None };
    match callee.name() {
        "~~" => Some(like_prefix(pattern)),
        "~~*" => Some(
            like_prefix(pattern)
                .chars()
                .take_while(|c| c.is_ascii() && !c.is_ascii_alphabetic())
                .collect(),
        ),
        "~" => regex_prefix(pattern),
        "^@" | "starts_with" => Some(pattern.to_string()),
        _ => None,
    }
}

fn like_prefix(pattern: &str) -> String {
    let mut chars = pattern.chars();
    let plain = std::iter::from_fn(|| match chars.next()? {
        '%' | '_' => None,
        '\\' => chars.next(),
        other => Some(other),
    });
    plain.collect()
}

fn regex_prefix(pattern: &str) -> Option<String> {
    // `^a|b` matches `b` anywhere.
    let rest = pattern.strip_prefix('^').filter(|rest| !rest.contains('|'))?;

    // SIMILAR TO puts the whole pattern into a group.
    let grouped = rest.strip_prefix("(?:").and_then(|rest| rest.strip_suffix(")$"));
    let rest = grouped.filter(|inner| !inner.contains(['(', ')'])).unwrap_or(rest);
    let (mut prefix, mut chars) = (String::new(), rest.chars().peekable());
    while let Some(next) = chars.next() {
        match next {
            // The character before may be missing. A comment may stand between it and its quantifier.
            '*' | '?' | '{' | '(' => {
                prefix.pop();
                break;
            }
            '\\' => match chars.next_if(char::is_ascii_punctuation) {
                Some(escaped) => prefix.push(escaped),
                None => break,
            },
            '.' | '[' | '+' | '$' | '^' | ')' => break,
            other => prefix.push(other),
        }
    }
    Some(prefix)
}

/// The first string behind all that begin with a prefix.
fn successor(prefix: &str) -> Option<String> {
    let mut out = prefix.to_owned();
    let next = std::iter::from_fn(|| out.pop()).find_map(|last| (last..=char::MAX).nth(1))?;
    out.push(next);
    Some(out)
}

/// The bounds that `address << network` and `address <<= network` put on the address.
pub(super) fn network_bounds(condition: &Expr, own: &BTreeSet<ColId>) -> Option<Vec<Test>> {
    let (op, a, b) = condition.as_binary()?;
    let network = match op.symbol {
        "<<" | "<<=" => b,
        ">>" | ">>=" => a,
        _ => return None,
    };
    let call = |name: &str, args: Vec<Expr>| {
        let function =
            functions::lookup(name).iter().find(|function| function.args[0] == oid::INET)?;
        let mut call =
            Expr::new(ExprKind::Call(Callee::Function(function), args), SqlType::new(oid::INET));
        fold_expr(&mut call, &Settings::default());
        Some(call)
    };

    let first = call("network", vec![is_known(network, own).then(|| network.clone())?])?;
    let whole_length = Expr::constant(Datum::Int4(-1), SqlType::INT4);
    let last = call("set_masklen", vec![call("broadcast", vec![network.clone()])?, whole_length])?;
    Some(vec![Test::Low(first, true), Test::High(last, true)])
}

/// The one string that a regular expression matches, if it is as simple as `^(people)$`: so psql asks
/// for a relation by name.
pub(super) fn whole_pattern(pattern: &Expr) -> Option<Expr> {
    let ExprKind::Const(Datum::Text(text)) = &pattern.kind else { return None };
    let inner = text.strip_prefix('^')?.strip_suffix('$')?;
    let inner = inner.strip_prefix('(').and_then(|rest| rest.strip_suffix(')')).unwrap_or(inner);
    let is_literal = inner.chars().all(|c| c.is_alphanumeric() || c == '_' || c == ' ');
    is_literal.then(|| Expr::constant(Datum::Text(inner.into()), pattern.ty))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prefix_ends_where_the_pattern_has_a_choice() {
        assert_eq!(like_prefix(r"a\_b_c%"), "a_b");
        let cases = [
            ("^abc", "abc"),
            ("^abc*", "ab"),
            ("^(?:ab.*)$", "ab"),
            ("^(?:a)?(b)$", ""),
            ("^ab+c", "ab"),
            (r"^a\.b\d", "a.b"),
            ("^ab{0,1}", "a"),
        ];
        for (pattern, prefix) in cases {
            assert_eq!(regex_prefix(pattern).as_deref(), Some(prefix), "{pattern}");
        }
        assert_eq!(regex_prefix("^a|b"), None);
        assert_eq!(regex_prefix("abc"), None);
    }

    #[test]
    fn the_successor_is_a_valid_string() {
        assert_eq!(successor("abz").as_deref(), Some("ab{"));
        assert_eq!(successor("a\u{d7ff}").as_deref(), Some("a\u{e000}"));
        assert_eq!(successor("a\u{10ffff}").as_deref(), Some("b"));
        assert_eq!(successor("\u{10ffff}"), None);
    }
}
