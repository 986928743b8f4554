//! When a constraint is checked: DEFERRABLE and INITIALLY DEFERRED with their opposites, in any order.

use crate::words::{Parsed, Words};
use sqlparser::parser::Parser;

/// What was said of it so far.
#[derive(Default)]
pub(crate) struct Checked {
    deferrable: Option<bool>,
    deferred: Option<bool>,
}

impl Checked {
    /// Takes one of the four if it is next.
    pub(crate) fn take(&mut self, parser: &mut Parser<'_>) -> Parsed<bool> {
        let at = parser.index();
        let (said, now) = if parser.is_ahead(0, "initially") {
            let choices = [("initially deferred", true), ("initially immediate", false)];
            (&mut self.deferred, parser.take_one(&choices))
        } else {
            let choices = [("deferrable", true), ("not deferrable", false)];
            (&mut self.deferrable, parser.take_one(&choices))
        };
        let Some(now) = now else { return Ok(false) };
        let is_denied = said.is_some_and(|before| before != now);
        *said = Some(now);

        // PostgreSQL has a message of its own for this pair.
        if (self.deferrable, self.deferred) == (Some(false), Some(true)) {
            let message = "constraint declared INITIALLY DEFERRED must be DEFERRABLE";
            return parser.refuse(at, message);
        }
        match is_denied {
            true => parser.refuse(at, "conflicting constraint properties"),
            false => Ok(true),
        }
    }

    /// DEFERRABLE and INITIALLY DEFERRED. The second alone means both.
    pub(crate) fn settled(&self) -> (bool, bool) {
        let deferred = self.deferred.unwrap_or(false);
        (self.deferrable.unwrap_or(deferred), deferred)
    }
}
