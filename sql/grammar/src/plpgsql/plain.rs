//! Assignments, and statements that run SQL.

use super::lexer::Kind;
use super::pieces::tokens_of_names;
use super::reader::Reader;
use super::tree::{Action, Into, Item, Place, Query};
use std::ops::Range;
use types::SqlResult;

/// Words behind which INTO belongs to SQL.
const SQL_INTO: &[&str] = &["insert", "merge"];

/// What GET DIAGNOSTICS may ask for, and whether it is about the error that is handled.
const ITEMS: &[(&str, Item, Option<bool>)] = &[
    ("row_count", Item::RowCount, Some(false)),
    ("pg_routine_oid", Item::RoutineOid, Some(false)),
    ("pg_context", Item::Context, None),
    ("pg_exception_detail", Item::Detail, Some(true)),
    ("pg_exception_hint", Item::Hint, Some(true)),
    ("pg_exception_context", Item::ErrorContext, Some(true)),
    ("column_name", Item::Column, Some(true)),
    ("constraint_name", Item::Constraint, Some(true)),
    ("pg_datatype_name", Item::DataType, Some(true)),
    ("message_text", Item::Message, Some(true)),
    ("table_name", Item::Table, Some(true)),
    ("schema_name", Item::Schema, Some(true)),
    ("returned_sqlstate", Item::SqlState, Some(true)),
];

