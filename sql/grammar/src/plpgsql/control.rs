//! Branches, EXIT and CONTINUE.

use super::reader::Reader;
use super::tree::{Action, Sql, SqlKind, Variable};
use types::{SqlResult, SqlType};

impl Reader<'_> {
    /// IF, of which the word was taken.
    pub(super) fn branches(&mut self) -> SqlResult<Action> {
        let mut arms = Vec::new();
        loop {
            let condition = self.expression(&["then"], "THEN")?;
            self.need("then")?;
            arms.push((condition, self.steps(&["elsif", "elseif", "else", "end"])?));

            // Both spellings mean the same.
            if !self.take("elsif") && !self.take("elseif") {
                break;
            }
        }
        let otherwise = if self.take("else") { self.steps(&["end"])? } else { Vec::new() };
        self.need("end if ;")?;
        Ok(Action::If { arms, otherwise })
    }

    /// CASE, of which the word was taken.
    pub(super) fn case(&mut self) -> SqlResult<Action> {
        // The operand is kept in a variable that only this CASE knows.
        let around = self.names.clone();
        let operand = if self.is_next(&["when"]) { None } else { Some(self.case_operand()?) };

        let mut arms = Vec::new();

        // There is at least one WHEN.
        while arms.is_empty() || self.is_next(&["when"]) {
            self.need("when")?;
            let condition = match &operand {
                None => self.expression(&["then"], "THEN")?,
                Some((_, variable)) => self.comparison(*variable)?,
            };
            self.need("then")?;
            arms.push((condition, self.steps(&["when", "else", "end"])?));
        }

        // A value that fits no WHEN is an error without ELSE, so an empty ELSE is not the same as none.
        let otherwise = if self.take("else") { Some(self.steps(&["end"])?) } else { None };
        self.need("end case ;")?;
        self.names = around;
        Ok(Action::Case { operand, arms, otherwise })
    }

    /// The value behind CASE, and the variable that is declared for it.
    fn case_operand(&mut self) -> SqlResult<(Sql, usize)> {
        let line = self.line();
        let value = self.expression(&["when"], "WHEN")?;

        // Its type is that of the value.
        let name = format!("__Case__Variable_{}__", self.variables.len());
        Ok((value, self.declare(Variable::new(name, line, SqlType::UNKNOWN))))
    }

    /// `WHEN 1, 2` as `operand IN (1, 2)`.
    fn comparison(&mut self, operand: usize) -> SqlResult<Sql> {
        let bytes = self.until(&["then"], "THEN", "expression")?;
        let name = &self.variables[operand].name;

        // The name has capital letters, so it needs quotes.
        let text = format!("\"{name}\" IN ({})", &self.text[bytes.clone()]);

        // Errors are about what the code says.
        let parsed = crate::parse(&format!("SELECT {text}")).ok().and_then(|mut all| all.pop());
        match parsed {
            Some(parsed) => Ok(self.sql(text, SqlKind::Expression, parsed)),
            None => self.parsed_expression(bytes),
        }
    }

    /// `EXIT [label] [WHEN condition]`, of which the word was taken; CONTINUE alike.
    pub(super) fn leave(&mut self, is_continue: bool) -> SqlResult<Action> {
        let (word_at, label_at) = (self.start_before(), self.start());
        let label = if self.is_next(&["when", ";"]) { None } else { Some(self.word()?) };
        let has_condition = self.take("when");
        let when = self.last_expression_if(has_condition)?;

        // EXIT may also leave a block that has a label; CONTINUE needs a loop.
        let problem = self.leave_problem(label.as_deref(), is_continue);

        match problem {
            Some(problem) => {
                // The error is about the label if there is one, else about the word in front.
                let at = if label.is_some() { label_at } else { word_at };
                Err(self.error_at(at, problem))
            }
            None => Ok(Action::Leave { is_continue, label, when }),
        }
    }

    /// Why EXIT or CONTINUE cannot stand here.
    fn leave_problem(&self, label: Option<&str>, is_continue: bool) -> Option<String> {
        match label {
            Some(name) => match self.names.label(name) {
                None => Some(format!(
                    "there is no label \"{name}\" attached to any block or loop enclosing this \
                     statement"
                )),
                Some(false) if is_continue => {
                    Some(format!("block label \"{name}\" cannot be used in CONTINUE"))
                }
                Some(_) => None,
            },
            None if self.names.is_in_loop() => None,
            None if is_continue => Some("CONTINUE cannot be used outside a loop".to_owned()),
            None => Some("EXIT cannot be used outside a loop, unless it has a label".to_owned()),
        }
    }
}
