//! When a constraint is checked: DEFERRABLE and INITIALLY DEFERRED with their opposites, in any order.

use crate::ast::Deferral;
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::words::{Parsed, Words};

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
    pub(crate) fn settled(&self) -> Deferral {
        let deferred = self.deferred.unwrap_or(false);
        Deferral {
            is_deferrable: self.deferrable.unwrap_or(deferred),
            initially_deferred: deferred,
        }
    }

    /// The same, if anything was said.
    pub(crate) fn said(&self) -> Option<Deferral> {
        self.deferrable.or(self.deferred).map(|_| self.settled())
    }

    /// The pair of clauses that the next one belongs to, if one of the pair was said before.
    pub(super) fn repeated(&self, parser: &Parser<'_>) -> Option<&'static str> {
        if parser.is_ahead(0, "initially") {
            return self.deferred.map(|_| "INITIALLY IMMEDIATE/DEFERRED");
        }
        let is_next = parser.is_ahead(0, "deferrable") || parser.are_ahead(0, "not deferrable");
        self.deferrable.filter(|_| is_next).map(|_| "DEFERRABLE/NOT DEFERRABLE")
    }
}
