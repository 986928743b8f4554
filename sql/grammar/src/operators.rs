//! Where operators end. PostgreSQL takes all characters that operators are made of as one, however
//! long it gets; only a sign at its end may begin the next operand: `a*-b` has two, `a||-b` one.

use crate::expr::precedence::is_operator;
use crate::locate::Locator;
use crate::tokens::are_adjacent;
use sqlparser::tokenizer::{Location, Span, Token, TokenWithSpan};

/// Characters that no operator of the SQL standard has.
const SPECIAL: &[char] = &['~', '!', '@', '#', '^', '&', '|', '`', '?', '%'];

/// Tokens of operators that have one of their own.
const OWN: &[Token] = &[
    Token::Plus,
    Token::Minus,
    Token::Mul,
    Token::Div,
    Token::Mod,
    Token::Caret,
    Token::Eq,
    Token::Neq,
    Token::Lt,
    Token::LtEq,
    Token::Gt,
    Token::GtEq,
    Token::Pipe,
    Token::Ampersand,
    Token::Sharp,
    Token::Tilde,
    Token::ExclamationMark,
    Token::AtSign,
    Token::StringConcat,
    Token::Arrow,
    Token::LongArrow,
    Token::TwoWayArrow,
    Token::ShiftLeft,
    Token::ShiftRight,
];

/// The operator at the end of a text, if it is one that the tokenizer only knows as the beginning of others.
pub(crate) fn unread(text: &str) -> Option<&'static str> {
    ["|>", "|&", "@-"].into_iter().find(|operator| text.ends_with(operator))
}

/// Cuts a statement's operators as PostgreSQL does.
pub(crate) fn cut(locator: &Locator<'_>, tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    // Most statements are cut alike by the tokenizer and need no copy.
    if !(0..tokens.len()).any(|at| needs_cut(&tokens, at)) {
        return tokens;
    }

    let mut out: Vec<TokenWithSpan> = Vec::with_capacity(tokens.len());
    let mut run: Vec<TokenWithSpan> = Vec::new();
    for token in tokens {
        if !is_operator(&token.token) {
            flush(locator, &mut run, &mut out);
            out.push(token);
            continue;
        }
        // A blank ends an operator.
        if run.last().is_some_and(|last| !are_adjacent(last, &token)) {
            flush(locator, &mut run, &mut out);
        }
        run.push(token);
    }
    flush(locator, &mut run, &mut out);
    out
}

/// Whether a token may be cut elsewhere: it touches another operator, or is made of several.
fn needs_cut(tokens: &[TokenWithSpan], at: usize) -> bool {
    let token = &tokens[at];
    match &token.token {
        Token::CustomBinaryOperator(text) => text.ends_with(['+', '-']),
        operator if is_operator(operator) => tokens
            .get(at + 1)
            .is_some_and(|next| is_operator(&next.token) && are_adjacent(token, next)),
        _ => false,
    }
}

fn flush(locator: &Locator<'_>, run: &mut Vec<TokenWithSpan>, out: &mut Vec<TokenWithSpan>) {
    let Some(first) = run.first() else { return };
    if let ([single], false) = (run.as_slice(), needs_cut(run, 0)) {
        out.push(single.clone());
        run.clear();
        return;
    }

    // The run is cut anew from its text. Each part gets its own place, which errors tell.
    let start = first.span.start;
    let spelling = |token: &TokenWithSpan| match token.token {
        // It stands for both `<>` and `!=`, which are the same only as whole operators.
        Token::Neq => locator.written(token).to_owned(),
        ref other => other.to_string(),
    };
    let text: String = run.iter().map(spelling).collect();
    let place = |at: usize| Location { line: start.line, column: start.column + at as u64 };

    let mut from = 0;
    while from < text.len() {
        // A sign at the end may belong to the next operand, as in `a*-b`. So only signs follow the first operator.
        let length = if from == 0 { operator_length(&text) } else { 1 };
        let token = operator(&text[from..from + length]);
        let span = Span::new(place(from), place(from + length));
        out.push(TokenWithSpan { token, span });
        from += length;
    }
    run.clear();
}

/// Bytes of the operator that a text of operator characters begins with.
pub(crate) fn operator_length(text: &str) -> usize {
    // With one of these characters in it an operator may end with a sign.
    if text.contains(SPECIAL) {
        return text.len();
    }
    text.trim_end_matches(['+', '-']).len().max(1)
}

fn operator(text: &str) -> Token {
    let own = OWN.iter().find(|token| token.to_string() == text);
    match (own, text) {
        (Some(token), _) => token.clone(),
        (None, "!=") => Token::Neq,
        _ => Token::CustomBinaryOperator(text.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signs_begin_operands_behind_plain_operators() {
        assert_eq!(operator_length("*-"), 1);
        assert_eq!(operator_length("<=-"), 2);
        assert_eq!(operator_length("-"), 1);
        assert_eq!(operator_length("||-"), 3);
        assert_eq!(operator_length("*<>"), 3);
    }
}
