//! References by id. What the catalog keeps as text names columns of its table by number, functions
//! and types of users by OID: `([c:3] > [f:16390:lowest](1))`. It goes on to mean them whatever
//! they are called and whatever the search path is. Users cannot write references.
//!
//! A function or type has its name of that time behind the OID: columns of queries are called by
//! it.
//!
//! An operator keeps its symbol, which decides its precedence. The operators of users that a text needs are listed
//! behind it, `[o:16395]`, and the parser does not see that list. Nor does it see the [`Bindings`] that follow.

mod bindings;

pub use bindings::{Binding, Bindings, with_bindings};

use crate::Locator;
use crate::ast::Ident;
use crate::tokens::quoted_name;
use sqlparser::tokenizer::{Span, Token, TokenWithSpan, Whitespace};
use std::str::FromStr;

/// Begins the identifiers that references become: no identifier of a user has this character.
const MARK: char = '\0';

/// Tokens of a reference that has a number alone: `[`, `c`, `:`, `3`, `]`.
const NUMBERED: usize = 5;

/// The reference to a column by its number in the table.
pub fn column_reference(attnum: i16) -> String {
    format!("[c:{attnum}]")
}

/// The reference to a function of a user.
pub fn function_reference(oid: u32, name: &str) -> String {
    format!("[f:{oid}:{}]", quoted(name))
}

/// The reference to a type that was made at run time.
pub fn type_reference(oid: u32, name: &str) -> String {
    format!("[t:{oid}:{}]", quoted(name))
}

/// A stored expression as an operand in one of the server's own queries. It keeps its bindings to itself.
pub fn expression_reference(stored: &str) -> String {
    format!("[e:0:'{}']", stored.replace('\'', "''"))
}

/// The inverse of [`expression_reference`].
pub fn referenced_expression(ident: &Ident) -> Option<&str> {
    ident.value.strip_prefix(MARK)?.strip_prefix("e:")
}

/// An expression in one of the server's own queries, converted as for an assignment to a column of this type. A written
/// cast would allow more, and cut what is too long.
pub fn assignment_reference(expression: &str, ty: u32, typmod: i32) -> String {
    format!("[a:{ty}:\"{typmod}\"]({expression})")
}

/// The type and modifier of an [`assignment_reference`], from the name of its call.
pub fn referenced_assignment(name: &Ident) -> Option<(u32, i32)> {
    let (_, ty, typmod) = object_of(&name.value).filter(|(kind, ..)| *kind == 'a')?;
    Some((ty, typmod.parse().ok()?))
}

/// A text to be stored, with the list of the operators of users that it needs.
pub fn with_operators(mut text: String, operators: &[u32]) -> String {
    // The text may end with a comment, so each one begins a line.
    text.extend(operators.iter().map(|oid| format!("\n[o:{oid}]")));
    text
}

/// The number of the column that an identifier refers to, if it is a reference.
pub fn referenced_column(ident: &Ident) -> Option<i16> {
    number_of(&ident.value)
}

/// The OID of the function or type that a name refers to, if it is a reference.
pub fn referenced_object(name: &str) -> Option<u32> {
    object_of(name).map(|(_, oid, _)| oid)
}

/// The name behind a reference; any other name is itself.
pub fn plain_name(name: &str) -> &str {
    object_of(name).map_or(name, |(_, _, name)| name)
}

/// What a stored text refers to, each once, in the order of the text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct References {
    /// Columns of its table, by number.
    pub columns: Vec<i16>,
    /// Relations in `regclass` constants: `nextval('16391'::regclass)`.
    pub relations: Vec<u32>,
    /// Functions of users.
    pub functions: Vec<u32>,
    /// Types made at run time.
    pub types: Vec<u32>,
    /// Operators of users.
    pub operators: Vec<u32>,
}

impl References {
    /// Reads a stored text.
    pub fn of(stored: &str) -> References {
        let mut out = References::default();
        let (stored, bindings) = Bindings::split(stored);
        bindings
            .iter()
            .flat_map(Bindings::cast_functions)
            .for_each(|oid| add(&mut out.functions, oid));

        // Most texts are constants.
        if !stored.contains('[') && !stored.contains("::regclass") {
            return out;
        }

        let tokens = tokens_as_written(stored).unwrap_or_default();
        out.operators.extend(tokens.windows(NUMBERED + 1).filter_map(listed_operator));

        let tokens = fold(tokens);
        for (at, token) in tokens.iter().enumerate() {
            match &token.token {
                Token::Word(word) => out.add(&word.value),
                // `'16391'::regclass` is a relation by its OID.
                Token::SingleQuotedString(oid) if is_relation(&tokens[at + 1..]) => {
                    oid.parse().into_iter().for_each(|oid| add(&mut out.relations, oid));
                }
                _ => {}
            }
        }
        out
    }