impl Reader<'_> {
    /// `place := value`, if that is next.
    pub(super) fn assignment(&mut self) -> SqlResult<Option<Action>> {
        let path = self.path_ahead();

        // There is a period between two names, and the sign follows the last one.
        let behind = tokens_of_names(path.len());
        let is_target = ["=", ":=", "[", "."].iter().any(|sign| self.is_ahead(behind, sign));
        if path.is_empty() || !is_target {
            return Ok(None);
        }
        let start = self.start();
        let place = self.place_ahead()?;

        // The way into the value: `[1].x`.
        let mut steps = Vec::new();
        if !self.is_next(&["=", ":="]) {
            let bytes = self.until(&["=", ":="], ":=", "expression")?;
            let start = bytes.start;
            steps = crate::write::steps(&self.text[bytes])
                .map_err(|_| self.error_at(start, "syntax error in the target of an assignment"))?;
        }
        let _ = self.take_assignment();
        let value = self.assigned_value(start)?;
        Ok(Some(Action::Assign { place, steps, value }))
    }

    /// A statement that is neither a block nor a loop.
    pub(super) fn plain(&mut self) -> SqlResult<Action> {
        if self.take("if") {
            return self.branches();
        }
        if self.take("case") {
            return self.case();
        }

        if self.take("execute") {
            return self.execute();
        }

        let Kind::Word { text, is_quoted: false } = self.kind(0) else {
            return Err(self.unexpected());
        };
        let word = text.clone();
        self.at += 1;
        match word.as_str() {
            "exit" => self.leave(false),
            "continue" => self.leave(true),
            "return" => self.returning(),
            "raise" => self.raise(),
            "assert" => self.assertion(),
            "perform" => self.perform(),
            "get" => self.diagnostics(),
            "open" => self.open(),
            "fetch" => self.fetch(false),
            "move" => self.fetch(true),
            "close" => self.close(),
            "commit" => Ok(Action::Commit { chain: self.chain()? }),
            "rollback" => Ok(Action::Rollback { chain: self.chain()? }),
            "call" | "do" => {
                // The word belongs to the statement of SQL.
                self.at -= 1;
                self.sql_statement().map(Action::Call)
            }
            _ => {
                // All else is SQL, and its first word is part of it.
                self.at -= 1;
                self.run()
            }
        }
    }

    fn assertion(&mut self) -> SqlResult<Action> {
        // `ASSERT a > 0, 'a is too small'`
        let condition = self.expression(&[",", ";"], ", or ;")?;
        let message = if self.take(",") { Some(self.expression(&[";"], ";")?) } else { None };
        self.need(";")?;
        Ok(Action::Assert { condition, message })
    }

    /// `[AND [NO] CHAIN];`
    fn chain(&mut self) -> SqlResult<bool> {
        let chain = self.take_one(&[("and chain", true), ("and no chain", false)]);
        self.need(";")?;
        Ok(chain.unwrap_or(false))
    }

    fn perform(&mut self) -> SqlResult<Action> {
        let start = self.start_before();
        let bytes = self.until(&[";"], ";", "statement")?;
        self.need(";")?;
        // The places of the rest stay as they are but for one character.
        let text = format!("SELECT{}", &self.text[start + "perform".len()..bytes.end]);
        self.parsed_statement(text, start + 1).map(Action::Perform)
    }

    /// A statement of SQL, with INTO anywhere in it.
    fn run(&mut self) -> SqlResult<Action> {
        let (start, mut depth, mut begun) = (self.start(), 0usize, 0usize);
        // The body of a routine in SQL has semicolons of its own.
        let is_routine = self.creates_routine();
        // IMPORT FOREIGN SCHEMA has an INTO of its own.
        let takes_into = !self.is_ahead(0, "import");

        let (mut into, mut cut): (Option<Into>, _) = (None, 0..0);
        loop {
            match self.kind(0) {
                Kind::End => return Err(self.near("unexpected end of function definition")),
                Kind::Sign(";") if depth == 0 && begun == 0 => break,
                Kind::Sign("(") => depth += 1,
                Kind::Sign(")") => depth = depth.saturating_sub(1),
                Kind::Word { .. } if is_routine && depth == 0 => {
                    begun += usize::from(self.is_next(&["begin", "case"]));
                    begun -= usize::from(begun > 0 && self.is_next(&["end"]));
                }
                _ => {}
            }

            // `INSERT INTO t` names a table, not a variable.
            let is_sql = SQL_INTO.iter().any(|word| self.is_before(word));
            if !self.is_next(&["into"]) || is_sql || !takes_into {
                self.at += 1;
                continue;
            }

            if into.is_some() {
                return Err(self.near("INTO specified more than once"));
            }
            let from = self.start();
            self.at += 1;
            into = Some(self.into()?);
            cut = from..self.start();
        }

        let text = self.without_into(start, into.is_some().then_some(cut));

        self.need(";")?;
        let sql = self.parsed_statement(text.trim_end().to_owned(), start)?;
        Ok(Action::Run { sql, into })
    }

    /// Whether `CREATE [OR REPLACE] FUNCTION` or PROCEDURE is next.
    fn creates_routine(&self) -> bool {
        let kind = if self.is_ahead(1, "or") { 3 } else { 1 };
        self.is_ahead(0, "create")
            && ["function", "procedure"].iter().any(|word| self.is_ahead(kind, word))
    }

    /// The text of a statement. Blanks keep the places of what stands behind INTO.
    fn without_into(&self, start: usize, cut: Option<Range<usize>>) -> String {
        let end = self.last_end();
        let mut text = self.text[start..end.max(start)].to_owned();
        if let Some(cut) = cut {
            let blanks = " ".repeat(self.text[cut.clone()].chars().count());
            let range = cut.start - start..cut.end.min(end) - start;
            text.replace_range(range, &blanks);
        }
        text
    }

    /// EXECUTE, of which the word was taken: INTO and USING may come in any order.
    fn execute(&mut self) -> SqlResult<Action> {
        let text = self.expression(&["into", "using", ";"], "INTO or USING or ;")?;
        let (mut into, mut using) = (None, Vec::new());
        while !self.take(";") {
            if into.is_none() && self.take("into") {
                into = Some(self.into()?);
            } else if using.is_empty() && self.take("using") {
                using = self.expressions(&[";", "into"], ", or ; or INTO")?;
            } else {
                return Err(self.unexpected());
            }
        }
        Ok(Action::Execute { text, into, using })
    }

    /// A query, or EXECUTE of one, up to its semicolon.
    pub(super) fn query(&mut self) -> SqlResult<Query> {
        match self.take("execute") {
            true => self.dynamic_query("; or USING"),
            false => self.sql_statement().map(Query::Static),
        }
    }

    /// GET DIAGNOSTICS, of which GET was taken.
    fn diagnostics(&mut self) -> SqlResult<Action> {
        let start = self.start_before();

        // CURRENT is the default: it is about the last statement.
        let is_stacked = !self.take("current") && self.take("stacked");
        self.need("diagnostics")?;
        let items = self.separated(",", |reader| reader.diagnostics_item(start, is_stacked))?;
        self.need(";")?;
        Ok(Action::Diagnostics { is_stacked, items })
    }

    /// `a = ROW_COUNT`
    fn diagnostics_item(&mut self, start: usize, is_stacked: bool) -> SqlResult<(Place, Item)> {
        let (target_at, path) = (self.start(), self.path_ahead());
        let place = self.place_ahead()?;

        // An item is one value, which neither a record nor an element of an array can take.
        if self.is_whole_row(&place) || self.is_next(&["["]) {
            return Err(self.not_scalar(target_at, &path));
        }

        if !self.take_assignment() {
            return Err(self.unexpected());
        }
        let Some((name, item, stacked)) = ITEMS.iter().find(|(word, ..)| self.is_ahead(0, word))
        else {
            return Err(self.near("unrecognized GET DIAGNOSTICS item"));
        };
        self.at += 1;
        // Some items are about the error that is handled, others about the last statement.
        if stacked.is_some_and(|stacked| stacked != is_stacked) {
            let area = if is_stacked { "STACKED" } else { "CURRENT" };
            let name = name.to_ascii_uppercase();
            let message =
                format!("diagnostics item {name} is not allowed in GET {area} DIAGNOSTICS");
            return Err(self.error_at(start, message));
        }

        Ok((place, *item))
    }
}
