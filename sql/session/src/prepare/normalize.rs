//! Takes the constants out of a statement: clients of the simple protocol write them into the text, and
//! statements that differ in nothing else share one plan.
//!
//! ```text
//! SELECT name FROM people WHERE id = 17      SELECT name FROM people WHERE id = $1      17
//! ```
//!
//! Only constants are taken that mean the same as a parameter: operands of comparisons, elements of IN
//! and VALUES lists, and numbers that are added or subtracted. All others stay, and with them the text
//! is another one. Of a text that this reader does not fully understand it says nothing.
//!
//! The binder matches the select list, HAVING and the keys of groups, sorts and windows with each other, and two
//! parameters never match. So in a statement with such keys, the constants of all these clauses stay.

use grammar::scanner::{self, Kind};
use types::{Oid, oid};

/// A statement without its constants.
#[derive(Debug, PartialEq)]
pub(crate) struct NormalizedQuery {
    /// The statement with `$1`, `$2`, … in their places.
    pub(crate) text: String,
    pub(crate) literals: Vec<Literal>,
}

/// A constant as the text spells it.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Literal {
    Int4(i32),
    Int8(i64),
    Text(String),
}

impl Literal {
    /// The type that a parameter in its place is declared with; 0 leaves it open, as for a quoted constant.
    pub(crate) fn declared(&self) -> Oid {
        match self {
            Literal::Int4(_) => oid::INT4,
            Literal::Int8(_) => oid::INT8,
            Literal::Text(_) => 0,
        }
    }
}

/// Most constants of a statement.
pub(super) const LITERALS_MAX: usize = 100;

/// The shape of a single SELECT, INSERT, UPDATE or DELETE.
pub(crate) fn shape(sql: &str) -> Option<NormalizedQuery> {
    let first = sql.trim_start().get(..6)?;
    let is_known = ["select", "insert", "update", "delete"];
    if sql.len() > TEXT_BYTES_MAX || !is_known.iter().any(|word| first.eq_ignore_ascii_case(word)) {
        return None;
    }

    // Keys mostly stand behind the select list, which then has to be read again.
    let mut reader = Reader::read(sql, false)?;
    if reader.has_keys && reader.has_matched_parameter {
        reader = Reader::read(sql, true)?;
    }

    // A statement with more constants hardly comes again in the same form.
    (reader.out.literals.len() <= LITERALS_MAX).then_some(reader.out)
}

// Reads the text of a statement for its shape, one token after the other.

/// Longer texts are not kept.
const TEXT_BYTES_MAX: usize = 4 << 10;

/// What stands in front of a constant.
#[derive(Clone, Copy, Debug, PartialEq)]
enum PrecedingToken {
    /// `=`, `<`, `>` and their combinations.
    Comparison,
    /// `+` or `-` behind an operand.
    Sum,
    /// The word in front of a condition, or a parenthesis behind that word.
    Condition,
    /// A constant that begins a condition. The planner has to see all of `1 = 0`, so that it skips what this guards.
    LeadingConstant,
    /// AS, DISTINCT or a dot: a FROM behind it begins no clause.
    Qualifier,
    /// A name, a constant or a closing parenthesis.
    Operand,
    /// The word IN or VALUES: a list may follow.
    ListWord,
    /// `(` or `,` in a list.
    Element,
    Other,
}

impl PrecedingToken {
    /// True where a parameter means the same as a number.
    #[inline]
    fn allows_number_parameter(self) -> bool {
        matches!(self, PrecedingToken::Comparison | PrecedingToken::Element | PrecedingToken::Sum)
    }
}

struct Reader<'a> {
    sql: &'a str,
    at: usize,
    before: PrecedingToken,
    /// For each open parenthesis: is it a list of IN or VALUES?
    lists: Vec<bool>,
    /// The last word outside of parentheses was VALUES: rows follow each other.
    has_rows: bool,
    /// The statement groups, sorts or has windows.
    has_keys: bool,
    /// Within a clause whose expressions are matched with others: the number of open parentheses at its start.
    matched_from: Option<usize>,
    /// A constant was taken from such a clause.
    has_matched_parameter: bool,
    out: NormalizedQuery,
}

