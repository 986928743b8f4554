//! A guard against statements whose tree would be too deep: trees are walked, copied and dropped by recursion.
//!
//! There are two limits. Brackets may nest `DEPTH_MAX` deep, and the whole tree may be [`TREE_MAX`] deep. Definitions are
//! printed with parentheses around each operation, so `a || b || c` comes back from a dump as `((a || b) || c)`, and joins
//! and set operations likewise. The parentheses of such a left-deep chain are its *links*. They count for neither limit, so
//! the chain may be as long as it may be without them.

use super::{DEPTH_MAX, too_deep};
use crate::expr::precedence::is_operator;
use crate::words::is_word;
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Token, TokenWithSpan, Word};
use types::SqlResult;

/// The deepest tree of a statement. Each operator of a chain makes it deeper by one: `1 + 1 + 1 …`.
pub(crate) const TREE_MAX: usize = 8000;

/// The most levels that the ANDs and ORs of one expression make: see `expr::infix`.
const CONDITION_LEVELS_MAX: usize = 160;

/// Runs one level of a recursion over the tree, on a new stack segment if little is left of this one.
pub(crate) fn with_stack<T>(step: impl FnOnce() -> T) -> T {
    stacker::maybe_grow(128 << 10, 2 << 20, step)
}

/// What stands between two brackets, or between CASE and END.
#[derive(Default)]
struct Level {
    is_case: bool,
    /// Its parenthesis directly follows another one, so it may be a link.
    is_leading: bool,
    /// How many of the levels around it, and it itself, cannot be links.
    nesting: usize,
    /// How deep brackets nest in its leading parentheses, and in all others.
    nesting_in_first: usize,
    nesting_in_others: usize,
    has_comma: bool,
    /// It has ORDER BY, LIMIT or the like.
    has_clause: bool,
    has_operator: bool,
    /// AND and OR.
    conditions: usize,
    /// The depth of the expression that is being read.
    chain: usize,
    /// The depth of the deepest expression in front of it.
    deepest: usize,
    /// UNION, JOIN and the like. They make one tree of all that stands between them.
    queries: usize,
    /// Each BETWEEN whose AND is still to come.
    between: usize,
}

impl Level {
    fn depth(&self) -> usize {
        self.deepest.max(self.chain) + self.queries
    }

    fn add_operator(&mut self) {
        self.has_operator = true;
        self.chain += 1;
    }

    /// How deep brackets nest in it. A row, or a query with clauses, holds its first part and does not continue it.
    fn nesting_inside(&self) -> usize {
        let is_chain = !self.has_clause && (!self.has_comma || self.queries > 0);
        let first = self.nesting_in_first.saturating_sub(usize::from(is_chain));
        first.max(self.nesting_in_others)
    }

    /// What follows has a tree of its own.
    fn end_expression(&mut self) {
        self.deepest = self.deepest.max(self.chain);
        self.chain = 0;
    }
}

/// Refuses statements whose tree would be too deep for recursion.
pub(super) fn check(tokens: &[TokenWithSpan]) -> SqlResult<()> {
    // The trees of many short statements take more memory than their tokens.
    types::memory::check()?;

    let mut outer: Vec<Level> = Vec::new();
    let mut level = Level::default();

    for (at, token) in tokens.iter().enumerate() {
        match &token.token {
            Token::LParen => {
                let is_leading = at > 0 && tokens[at - 1].token == Token::LParen;
                enter(&mut level, &mut outer, Level { is_leading, ..Level::default() })?;
            }
            Token::LBracket => enter(&mut level, &mut outer, Level::default())?,
            Token::RParen | Token::RBracket => {
                // CASE may be a name as well, and then it has no END.
                while level.is_case {
                    leave(&mut level, &mut outer);
                }
                leave(&mut level, &mut outer);

                // `int[][]` is an array of arrays.
                level.chain += usize::from(token.token == Token::RBracket);
            }
            Token::Comma | Token::SemiColon => {
                level.has_comma = true;
                level.end_expression();
            }
            Token::DoubleColon => level.add_operator(),
            Token::Word(found) if found.keyword == Keyword::CASE => {
                enter(&mut level, &mut outer, Level { is_case: true, ..Level::default() })?;
            }
            Token::Word(found) if found.keyword == Keyword::END && level.is_case => {
                leave(&mut level, &mut outer);
            }
            Token::Word(found) => word(&mut level, &token.token, found),
            // Operands make the tree no deeper; the operators between them do.
            operator if is_operator(operator) => level.add_operator(),
            _ => {}
        }

        if level.depth() > TREE_MAX || level.nesting_inside() > DEPTH_MAX {
            return Err(too_deep());
        }
    }
    Ok(())
}

fn enter(level: &mut Level, outer: &mut Vec<Level>, mut inner: Level) -> SqlResult<()> {
    // The grammar descends into brackets that are never closed, too.
    inner.nesting = level.nesting + usize::from(!inner.is_leading);
    if inner.nesting > DEPTH_MAX || outer.len() == TREE_MAX + DEPTH_MAX {
        return Err(too_deep());
    }
    outer.push(std::mem::replace(level, inner));
    Ok(())
}

