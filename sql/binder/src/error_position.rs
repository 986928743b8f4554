//! Where errors stand in the text of a statement.

use crate::Binder;
use crate::expr::place_at;
use grammar::ast::Span;
use grammar::scanner::{self, Kind};
use plan::expr::{Expr, ExprKind};
use types::{Datum, SqlError, SqlState};

impl Binder<'_> {
    /// The position of an identifier.
    pub fn at(&self, span: Span) -> Option<u32> {
        if self.view_depth > 0 {
            return None;
        }
        self.locator.position(span.start)
    }

    /// An error at an identifier or literal.
    pub fn error_at(&self, span: Span, code: SqlState, message: impl Into<String>) -> SqlError {
        self.place(SqlError::new(code, message), span)
    }

    /// Adds a position to an error that has none.
    pub fn place(&self, error: SqlError, span: Span) -> SqlError {
        place_at(error, self.at(span))
    }

    /// The position of the operator that follows an operand: the tokenizer's tree does not keep it.
    pub fn operator_position(&self, left: Span) -> Option<u32> {
        self.at(left)?;
        let from = self.locator.byte(left.end);
        let skipped = operand_end(self.context.sql.get(from..)?);
        Some(self.locator.position_of_byte(from + skipped))
    }

    /// The position of the nearest word or symbol in front of an expression.
    pub fn position_before(&self, span: Span, what: &str) -> Option<u32> {
        self.at(span)?;
        let before = self.context.sql.get(..self.locator.byte(span.start))?;
        let mut parts = before.as_bytes().windows(what.len());
        let at = parts.rposition(|part| part.eq_ignore_ascii_case(what.as_bytes()))?;
        Some(self.locator.position_of_byte(at))
    }

    /// The positions of a word or symbol behind an expression and of what follows it. `skipped`: how many of
    /// the same kind stand in front of it.
    pub fn positions_behind(&self, span: Span, what: &str, skipped: usize) -> Option<(u32, u32)> {
        self.at(span)?;
        let sql = self.context.sql;
        let from = self.locator.byte(span.end);
        let at = from + sql.get(from..)?.to_ascii_lowercase().match_indices(what).nth(skipped)?.0;
        let behind = &sql[at + what.len()..];
        let next = sql.len() - behind.trim_start().len();
        let position = |byte| self.locator.position_of_byte(byte);
        Some((position(at), position(next)))
    }

    /// Remembers where a literal of undecided type stands: its type is decided elsewhere.
    pub fn note_literal(&mut self, expr: &Expr, span: Span) {
        if let ExprKind::Const(Datum::Text(text)) = &expr.kind {
            self.literals.insert(text.as_ptr() as usize, span);
        }
    }

    /// Where the literal stands whose text this is.
    pub(crate) fn literal_span(&self, text: &str) -> Option<Span> {
        self.literals.get(&(text.as_ptr() as usize)).copied()
    }

    /// Adds the position of a literal to the error about it.
    pub fn place_literal(&self, error: SqlError, text: &str) -> SqlError {
        match self.literal_span(text) {
            Some(span) => self.place(error, span),
            None => error,
        }
    }

    /// The position of the opening parenthesis in front of a subquery.
    pub fn parenthesis_before(&self, error: SqlError, span: Span) -> SqlError {
        let Some(inside) = self.at(span) else { return error };
        let upto = self.locator.byte(span.start);
        let before = self.context.sql.get(..upto).unwrap_or_default();
        let parenthesis = before.rfind('(').map(|byte| self.locator.position_of_byte(byte));
        error.with_position(parenthesis.unwrap_or(inside))
    }
}

// Where an operand ends in the text of a statement: the grammar's tree keeps neither the places of operators nor
// those of a cast's type.

/// Words of types that follow a first one, as in `timestamp with time zone`.
const TYPE_WORDS: [&str; 6] = ["precision", "varying", "with", "without", "time", "zone"];

/// How many bytes of this text still belong to the operand whose last expression ends in front of it. What follows
/// is its operator.
fn operand_end(text: &str) -> usize {
    let (mut depth, mut expects_name) = (0_usize, false);
    let operator = scanner::tokens(text).filter(|token| !token.is_blank()).find(|token| {
        let is_any = |words: &[&str]| words.iter().any(|own| own.eq_ignore_ascii_case(token.text));
        let is_name = std::mem::take(&mut expects_name)
            && matches!(token.kind, Kind::Word | Kind::QuotedName);

        match token.text {
            // Brackets hold the arguments of a call without expressions, a type's length, or the bounds of an array type.
            "(" | "[" => depth += 1,
            ")" | "]" => depth = depth.saturating_sub(1),
            _ if depth > 0 || is_name || is_any(&TYPE_WORDS) => {}
            _ if is_any(&[":", ".", "as", "over"]) => expects_name = true,
            _ => return true,
        }
        false
    });
    operator.map_or(text.len(), |token| token.start)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operators_follow_casts_calls_and_brackets() {
        let texts = [
            "|= 1",
            "::text |= 1",
            ") |+ 1",
            "() |+ 1",
            "] |= 1",
            "::pg_catalog.\"char\" |LIKE 1",
            "::numeric(5, 2)[] |= 1",
            "::timestamp with time zone |+ 1",
            " as int2) |= 1",
            ") OVER (PARTITION BY ')') |= 1",
            " /* = */ -- =\n |= 1",
        ];
        for text in texts {
            let expected = text.find('|').expect("the mark of the operator");
            assert_eq!(operand_end(&text.replace('|', "")), expected, "{text}");
        }
    }
}