    fn add(&mut self, name: &str) {
        if let Some(number) = number_of(name) {
            add(&mut self.columns, number);
        }
        match object_of(name) {
            Some(('f', oid, _)) => add(&mut self.functions, oid),
            Some((_, oid, _)) => add(&mut self.types, oid),
            None => {}
        }
    }
}

/// The columns that a stored expression reads, each once, in the order of the text.
pub fn referenced_columns(stored: &str) -> Vec<i16> {
    References::of(stored).columns
}

fn add<T: PartialEq>(list: &mut Vec<T>, value: T) {
    if !list.contains(&value) {
        list.push(value);
    }
}

/// True when a constant is cast to `regclass`.
fn is_relation(behind: &[TokenWithSpan]) -> bool {
    let mut behind = behind.iter().map(|token| &token.token);
    behind.next() == Some(&Token::DoubleColon)
        && matches!(behind.next(), Some(Token::Word(ty)) if ty.value == "regclass")
}

/// A stored expression over the columns of another table: `number` tells the other number of each
/// column. `None` when it has none.
///
/// ```text
/// ([c:1] > 0)  with 1 -> 3  is  ([c:3] > 0)
/// ```
pub fn renumbered(stored: &str, number: impl Fn(i16) -> Option<i16>) -> Option<String> {
    let tokens = tokens_as_written(stored)?;
    let locator = Locator::new(stored);
    let mut out = String::with_capacity(stored.len());
    let mut copied = 0;

    for reference in tokens.windows(NUMBERED) {
        let Some(old) = numbered("c", reference) else { continue };
        out.push_str(&stored[copied..locator.byte(reference[0].span.start)]);

        // Without a number for the column the whole expression has no meaning in the other table.
        out.push_str(&column_reference(number(old)?));
        copied = locator.byte(reference[NUMBERED - 1].span.start) + 1;
    }
    out.push_str(&stored[copied..]);
    Some(out)
}

/// A stored text in which relations, functions, types and operators have the OIDs that `number` gives.
pub fn with_oids(stored: &str, mut number: impl FnMut(u32) -> u32) -> String {
    let (text, bindings) = Bindings::split(stored);
    let bindings = bindings.map(|bindings| bindings.renumbered(&mut number));
    with_bindings(renumber_references(text, number), bindings.as_ref())
}

fn renumber_references(stored: &str, mut number: impl FnMut(u32) -> u32) -> String {
    if !stored.contains('[') && !stored.contains("::regclass") {
        return stored.to_owned();
    }
    let tokens = tokens_as_written(stored).unwrap_or_default();
    let locator = Locator::new(stored);
    let (mut out, mut copied) = (String::with_capacity(stored.len()), 0);

    for (at, token) in tokens.iter().enumerate() {
        let from = |back: usize| at.checked_sub(back).map_or(&[][..], |start| &tokens[start..]);
        let is_object = || reference(from(3)).is_some_and(|(_, length)| length > NUMBERED);
        let is_operator = || !from(4).is_empty() && listed_operator(from(4)).is_some();
        let (digits, quotes) = match &token.token {
            Token::Number(digits, _) if is_object() || is_operator() => (digits, 0),
            Token::SingleQuotedString(digits) if is_relation(&tokens[at + 1..]) => (digits, 1),
            _ => continue,
        };

        let Ok(old) = digits.parse() else { continue };
        let start = locator.byte(token.span.start) + quotes;
        out.push_str(&stored[copied..start]);
        out.push_str(&number(old).to_string());
        copied = start + digits.len();
    }
    out.push_str(&stored[copied..]);
    out
}

/// A stored text for people to read: `named` tells what stands in place of a reference to a function or type, by
/// its OID and the name of that time.
pub fn with_names(stored: &str, named: impl Fn(u32, &str) -> String) -> String {
    let tokens = tokens_as_written(stored).unwrap_or_default();
    let locator = Locator::new(stored);
    let mut out = String::with_capacity(stored.len());
    let mut copied = 0;
    for place in 0..tokens.len() {
        let Some((value, length)) = reference(&tokens[place..]) else { continue };
        let Some((_, oid, name)) = object_of(&value) else { continue };
        out.push_str(&stored[copied..locator.byte(tokens[place].span.start)]);
        out.push_str(&named(oid, name));

        // The last token is the closing bracket.
        copied = locator.byte(tokens[place + length - 1].span.start) + 1;
    }
    out.push_str(&stored[copied..]);
    out
}

