//! Where errors stand in the text of a statement.

use super::Binder;
use super::expr::place_at;
use super::operand_end::operand_end;
use crate::plan::expr::{Expr, ExprKind};
use sqlparser::tokenizer::Span;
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
    pub(super) fn literal_span(&self, text: &str) -> Option<Span> {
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
