//! Where an error has happened: its CONTEXT, and the place of a syntax error in the statement of the
//! client.

use super::Interpreter;
use super::loop_query::LoopQuery;
use super::program::{Prepared, Program};
use crate::routine::language::sql::context_line;
use crate::state::errors::with_context_line;
use grammar::plpgsql::Misread;
use std::sync::{Arc, Weak};
use types::SqlError;

/// The code that is running, one called by the other.
#[derive(Default)]
pub struct CodeStack {
    levels: Vec<Level>,
    sql_calls: Vec<SqlCall>,
}

/// How deep a [`CodeStack`] was.
#[derive(Clone, Copy)]
pub(super) struct CodeMark {
    levels: usize,
    sql_calls: usize,
    writing_loops: u32,
}

/// A running statement of an SQL function.
struct SqlCall {
    /// How many calls of PL/pgSQL are around it.
    depth: usize,
    function: String,
    statement: usize,
}

/// A call, and what it was doing when it called the next one.
pub(crate) struct Level {
    program: Arc<Program>,
    line: u32,
    doing: &'static str,
    /// The SQL that it runs.
    sql: Option<Arc<str>>,
    /// Loops that run over rows of statements which do more than read.
    writing_loops: u32,
    queries: Vec<Weak<LoopQuery>>,
}

impl CodeStack {
    pub(super) fn enter(&mut self, program: Arc<Program>) {
        self.levels.push(Level {
            program,
            line: 0,
            doing: "",
            sql: None,
            writing_loops: 0,
            queries: Vec::new(),
        });
    }

    pub(super) fn leave(&mut self) {
        self.levels.pop();
    }

    pub(super) fn mark(&self) -> CodeMark {
        let writing_loops = self.levels.last().map_or(0, |level| level.writing_loops);
        CodeMark { levels: self.levels.len(), sql_calls: self.sql_calls.len(), writing_loops }
    }

    /// Forgets the calls and loops that were left without an end since then.
    pub(super) fn return_to(&mut self, mark: CodeMark) {
        self.levels.truncate(mark.levels);
        self.sql_calls.truncate(mark.sql_calls);
        if let Some(level) = self.levels.last_mut() {
            level.writing_loops = mark.writing_loops;
        }
    }

    /// A loop begins; `writes`: the statement that gives it rows does more than read.
    pub(super) fn enter_loop(&mut self, writes: bool) {
        if let Some(level) = self.levels.last_mut() {
            level.writing_loops += u32::from(writes);
        }
    }

    pub(super) fn leave_loop(&mut self, writes: bool) {
        if let Some(level) = self.levels.last_mut() {
            level.writing_loops = level.writing_loops.saturating_sub(u32::from(writes));
        }
    }

    /// Whether such a loop runs, in this code or in what has called it.
    pub(super) fn is_in_writing_loop(&self) -> bool {
        self.levels.iter().any(|level| level.writing_loops > 0)
    }

    pub(super) fn add_query(&mut self, query: &Arc<LoopQuery>) {
        if let Some(level) = self.levels.last_mut() {
            level.queries.retain(|known| known.strong_count() > 0);
            level.queries.push(Arc::downgrade(query));
        }
    }

    /// The outermost query of a loop that has effects still to come.
    pub(super) fn paused_query(&self) -> Option<Arc<LoopQuery>> {
        let queries = self.levels.iter().flat_map(|level| &level.queries);
        queries.filter_map(Weak::upgrade).find(|query| query.is_paused())
    }

    /// True when no code runs.
    pub fn is_empty(&self) -> bool {
        self.levels.is_empty()
    }

    /// Forgets calls that were left without an end.
    pub(crate) fn clear(&mut self) {
        self.levels.clear();
        self.sql_calls.clear();
    }

    /// Answers the mark for [`CodeStack::leave_sql`].
    pub(crate) fn enter_sql(&mut self, function: &str, statement: usize) -> usize {
        self.sql_calls.push(SqlCall {
            depth: self.levels.len(),
            function: function.to_owned(),
            statement,
        });
        self.sql_calls.len() - 1
    }

    pub(crate) fn leave_sql(&mut self, mark: usize) {
        self.sql_calls.truncate(mark);
    }

    /// CONTEXT as it is now, the innermost call first, without some of them.
    fn lines(&self, skipped: usize) -> String {
        let mut lines = Vec::new();
        for (depth, level) in self.levels.iter().enumerate().rev() {
            if depth + skipped < self.levels.len() {
                lines.extend(level.sql.as_deref().map(str::to_owned));
                lines.push(shown(&level.program, level.line, level.doing));
            }
            let callers = self.sql_calls.iter().rev().filter(|call| call.depth == depth);
            lines.extend(callers.map(|call| context_line(&call.function, call.statement)));
        }
        lines.join("\n")
    }
}