/// A stored statement without its list of operators, in which relations are called as `by_name` and `by_oid` say. The
/// first gets each unqualified name where a table reference may begin, the second each `regclass` constant.
pub fn with_relations(
    stored: &str,
    by_name: impl Fn(&str) -> Option<String>,
    by_oid: impl Fn(u32) -> String,
) -> String {
    const BEFORE_TABLE: [&str; 6] = ["FROM", "JOIN", "INTO", "UPDATE", "USING", "ONLY"];
    let (stored, _) = Bindings::split(stored);
    let (tokens, locator) = (tokens_as_written(stored).unwrap_or_default(), Locator::new(stored));
    let (mut out, mut copied, mut is_table) = (String::new(), 0, false);

    for (at, token) in tokens.iter().enumerate() {
        let behind = &tokens[at + 1..];
        let new = match &token.token {
            _ if listed_operator(&tokens[at..]).is_some() => {
                return out + &stored[copied..locator.byte(token.span.start)];
            }
            Token::Whitespace(_) => continue,
            Token::SingleQuotedString(oid) if is_relation(behind) => oid.parse().ok().map(&by_oid),
            Token::Word(word)
                if is_table && behind.first().is_none_or(|next| next.token != Token::Period) =>
            {
                match word.quote_style {
                    None => by_name(&word.value.to_ascii_lowercase()),
                    Some(_) => by_name(&word.value),
                }
            }
            _ => None,
        };
        is_table = BEFORE_TABLE.contains(&token.token.to_string().to_ascii_uppercase().as_str());

        if let Some(new) = new {
            out += &stored[copied..locator.byte(token.span.start)];
            out += &new;
            copied = locator.byte(token.span.end);
        }
    }
    out + &stored[copied..]
}

/// The tokens of a stored text with their places.
fn tokens_as_written(stored: &str) -> Option<Vec<TokenWithSpan>> {
    crate::tokenizer::pieces(stored, &Locator::new(stored)).ok()
}

/// The operator that the next tokens list: `[o:16395]`.
fn listed_operator(tokens: &[TokenWithSpan]) -> Option<u32> {
    // Within a line it is a slice, as in `a[o:3]`.
    numbered("o", &tokens[1..])
        .filter(|_| tokens[0].token == Token::Whitespace(Whitespace::Newline))
}

/// The number in a reference of this kind that the tokens begin with, for example 3 in `[c:3]`.
fn numbered<T: FromStr>(wanted: &str, tokens: &[TokenWithSpan]) -> Option<T> {
    let [open, kind, colon, number, close, ..] = tokens else { return None };
    match (&open.token, &kind.token, &colon.token, &number.token, &close.token) {
        (
            Token::LBracket,
            Token::Word(kind),
            Token::Colon,
            Token::Number(number, _),
            Token::RBracket,
        ) if kind.value == wanted && kind.quote_style.is_none() => number.parse().ok(),
        _ => None,
    }
}

fn number_of(name: &str) -> Option<i16> {
    name.strip_prefix(MARK)?.parse().ok()
}

/// Kind, OID and name.
fn object_of(name: &str) -> Option<(char, u32, &str)> {
    let (kind, rest) = name.strip_prefix(MARK)?.split_at_checked(1)?;
    let (oid, name) = rest.split_once(':')?;
    Some((kind.chars().next()?, oid.parse().ok()?, name))
}

fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Makes one identifier of the tokens of each reference, and leaves operator lists and bindings out.
pub(crate) fn fold(tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    let mut out = Vec::with_capacity(tokens.len());
    let mut rest = tokens.as_slice();
    while let [first, tail @ ..] = rest {
        if listed_operator(rest).is_some() {
            rest = &tail[NUMBERED..];
            continue;
        }
        if Bindings::from_tokens(rest).is_some() {
            rest = &rest[bindings::TOKENS..];
            continue;
        }

        match reference(rest) {
            Some((value, length)) => {
                let span = Span::new(first.span.start, rest[length - 1].span.end);
                // In quotes the identifier keeps its letters as they are.
                out.push(TokenWithSpan { token: quoted_name(value), span });
                rest = &rest[length..];
            }
            None => {
                out.push(first.clone());
                rest = tail;
            }
        }
    }
    out
}

/// The identifier for the reference that the tokens begin with, and the number of its tokens.
fn reference(tokens: &[TokenWithSpan]) -> Option<(String, usize)> {
    let token = |at: usize| tokens.get(at).map(|token| &token.token);
    let (Some(Token::LBracket), Some(Token::Word(kind)), Some(Token::Colon)) =
        (token(0), token(1), token(2))
    else {
        return None;
    };
    let Some(Token::Number(number, _)) = token(3) else { return None };
    match (kind.quote_style, kind.value.as_str(), token(4)?) {
        // `[c:3]`
        (None, "c", Token::RBracket) => Some((format!("{MARK}{number}"), 5)),
        // `[e:0:'[c:3] > 0']`
        (None, "e", Token::Colon) => match (token(5)?, token(6)?) {
            (Token::SingleQuotedString(text), Token::RBracket) => {
                Some((format!("{MARK}e:{text}"), 7))
            }
            _ => None,
        },
        // `[f:16390:"lowest"]`
        (None, kind @ ("a" | "f" | "t"), Token::Colon) => {
            let (Some(Token::Word(name)), Some(Token::RBracket)) = (token(5), token(6)) else {
                return None;
            };
            Some((format!("{MARK}{kind}{number}:{}", name.value), 7))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests;
