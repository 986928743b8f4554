//! A guard against statements whose tree would be too deep: trees are walked, copied and dropped by recursion.

use super::{DEPTH_MAX, too_deep};
use crate::expr::precedence::is_operator;
use crate::words::is_word;
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Token, TokenWithSpan, Word};
use types::SqlResult;

/// The deepest tree of a statement. Each operator of a chain makes it deeper by one: `1 + 1 + 1 …`.
pub(crate) const TREE_MAX: usize = 8000;

/// Runs one level of a recursion over the tree, on a new stack segment if little is left of this one.
pub(crate) fn with_stack<T>(step: impl FnOnce() -> T) -> T {
    stacker::maybe_grow(128 << 10, 2 << 20, step)
}

/// What stands between two brackets, or between CASE and END.
#[derive(Default)]
struct Level {
    is_case: bool,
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

    for token in tokens {
        match &token.token {
            Token::LParen | Token::LBracket => enter(&mut level, &mut outer, false)?,
            Token::RParen | Token::RBracket => {
                // CASE may be a name as well, and then it has no END.
                while level.is_case {
                    leave(&mut level, &mut outer);
                }
                leave(&mut level, &mut outer);

                // `int[][]` is an array of arrays.
                level.chain += usize::from(token.token == Token::RBracket);
            }
            Token::Comma | Token::SemiColon => level.end_expression(),
            Token::DoubleColon => level.chain += 1,
            Token::Word(found) if found.keyword == Keyword::CASE => {
                enter(&mut level, &mut outer, true)?;
            }
            Token::Word(found) if found.keyword == Keyword::END && level.is_case => {
                leave(&mut level, &mut outer);
            }
            Token::Word(found) => word(&mut level, &token.token, found),
            // Operands make the tree no deeper; the operators between them do.
            operator if is_operator(operator) => level.chain += 1,
            _ => {}
        }

        if level.depth() > TREE_MAX {
            return Err(too_deep());
        }
    }
    Ok(())
}

fn enter(level: &mut Level, outer: &mut Vec<Level>, is_case: bool) -> SqlResult<()> {
    // Each level costs the grammar at least one step down, and it has no more of them.
    if outer.len() == DEPTH_MAX {
        return Err(too_deep());
    }
    outer.push(std::mem::replace(level, Level { is_case, ..Level::default() }));
    Ok(())
}

/// Goes back to the level around, whose expression now has the tree of this one in it.
fn leave(level: &mut Level, outer: &mut Vec<Level>) {
    // A parenthesis too many is an error that the grammar reports.
    let Some(around) = outer.pop() else { return };
    let inner = std::mem::replace(level, around);
    level.chain = level.chain.max(inner.depth() + 1);
}

fn word(level: &mut Level, token: &Token, word: &Word) {
    match word.keyword {
        Keyword::AND if level.between > 0 => level.between -= 1,
        // Long chains of conditions become trees of little depth: see `expr::infix`.
        Keyword::AND | Keyword::OR => level.end_expression(),
        Keyword::WHEN | Keyword::THEN | Keyword::ELSE if level.is_case => level.end_expression(),
        Keyword::UNION | Keyword::EXCEPT | Keyword::INTERSECT | Keyword::JOIN => {
            level.end_expression();
            level.queries += 1;
        }
        Keyword::BETWEEN => {
            level.between += 1;
            level.chain += 1;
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
        | Keyword::COLLATE => level.chain += 1,
        _ if is_word(token, "isnull") => level.chain += 1,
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