impl Interpreter<'_> {
    /// An error with the place in the code where it left it.
    pub(super) fn told(&self, error: SqlError) -> SqlError {
        added(error, &shown(self.program, self.line, self.doing))
    }

    /// Calls and notices from here on tell that this SQL runs.
    pub(super) fn note_place(&mut self, sql: Option<Arc<str>>) {
        if let Some(level) = self.transaction.calls.levels.last_mut() {
            (level.line, level.doing, level.sql) = (self.line, self.doing, sql);
        }
    }

    /// CONTEXT of this place.
    pub(super) fn context_here(&mut self) -> String {
        self.note_place(None);
        self.transaction.calls.lines(0)
    }

    /// The notices of a command that has run tell its place, unless code inside of it has sent them.
    /// `before`: how many there were.
    pub(super) fn place_notices(&self, before: usize) {
        let mut notices = self.shared.notices.lock();
        let untold = notices.iter_mut().skip(before).filter(|notice| notice.context.is_none());
        let mut context = None;
        for notice in untold {
            let lines = || self.transaction.calls.lines(0);
            notice.context = Some(context.get_or_insert_with(lines).clone());
        }
    }

    /// An error as its handler sees it: callers have nothing to add any more.
    pub(super) fn handled_error(&self, error: SqlError) -> SqlError {
        let mut error = self.told(error);
        let callers = self.transaction.calls.lines(1);
        if !callers.is_empty() {
            error = added(error, &callers);
        }
        error.is_told = true;
        error
    }
}

/// `PL/pgSQL function f(integer) line 3 at RETURN`
fn shown(program: &Program, line: u32, doing: &str) -> String {
    let name = program.name.as_deref().unwrap_or("inline_code_block");

    // These texts are no names of statements, so no `at` stands in front of them.
    let is_phrase = doing.starts_with("during") || doing.starts_with("while");
    let place = match (line, doing) {
        (_, "") => String::new(),
        (0, doing) => format!(" {doing}"),
        (line, doing) if is_phrase => format!(" line {line} {doing}"),
        (line, doing) => format!(" line {line} at {doing}"),
    };
    format!("PL/pgSQL function {name}{place}")
}

/// An error with one more line of CONTEXT.
pub(crate) fn added(error: SqlError, line: &str) -> SqlError {
    // A handler has seen this error with its whole context.
    if error.is_told { error } else { with_context_line(error, line) }
}

/// An error of a planned piece of SQL while it runs.
pub(super) fn in_prepared(error: SqlError, prepared: &Prepared) -> SqlError {
    match &prepared.context {
        Some(line) => added(error, line),
        None => error,
    }
}

/// An error of SQL inside of code: its place is one in that SQL.
pub(super) fn in_sql(mut error: SqlError, text: &str, line: &str) -> SqlError {
    match error.position.take() {
        // Only the innermost SQL has the place of the error.
        Some(position) if error.internal_query.is_none() => placed_in(error, text, position),
        _ => added(error, line),
    }
}

/// An error whose place is in a text of the code, and not in the statement of the client.
pub(super) fn placed_in(mut error: SqlError, text: &str, position: u32) -> SqlError {
    error.internal_position = Some(position);
    error.internal_query = Some(text.to_owned());
    error
}

/// The error for code that cannot be read, when it is to run.
pub(super) fn compiling(misread: Misread, code: &str, name: &str) -> SqlError {
    let Misread { mut error, line } = misread;
    if let Some(position) = error.position.take() {
        error = placed_in(error, code, position);
    }
    near_line(error, name, line)
}

pub(super) fn near_line(error: SqlError, name: &str, line: u32) -> SqlError {
    let line = format!("compilation of PL/pgSQL function \"{name}\" near line {line}");
    added(error, &line)
}

/// The same for code that a statement of the client holds: the place is one in that statement.
pub(super) fn transposed(misread: Misread, code: &str, sql: &str, name: &str) -> SqlError {
    let position = misread.error.position;
    match position.and_then(|position| place_in(sql, code, position)) {
        Some(place) => misread.error.with_position(place),
        None => compiling(misread, code, name),
    }
}

/// The place in a statement of a character of the code in it. The code is a string constant: in `'…'`
/// quotes and backslashes may be doubled. `None` if it is not there, or several times.
pub(in crate::routine::language) fn place_in(sql: &str, code: &str, position: u32) -> Option<u32> {
    let mut found = None;
    for (at, quote) in sql.match_indices(['\'', '$']) {
        let text = &sql[at + 1..];
        let moved = match quote {
            "'" => moved_in_quotes(text, code, position),
            // Between dollar signs the code is written as it is.
            _ => text.strip_prefix(code).filter(|rest| rest.starts_with('$')).map(|_| position),
        };
        if let Some(moved) = moved {
            // Two places fit, and there is no telling which of them runs.
            if found.is_some() {
                return None;
            }
            found = Some(sql[..at].chars().count() as u32 + 1 + moved);
        }
    }
    found
}

/// The place in `'code'` of a character of the code.
fn moved_in_quotes(text: &str, code: &str, position: u32) -> Option<u32> {
    let (mut rest, mut moved) = (text, position);
    for (number, char) in (1..).zip(code.chars()) {
        if let Some(doubled) = rest.strip_prefix(['\'', '\\']) {
            // A single quote ends the constant, although the code goes on.
            if rest.starts_with('\'') && !doubled.starts_with('\'') {
                return None;
            }
            rest = doubled;

            // Only what is doubled in front of the place moves it.
            moved += u32::from(number < position);
        }
        rest = rest.strip_prefix(char)?;
    }

    // A doubled quote is a part of a longer text, not the end of this one.
    (rest.starts_with('\'') && !rest.starts_with("''")).then_some(moved)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_in_code_are_places_in_the_statement() {
        assert_eq!(place_in("DO $$ab$$", "ab", 2), Some(7));
        assert_eq!(place_in("DO 'a''b'", "a'b", 3), Some(8));
        assert_eq!(place_in("DO 'a''b'", "a'b", 1), Some(5));
        assert_eq!(place_in("SELECT 1", "ab", 1), None);
        assert_eq!(place_in("f($$a$$, $$a$$)", "a", 1), None);
    }
}
