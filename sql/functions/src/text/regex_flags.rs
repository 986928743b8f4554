//! Flags of regular expressions.

use crate::EvalContext;
use crate::collation::knows_only_ascii;
use crate::errors::invalid_parameter;
use types::SqlResult;

/// Flags of the `regexp_*` functions and of the operators.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Flags {
    pub(super) case_insensitive: bool,
    /// `.` and `[^...]` stop at line ends (`n`, `p`).
    pub(super) newline_stops: bool,
    /// `^` and `$` match at line ends (`n`, `w`).
    pub(super) line_anchors: bool,
    /// White space and comments in the pattern are skipped.
    pub(super) expanded: bool,
    /// The pattern is plain text.
    pub(super) literal: bool,
    /// The pattern is a basic regular expression.
    pub(super) basic: bool,
    /// All matches, not only the first.
    pub(super) global: bool,
    /// Only ASCII texts are searched. Classes without all letters of Unicode compile many times faster.
    pub(super) ascii: bool,
    /// The collation is `C`: only characters of ASCII have a case, or belong to a class.
    pub(super) is_c: bool,
}

impl Flags {
    /// Those that follow from the collation of a call.
    pub(super) fn of_call(context: &EvalContext<'_>) -> Flags {
        Flags { is_c: knows_only_ascii(context), ..Flags::default() }
    }

    /// Reads the flags argument.
    pub(super) fn parse(text: &str, context: &EvalContext<'_>) -> SqlResult<Flags> {
        let mut flags = Flags::of_call(context);
        for c in text.chars() {
            match c {
                // This one is about the call: it asks for all matches, not only for the first one.
                'g' => flags.global = true,
                // PostgreSQL takes `e` for `b` here.
                'e' => flags.set('b'),
                c if is_option(c) => flags.set(c),
                other => {
                    return Err(invalid_parameter(format!(
                        "invalid regular expression option: \"{other}\""
                    )));
                }
            }
        }

        Ok(flags)
    }

    /// Sets an option. If options contradict each other, the last one counts.
    pub(super) fn set(&mut self, option: char) {
        match option {
            'i' => self.case_insensitive = true,
            'c' => self.case_insensitive = false,
            'm' | 'n' => (self.newline_stops, self.line_anchors) = (true, true),
            'p' => (self.newline_stops, self.line_anchors) = (true, false),
            's' => (self.newline_stops, self.line_anchors) = (false, false),
            'w' => (self.newline_stops, self.line_anchors) = (false, true),
            'x' => self.expanded = true,
            't' => self.expanded = false,
            'q' => (self.literal, self.basic) = (true, false),
            'b' => (self.literal, self.basic) = (false, true),
            // Extended expressions are read like the usual kind.
            _ => (self.literal, self.basic) = (false, false),
        }
    }
}

/// Whether a letter is an option of an expression.
pub(super) fn is_option(letter: char) -> bool {
    "bceimnpqstwx".contains(letter)
}
