//! RAISE.

use super::conditions::code_named;
use super::lexer::Kind;
use super::reader::Reader;
use super::tree::{Action, Raise, RaiseOption, Sql};
use types::{Severity, SqlError, SqlResult, sqlstate};

const LEVELS: &[(&str, Severity)] = &[
    ("exception", Severity::Error),
    ("warning", Severity::Warning),
    ("notice", Severity::Notice),
    ("info", Severity::Info),
    ("log", Severity::Log),
    ("debug", Severity::Debug),
];

const OPTIONS: &[(&str, RaiseOption)] = &[
    ("errcode", RaiseOption::ErrCode),
    ("message", RaiseOption::Message),
    ("detail", RaiseOption::Detail),
    ("hint", RaiseOption::Hint),
    ("column", RaiseOption::Column),
    ("constraint", RaiseOption::Constraint),
    ("datatype", RaiseOption::DataType),
    ("table", RaiseOption::Table),
    ("schema", RaiseOption::Schema),
];

impl Reader<'_> {
    /// RAISE, of which the word was taken.
    pub(super) fn raise(&mut self) -> SqlResult<Action> {
        // `RAISE 'text'` without a level is an error.
        let severity = self.take_one(LEVELS).unwrap_or(Severity::Error);
        let (condition, format) = (None, None);
        let (arguments, options) = (Vec::new(), Vec::new());
        let mut raise = Raise { severity, condition, format, arguments, options };

        // `RAISE NOTICE 'a is %', a`
        if let Kind::Text(format) = self.kind(0) {
            raise.format = Some(format.clone());
            self.at += 1;
            if !self.is_next(&[",", ";", "using"]) {
                return Err(self.unexpected());
            }
            if self.take(",") {
                raise.arguments = self.expressions(&[";", "using"], ", or ; or USING")?;
            }
        } else if !self.is_next(&["using", ";"]) {
            // The name or the code of an error takes the place of a format.
            let name = self.word()?;
            raise.condition = Some(match name.as_str() {
                "sqlstate" => self.sqlstate()?,
                name => {
                    code_named(name)?;
                    name.to_owned()
                }
            });
        }

        if self.take("using") {
            self.raise_options(&mut raise.options)?;
        }

        self.need(";")?;

        // PostgreSQL compares the number of `%` with that of the values before the code runs.
        check_arguments(&raise)?;
        Ok(Action::Raise(raise))
    }

    fn raise_options(&mut self, options: &mut Vec<(RaiseOption, Sql)>) -> SqlResult<()> {
        // `USING ERRCODE = 'unique_violation', HINT = 'text'`
        loop {
            let Some(option) = self.take_one(OPTIONS) else {
                return Err(self.near("unrecognized RAISE statement option"));
            };
            if !self.take_assignment() {
                return Err(self.near("syntax error, expected \"=\""));
            }
            options.push((option, self.expression(&[",", ";"], ", or ;")?));
            if !self.take(",") {
                break;
            }
        }
        Ok(())
    }
}

/// The format has a place for each argument.
fn check_arguments(raise: &Raise) -> SqlResult<()> {
    let Some(format) = &raise.format else { return Ok(()) };
    let places = format.replace("%%", "").matches('%').count();
    let problem = match raise.arguments.len() {
        count if count > places => "too many parameters specified for RAISE",
        count if count < places => "too few parameters specified for RAISE",
        _ => return Ok(()),
    };
    Err(SqlError::new(sqlstate::SYNTAX_ERROR, problem))
}