/// Goes back to the level around, whose expression now has the tree of this one in it.
fn leave(level: &mut Level, outer: &mut Vec<Level>) {
    // A parenthesis too many is an error that the grammar reports.
    let Some(around) = outer.pop() else { return };
    let inner = std::mem::replace(level, around);
    let nesting = inner.nesting_inside() + 1;
    if !inner.is_leading {
        level.nesting_in_others = level.nesting_in_others.max(nesting);
        level.chain = level.chain.max(inner.depth() + 1);
        return;
    }

    // The operator of a link stands for its parentheses as well. Conditions count here, since links may be many.
    let conditions = inner.conditions.min(CONDITION_LEVELS_MAX);
    let has_step = inner.has_operator || inner.queries > 0 || conditions > 0;
    level.nesting_in_first = nesting;
    level.chain = inner.depth() + conditions + usize::from(!has_step);
}

fn word(level: &mut Level, token: &Token, word: &Word) {
    match word.keyword {
        Keyword::AND if level.between > 0 => level.between -= 1,
        // Long chains of conditions become trees of little depth: see `expr::infix`.
        Keyword::AND | Keyword::OR => {
            level.conditions += 1;
            level.end_expression();
        }
        Keyword::ORDER | Keyword::LIMIT | Keyword::OFFSET | Keyword::FETCH | Keyword::FOR => {
            level.has_clause = true
        }
        Keyword::WHEN | Keyword::THEN | Keyword::ELSE if level.is_case => level.end_expression(),
        Keyword::UNION | Keyword::EXCEPT | Keyword::INTERSECT | Keyword::JOIN => {
            level.end_expression();
            level.queries += 1;
        }
        Keyword::BETWEEN => {
            level.between += 1;
            level.add_operator();
        }
        Keyword::NOT
        | Keyword::IS
        | Keyword::NOTNULL
        | Keyword::IN
        | Keyword::LIKE
        | Keyword::ILIKE
        | Keyword::SIMILAR
        | Keyword::OVERLAPS
        | Keyword::OPERATOR
        | Keyword::AT
        | Keyword::COLLATE => level.add_operator(),
        _ if is_word(token, "isnull") => level.add_operator(),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::check;
    use crate::{Locator, tokenize, tokens};

    /// Only the tokens are looked at: a tree that is nearly too deep needs more stack than a test has.
    fn is_accepted(sql: &str) -> bool {
        let read = tokenize(sql, &Locator::new(sql)).unwrap();
        tokens::statements(read).iter().all(|(statement, _)| check(statement).is_ok())
    }

    #[test]
    fn long_lists_are_accepted() {
        let many = |part: &str| part.repeat(20_000);
        for sql in [
            format!("insert into t values (1, -2){}", many(", (1, -2)")),
            format!("select a in (1{})", many(", 1 + 1")),
            format!("select a = 1{}", many(" or a + 1 = 1 and f(a) is not null")),
            format!("select a between 1 and 2{}", many(" and a not between 1 and 2")),
            format!("select case{} end", many(" when a = 1 then b + 1")),
            format!("select 1, 'a'{}", " union all select 1, 'a'".repeat(4_500)),
            format!("select 1{}", " + f(1)".repeat(7_000)),
        ] {
            assert!(is_accepted(&sql), "{}", &sql[..60]);
        }
    }

    /// `((first link) link)`
    fn chain(first: &str, link: &str, links: usize) -> String {
        format!("{}{first}{}", "(".repeat(links), format!("{link})").repeat(links))
    }

    #[test]
    fn a_chain_in_parentheses_is_as_long_as_one_without() {
        for (before, first, link) in [
            ("select ", "a", " || 'b'"),
            ("select ", "a", "::text"),
            ("select ", "a", " or f(b, c)"),
            ("select from ", "a", " join b using (c, d)"),
            ("", "select 1, 2", " union select 1, 2"),
        ] {
            assert!(is_accepted(&format!("{before}{}", chain(first, link, 7_990))), "{link}");
            assert!(!is_accepted(&format!("{before}{}", chain(first, link, 8_010))), "{link}");
        }
    }

    #[test]
    fn other_parentheses_nest() {
        for sql in [
            format!("select {}", chain("1", ", 2", 200)),
            chain("select 1", " union select 1 limit 1", 200),
            format!("select {}", chain("a", &" or b".repeat(60), 200)),
            format!("select {}1", "f((".repeat(200)),
            format!("select {}", "(".repeat(9_000)),
        ] {
            assert!(!is_accepted(&sql), "{}", &sql[sql.len() - 60..]);
        }
    }

    #[test]
    fn deep_trees_are_refused_however_they_are_written() {
        let many = |part: &str| part.repeat(9_000);
        let sum = " + x".repeat(2_900);
        for sql in [
            // No single level is too long, but all of them together are.
            format!("select ((((x{sum}){sum}){sum}){sum}) is null"),
            format!("select null::int{}", many("[]")),
            format!("select ('a'{})", many(" collate \"C\"")),
            format!("select now(){}", many(" at time zone 'utc'")),
            format!("select a{}", many(" between 1 and 2")),
            format!("select a{}", many(" isnull")),
            format!("select 1, 2{}", many(" union select 1, 2")),
            format!("select 1{}", many(" + case when a and b then 1 end")),
            format!("select 1 from a{}", many(" join a on a.b = 1 and a.c = 2")),
        ] {
            assert!(!is_accepted(&sql), "{}", &sql[..60]);
        }
    }
}
