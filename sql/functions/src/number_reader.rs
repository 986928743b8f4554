//! `to_number`: reads a text along a template. It takes the places of digits, and skips a character
//! for each other thing in the template, as PostgreSQL does.

use super::native::{numeric as numeric_result, text_of};
use super::number_template::{Piece, SignPlace, Symbols, Template, roman_value};
use super::{EvalContext, Function};
use types::oid::{NUMERIC, TEXT};
use types::{Datum, Numeric, SqlError, SqlResult, numeric, sqlstate};

/// A text between two pieces of its template.
struct Reader<'a> {
    template: &'a Template,
    symbols: Symbols,
    input: Vec<char>,
    at: usize,
    /// `-`, `+`, or a space as long as there is none.
    sign: char,
    number: String,
    /// Digits before and behind the point.
    before: usize,
    after: usize,
    has_point: bool,
}

impl Reader<'_> {
    fn next(&self) -> Option<char> {
        self.input.get(self.at).copied()
    }

    fn take_sign(&mut self) {
        match self.next() {
            Some(sign @ ('-' | '+')) => self.sign = sign,
            Some('<') if self.template.brackets => self.sign = '-',
            _ => return,
        }
        self.at += 1;
    }

    /// Characters that cannot belong to the number make place for a piece that is not a digit.
    fn skip_others(&mut self, most: usize) {
        for _ in 0..most {
            match self.next() {
                Some(c) if !"0123456789.,+-".contains(c) => self.at += 1,
                _ => return,
            }
        }
    }

    /// A sign at its own place.
    fn own_sign(&mut self, allowed: &str) {
        // The sign may be missing, but its place is taken all the same.
        match self.next() {
            Some(sign) if allowed.contains(sign) => {
                self.sign = sign;
                self.at += 1;
            }
            _ => self.skip_others(1),
        }
    }

    /// A digit, a point, or a sign beside them. Stays on the character that it has read.
    fn place(&mut self, is_digit: bool) {
        // `to_char` leaves a blank where a sign or a digit is missing.
        if self.next() == Some(' ') {
            self.at += 1;
        }
        if is_digit && self.sign == ' ' && self.before + self.after == 0 {
            self.take_sign();
        }

        let Some(next) = self.next() else { return };
        let mut has_read = true;
        if next.is_ascii_digit() {
            // Decimals beyond the template are ignored.
            if self.has_point && self.after == self.template.after {
                return;
            }
            self.number.push(next);
            *(if self.has_point { &mut self.after } else { &mut self.before }) += 1;
        } else if next == self.symbols.point && self.template.has_point && !self.has_point {
            self.number.push('.');
            self.has_point = true;
        } else {
            has_read = false;
        }

        self.take_sign_beside(next, has_read);
    }

    /// Takes a sign that stands behind the character or in its place.
    fn take_sign_beside(&mut self, next: char, has_read: bool) {
        if self.sign != ' ' || self.before + self.after == 0 {
            return;
        }
        let following = self.input.get(self.at + 1).copied();
        if self.template.sign != SignPlace::None {
            // `S` takes the sign that stands right behind the number.
            if let Some(sign @ ('-' | '+')) = following.filter(|_| has_read) {
                self.sign = sign;
                self.at += 1;
            }
        } else if !has_read
            && (self.template.plus || self.template.minus)
            && matches!(next, '-' | '+')
        {
            // Without an `S` a sign in place of a digit counts for `MI`, `PL` or `SG`.
            self.sign = next;
        }
    }

    /// `RN`: up to 15 letters, behind any blanks.
    fn roman(&mut self) -> SqlResult<()> {
        self.at += self.input[self.at..].iter().take_while(|c| c.is_ascii_whitespace()).count();
        let rest = self.input[self.at..].iter().take(15).map(char::to_ascii_uppercase);
        let letters: String = rest.take_while(|c| "IVXLCDM".contains(*c)).collect();
        let invalid =
            || SqlError::new(sqlstate::INVALID_TEXT_REPRESENTATION, "invalid Roman numeral");
        self.number = roman_value(&letters).ok_or_else(invalid)?.to_string();
        Ok(())
    }

    fn read(&mut self) -> SqlResult<()> {
        let template = self.template;
        for piece in &template.pieces {
            // The text may end before the template does.
            let Some(next) = self.next() else { break };
            // With `FM`, a separator in front of the first digit takes no character.
            let is_quiet = self.number.is_empty() && template.fill;
            match piece {
                Piece::Digit | Piece::Zero => self.place(true),
                Piece::Roman { .. } => return self.roman(),
                Piece::Point => self.place(false),
                Piece::Comma if is_quiet || next != ',' => continue,
                Piece::Group if is_quiet || next != self.symbols.group => continue,
                Piece::Comma | Piece::Group | Piece::Literal(_) => {}
                // A currency symbol may be there or not.
                Piece::Currency => {
                    self.skip_others(self.symbols.currency.chars().count());
                    continue;
                }
                // `to_char` writes no `th` behind such a number, so there is none to step over.
                Piece::Ordinal { .. } if self.sign == '-' || template.has_point => continue,
                Piece::Ordinal { .. } => {
                    self.skip_others(2);
                    continue;
                }
                Piece::Minus => {
                    self.own_sign("-");
                    continue;
                }
                Piece::Plus => {
                    self.own_sign("+");
                    continue;
                }
                Piece::PlusMinus => {
                    self.own_sign("-+");
                    continue;
                }
                _ => continue,
            }

            // `place` stays on the character that it has read, so the step over it is here.
            self.at += 1;
        }
        Ok(())
    }
}

fn to_number(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    let pattern = text_of(&args[1])?;

    // PostgreSQL returns NULL then.
    if pattern.is_empty() {
        return Ok(Datum::Null);
    }
    let template = Template::of(pattern)?;
    if template.exponent {
        return Err(SqlError::not_supported("\"EEEE\" not supported for input"));
    }

    let mut reader = Reader {
        template: &template,
        symbols: template.symbols(context.settings),
        input: text_of(&args[0])?.chars().collect(),
        at: 0,
        sign: ' ',
        number: String::new(),
        before: 0,
        after: 0,
        has_point: false,
    };
    reader.read()?;

    // No more digits than the template has places.
    let text = format!("{}{}", reader.sign, reader.number.trim_end_matches('.'));
    let value = numeric::parse(&text)?;
    if template.roman {
        return numeric_result(value);
    }
    let (precision, scale) = (template.before + template.shift + reader.after, reader.after);
    let modifier = ((precision as i32) << 16 | scale as i32) + 4;
    let value = numeric::apply_typmod(&value, modifier)?;

    // `to_char` multiplies for a `V`, so here it divides.
    if template.shift > 0 {
        let factor = numeric::power(
            &Numeric::from(10),
            &Numeric::from(-(template.shift as i64)),
            context.settings.version,
        )?;
        return numeric_result(numeric::mul(&value, &factor)?);
    }
    numeric_result(value)
}

pub(super) const FUNCTIONS: &[Function] =
    &[Function::new("to_number", &[TEXT, TEXT], NUMERIC, to_number).stable()];