impl<'a> Reader<'a> {
    fn read(sql: &'a str, has_keys: bool) -> Option<Reader<'a>> {
        let mut reader = Reader {
            sql,
            at: 0,
            before: PrecedingToken::Other,
            lists: Vec::new(),
            has_rows: false,
            has_keys,
            matched_from: None,
            has_matched_parameter: false,
            out: NormalizedQuery {
                text: String::with_capacity(sql.len() + 16),
                literals: Vec::new(),
            },
        };

        while reader.at < sql.len() {
            reader.token()?;
        }
        Some(reader)
    }

    // Inlined in the files beside this one too: every token needs it.
    #[inline]
    fn byte(&self, ahead: usize) -> u8 {
        self.sql.as_bytes().get(self.at + ahead).copied().unwrap_or(0)
    }

    /// Copies so many bytes.
    #[inline]
    fn copy(&mut self, length: usize) -> Option<()> {
        self.out.text.push_str(self.sql.get(self.at..self.at + length)?);
        self.at += length;
        Some(())
    }

    /// Reads one token; `None` for what is not understood.
    fn token(&mut self) -> Option<()> {
        let has_sign = self.byte(0) == b'-' && self.takes_sign();
        let token = scanner::token_at(self.sql, self.at + usize::from(has_sign))?;
        let text = &self.sql[self.at..token.end()];

        match token.kind {
            _ if !token.is_closed => None,
            // A statement with comments keeps its constants.
            Kind::Comment | Kind::DollarString | Kind::Parameter => None,
            Kind::Space => self.copy(text.len()),
            Kind::String => self.string(text),
            Kind::Number => self.number(text),
            Kind::Word => self.word(text),
            Kind::Symbol => self.symbol(),
            Kind::QuotedName => {
                self.before = PrecedingToken::Operand;
                self.copy(text.len())
            }
        }
    }

    /// A minus that belongs to the number behind it.
    fn takes_sign(&self) -> bool {
        self.byte(1).is_ascii_digit() && self.before.allows_number_parameter()
    }
}

// Numbers and strings: those that a parameter can replace leave the text.

impl Reader<'_> {
    fn number(&mut self, text: &str) -> Option<()> {
        // `1abc` is no number.
        let length = text.len();
        if self.byte(length).is_ascii_alphabetic() || self.byte(length) == b'_' {
            return None;
        }

        // Other numbers may mean something that no parameter can: `ORDER BY 1`, `numeric(5)`.
        let is_taken = self.before.allows_number_parameter() && self.may_take(self.at + length);
        self.pass_constant();

        // Fractions and exponents stay in the text.
        match text.parse::<i64>() {
            Ok(value) if is_taken => {
                self.at += length;
                let small = i32::try_from(value);
                self.take(small.map_or(Literal::Int8(value), Literal::Int4));
                Some(())
            }
            _ => self.copy(length),
        }
    }

    fn string(&mut self, text: &str) -> Option<()> {
        // `E'…'` is not understood.
        let value = text.strip_prefix('\'')?.strip_suffix('\'')?;

        // A backslash means something else if `standard_conforming_strings` is off.
        if value.contains('\\') {
            return None;
        }

        let length = text.len();
        let is_taken = matches!(self.before, PrecedingToken::Comparison | PrecedingToken::Element)
            && self.may_take(self.at + length);
        self.pass_constant();

        if is_taken {
            self.at += length;
            self.take(Literal::Text(value.replace("''", "'")));
            return Some(());
        }
        self.copy(length)
    }

    fn pass_constant(&mut self) {
        self.before = match self.before {
            PrecedingToken::Condition => PrecedingToken::LeadingConstant,
            _ => PrecedingToken::Operand,
        };
    }

    /// Whether the constant that ends here may leave the text.
    fn may_take(&self, end: usize) -> bool {
        if self.has_keys && self.matched_from.is_some() {
            return false;
        }

        // A cast, a subscript or a field behind it says what it is.
        let rest = self.sql.as_bytes().get(end..).unwrap_or_default();
        let next = rest.iter().find(|b| !b.is_ascii_whitespace());
        !matches!(next, Some(b':' | b'[' | b'.' | b'\''))
    }

    fn take(&mut self, literal: Literal) {
        self.has_matched_parameter |= self.matched_from.is_some();
        self.out.literals.push(literal);
        self.out.text.push('$');
        self.out.text.push_str(&self.out.literals.len().to_string());
        // The number must not run into what follows.
        if self.byte(0).is_ascii_digit() {
            self.out.text.push(' ');
        }
    }
}

// Operators, parentheses and other symbols.

impl Reader<'_> {
    fn symbol(&mut self) -> Option<()> {
        let before = match self.byte(0) {
            b'(' => {
                self.lists.push(self.before == PrecedingToken::ListWord);
                match self.before {
                    PrecedingToken::Condition => PrecedingToken::Condition,
                    _ => self.in_list(PrecedingToken::Other),
                }
            }
            b')' => {
                self.lists.pop()?;
                self.matched_from = self.matched_from.filter(|depth| *depth <= self.lists.len());
                PrecedingToken::Operand
            }
            // In `VALUES (1), (2)` another row follows.
            b',' if self.lists.is_empty() && self.has_rows => PrecedingToken::ListWord,
            b',' => self.in_list(PrecedingToken::Other),
            b'.' => PrecedingToken::Qualifier,
            b':' | b'[' => PrecedingToken::Other,
            b']' => PrecedingToken::Operand,
            // Nothing but blanks may follow.
            b';' => {
                let rest = self.sql.get(self.at + 1..)?;
                return rest.trim().is_empty().then(|| self.at = self.sql.len());
            }
            _ => return self.operator(),
        };
        self.before = before;
        self.copy(1)
    }

    fn operator(&mut self) -> Option<()> {
        let symbol = scanner::operator(&self.sql[self.at..]);
        self.before = match symbol.as_bytes() {
            b"" => return None,
            _ if self.before == PrecedingToken::LeadingConstant => PrecedingToken::Other,
            b"=" | b"<" | b">" | b"<=" | b">=" | b"<>" | b"!=" => PrecedingToken::Comparison,
            b"+" | b"-" if self.before == PrecedingToken::Operand => PrecedingToken::Sum,
            _ => PrecedingToken::Other,
        };
        self.copy(symbol.len())
    }

    fn in_list(&self, otherwise: PrecedingToken) -> PrecedingToken {
        if self.lists.last() == Some(&true) { PrecedingToken::Element } else { otherwise }
    }
}

