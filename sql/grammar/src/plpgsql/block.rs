//! Blocks, their handlers, and lists of statements.

use super::conditions::{Condition, is_code};
use super::lexer::Kind;
use super::reader::Reader;
use super::tree::{Action, Block, Handler, Handlers, Step, Variable};
use types::{SqlResult, SqlState, SqlType};

/// How deep blocks, loops and branches may stand in each other.
const DEPTH_MAX: usize = 400;

impl Reader<'_> {
    /// A block; its label was taken.
    pub(super) fn block(&mut self, label: Option<String>) -> SqlResult<Block> {
        // What the block declares is known up to its end.
        let around = self.names.clone();
        self.names = around.with_label(label.as_deref(), false);
        let declared = self.declarations()?;
        self.need("begin")?;
        let body = self.steps(&["exception", "end"])?;
        let handlers = if self.is_next(&["exception"]) { Some(self.handlers()?) } else { None };
        self.need("end")?;
        self.end_label(label.as_deref())?;
        self.names = around;
        Ok(Block { label, declared, body, handlers })
    }

    /// EXCEPTION: each handler knows the error as `sqlstate` and `sqlerrm`.
    fn handlers(&mut self) -> SqlResult<Handlers> {
        let line = self.line();
        self.need("exception")?;

        // The code can read both, but an assignment to them is an error.
        let mut known = |name: &str| {
            let variable = Variable::new(name.to_owned(), line, SqlType::TEXT);
            self.declare(Variable { is_constant: true, ..variable })
        };
        let (sqlstate, sqlerrm) = (known("sqlstate"), known("sqlerrm"));
        let mut list = Vec::new();

        // There is at least one handler.
        while list.is_empty() || self.is_next(&["when"]) {
            self.need("when")?;
            let conditions = self.separated("or", Self::condition)?;
            self.need("then")?;
            list.push(Handler { conditions, body: self.steps(&["when", "end"])? });
        }
        Ok(Handlers { sqlstate, sqlerrm, list })
    }

    fn condition(&mut self) -> SqlResult<Condition> {
        let name = self.word()?;
        match name.as_str() {
            "sqlstate" => Ok(Condition::Codes(vec![SqlState::custom(&self.sqlstate()?)])),
            name => Condition::named(name),
        }
    }

    /// The code behind SQLSTATE.
    pub(super) fn sqlstate(&mut self) -> SqlResult<String> {
        let Kind::Text(code) = self.kind(0) else { return Err(self.unexpected()) };
        if !is_code(code) {
            return Err(self.near("invalid SQLSTATE code"));
        }
        let code = code.clone();
        self.at += 1;
        Ok(code)
    }

    /// Statements up to one of these words.
    pub(super) fn steps(&mut self, ends: &[&str]) -> SqlResult<Vec<Step>> {
        // Blocks in blocks are read by recursion, which must not use up the stack.
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(crate::too_deep());
        }
        let mut steps = Vec::new();

        // A variable may be called `exception`: `exception := 1` does not end the block.
        while !self.is_next(ends) || self.starts_assignment() {
            // NULL does nothing.
            if self.take("null ;") {
                continue;
            }
            let line = self.line();
            match self.step() {
                Ok(action) => steps.push(Step { line, action }),
                Err(error) => {
                    self.abandoned.push(steps);
                    return Err(error);
                }
            }
        }
        self.depth -= 1;
        Ok(steps)
    }

    /// Whether a name is next that gets a value: words such as `exception` may be names.
    fn starts_assignment(&self) -> bool {
        self.is_variable_next() && ["=", ":=", "["].iter().any(|sign| self.is_ahead(1, sign))
    }

    fn step(&mut self) -> SqlResult<Action> {
        // A variable may be called like a statement, so assignments come first.
        if matches!(self.kind(0), Kind::Word { .. })
            && let Some(assignment) = self.assignment()?
        {
            return Ok(assignment);
        }
        let label = self.label()?;
        if self.is_next(&["declare", "begin"]) {
            let block = self.block(label)?;
            self.need(";")?;
            return Ok(Action::Block(block));
        }

        if let Some(looping) = self.looping(label.as_deref())? {
            return Ok(looping);
        }
        // Only blocks and loops have labels.
        match label {
            Some(_) => Err(self.unexpected()),
            None => self.plain(),
        }
    }
}