// Keywords and names.

impl Reader<'_> {
    fn word(&mut self, word: &str) -> Option<()> {
        // `B'…'` and its kin are other constants.
        if self.byte(word.len()) == b'\'' {
            return None;
        }

        let is = |other: &str| word.eq_ignore_ascii_case(other);
        match self.lists.last_mut() {
            None => self.has_rows = is("values"),
            // A query in parentheses is no list.
            Some(is_list) => *is_list &= !is("select") && !is("with"),
        }

        let is_key = is("by") || is("distinct") && self.matched_from.is_some();
        self.has_keys |= is_key;
        if is_key || is("select") || is("having") || is("window") {
            self.matched_from.get_or_insert(self.lists.len());
        } else if self.matched_from == Some(self.lists.len())
            && is("from")
            && self.before != PrecedingToken::Qualifier
        {
            self.matched_from = None;
        }

        self.before = match () {
            () if is("distinct") || is("as") => PrecedingToken::Qualifier,
            () if ["and", "or", "not", "where", "when", "on"].into_iter().any(is) => {
                PrecedingToken::Condition
            }
            () if is("in") || is("values") => PrecedingToken::ListWord,
            () if expects_operand(word) => PrecedingToken::Other,
            () => PrecedingToken::Operand,
        };
        self.copy(word.len())
    }
}

/// True for the keywords behind which an expression begins.
fn expects_operand(word: &str) -> bool {
    let keywords = ["then", "else", "limit", "offset", "by"];
    keywords.iter().any(|keyword| word.eq_ignore_ascii_case(keyword))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(sql: &str, text: &str, literals: &[Literal]) {
        assert_eq!(
            shape(sql),
            Some(NormalizedQuery { text: text.to_owned(), literals: literals.to_vec() })
        );
    }

    #[test]
    fn constants_become_parameters() {
        use Literal::{Int4, Int8, Text};
        check("SELECT a FROM t WHERE id = 17;", "SELECT a FROM t WHERE id = $1", &[Int4(17)]);
        check(
            "UPDATE t SET a = a + -5 WHERE d=-1 and b<>'it''s' and c=5000000000",
            "UPDATE t SET a = a + $1 WHERE d=$2 and b<>$3 and c=$4",
            &[Int4(-5), Int4(-1), Text("it's".into()), Int8(5_000_000_000)],
        );
        check(
            "insert into t (a, b) values (1, 'x'), (-2, now())",
            "insert into t (a, b) values ($1, $2), ($3, now())",
            &[Int4(1), Text("x".into()), Int4(-2)],
        );
        check(
            "select 1 from t where a in (1, 2)",
            "select 1 from t where a in ($1, $2)",
            &[Int4(1), Int4(2)],
        );

        check(
            "select (select b from u where c = 1)",
            "select (select b from u where c = $1)",
            &[Int4(1)],
        );
        check(
            "select a + 1 from t where b = 2 order by a + 1",
            "select a + 1 from t where b = $1 order by a + 1",
            &[Int4(2)],
        );
    }

    #[test]
    fn others_stay() {
        for sql in [
            "select 1, 'a' from t order by 2 limit 10",
            "select a::numeric(10, 2) from t group by 1, 2",
            "select * from t where a = 1.5 and b = 5::int8",
            "select substr(a, 1, 2) from t where f(3) and a between 4 and 5",
            "select a->>'b', a || 'c' from t where a ~ '^x' and b[1]=c",
            "select a + 1, a is distinct from b + 2, t.from + 3 from t group by rollup (a + 1) having a + 1 > 2",
            "select (select b from u where c = 1) from t order by a = 'x'",
            "select a from t where (1 = 0 and f(a)) or 'x' = ''",
            "select a - 1.5e3 from \"T 1\"",
            "select timestamp '2020-01-01' from t group by f(a), (2)",
            "select * from t where a in (select b from u order by 1, 2 limit 5)",
        ] {
            check(sql, sql, &[]);
        }
    }

    #[test]
    fn what_is_not_understood_is_left_alone() {
        for sql in [
            "begin",
            "select 1; select 2",
            "select 1 -- comment",
            "select /* 1 */ 2",
            "select E'a'",
            "select $1",
            "select $$a$$",
            "select 'a",
            "select 1a",
        ] {
            assert_eq!(shape(sql), None, "{sql}");
        }
    }
}
