//! Reads templates of numbers: `9,990.99PR`.

use super::{Piece, SignPlace, Template};
use types::{SqlError, SqlResult, sqlstate};

const NAMES: &[(&str, Piece)] = &[
    ("EEEE", Piece::Exponent),
    ("MI", Piece::Minus),
    ("PL", Piece::Plus),
    ("PR", Piece::Brackets),
    ("SG", Piece::PlusMinus),
    ("S", Piece::Sign),
    ("TH", Piece::Ordinal { upper: true }),
    ("th", Piece::Ordinal { upper: false }),
    ("RN", Piece::Roman { upper: true }),
    ("rn", Piece::Roman { upper: false }),
    ("D", Piece::Point),
    (".", Piece::Point),
    ("G", Piece::Group),
    (",", Piece::Comma),
    ("L", Piece::Currency),
    ("V", Piece::Shift),
    ("B", Piece::Nothing),
    ("C", Piece::Nothing),
    ("9", Piece::Digit),
    ("0", Piece::Zero),
];

fn syntax(message: &str) -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, message)
}

impl Template {
    pub(super) fn parse(text: &str) -> SqlResult<Template> {
        let mut template = Template::default();

        let mut rest = text;
        while let Some(c) = rest.chars().next() {
            if rest.get(..2).is_some_and(|head| head.eq_ignore_ascii_case("FM")) {
                // It is valid for the whole template, wherever it stands.
                template.fill = true;
                rest = &rest[2..];
            } else if c == '"' {
                rest = quoted(&rest[1..], &mut template.pieces);
            } else if rest.starts_with("\\\"") {
                // Outside of quotes, a backslash only protects a quote.
                template.pieces.push(Piece::Literal('"'));
                rest = &rest[2..];
            } else if let Some((length, piece)) = named(rest) {
                template.take(piece)?;
                template.has_local_point |= piece == Piece::Point && c != '.';
                rest = &rest[length..];
            } else {
                // Other characters are printed as they are.
                template.pieces.push(Piece::Literal(c));
                rest = &rest[c.len_utf8()..];
            }
        }
        Ok(template)
    }

    fn take(&mut self, piece: Piece) -> SqlResult<()> {
        if self.exponent {
            return Err(syntax(match piece {
                Piece::Exponent => "cannot use \"EEEE\" twice",
                _ => "\"EEEE\" must be the last pattern used",
            }));
        }
        self.check_signs(piece)?;

        let has_shift = self.pieces.contains(&Piece::Shift);
        match piece {
            Piece::Digit => self.take_digit()?,
            Piece::Zero => self.take_zero()?,
            Piece::Point if self.has_point => return Err(syntax("multiple decimal points")),
            Piece::Point if has_shift => {
                return Err(syntax("cannot use \"V\" and decimal point together"));
            }
            Piece::Point => self.has_point = true,
            Piece::Shift if self.has_point => {
                return Err(syntax("cannot use \"V\" and decimal point together"));
            }
            Piece::Sign => self.take_sign()?,
            Piece::Minus => self.minus = true,
            Piece::Plus => self.plus = true,
            Piece::PlusMinus => (self.plus, self.minus) = (true, true),
            Piece::Brackets => self.brackets = true,
            Piece::Roman { .. } => self.roman = true,
            Piece::Exponent => self.take_exponent()?,
            _ => {}
        }
        self.pieces.push(piece);
        Ok(())
    }

    fn take_exponent(&mut self) -> SqlResult<()> {
        let others = self.fill || self.plus || self.minus || self.brackets || self.roman;
        if others || self.sign != SignPlace::None || self.pieces.contains(&Piece::Shift) {
            return Err(syntax("\"EEEE\" is incompatible with other formats").with_detail(
                "\"EEEE\" may only be used together with digit and decimal point patterns.",
            ));
        }
        self.exponent = true;
        Ok(())
    }

    fn take_digit(&mut self) -> SqlResult<()> {
        if self.brackets {
            return Err(syntax("\"9\" must be ahead of \"PR\""));
        }

        if self.pieces.contains(&Piece::Shift) {
            // `V` multiplies the number by 10 for each digit behind it.
            self.shift += 1;
        } else if self.has_point {
            self.after += 1;
        } else {
            self.before += 1;
        }
        Ok(())
    }

    fn take_zero(&mut self) -> SqlResult<()> {
        if self.brackets {
            return Err(syntax("\"0\" must be ahead of \"PR\""));
        }

        if self.has_point {
            self.after += 1;
        } else {
            // From the first `0` on, places without a digit show zeros.
            self.zero_start.get_or_insert(self.before);
            self.before += 1;
        }

        // Behind the last `0`, zeros at the end may be left out.
        self.zero_end = self.before + self.after;
        Ok(())
    }

    fn take_sign(&mut self) -> SqlResult<()> {
        if self.sign != SignPlace::None {
            return Err(syntax("cannot use \"S\" twice"));
        }
        if self.plus || self.minus || self.brackets {
            return Err(syntax("cannot use \"S\" and \"PL\"/\"MI\"/\"SG\"/\"PR\" together"));
        }

        if self.has_point {
            // Behind the point, the sign goes behind the number.
            self.sign = SignPlace::After;
        } else {
            self.sign = SignPlace::Before;

            // If no digit follows, the sign goes behind the number: see `print`.
            self.digits_before_sign = self.before;
        }
        Ok(())
    }

    /// `S` and the other signs exclude each other.
    fn check_signs(&self, piece: Piece) -> SqlResult<()> {
        let has_sign = self.sign != SignPlace::None;
        let other = match piece {
            Piece::Minus => "MI",
            Piece::Plus => "PL",
            Piece::PlusMinus => "SG",
            // `PR` shows a negative number as `<5>`, which is a sign too.
            Piece::Brackets if has_sign || self.plus || self.minus => {
                let signs = "\"S\"/\"PL\"/\"MI\"/\"SG\"";
                return Err(syntax(&format!("cannot use \"PR\" and {signs} together")));
            }
            _ => return Ok(()),
        };
        match has_sign {
            true => Err(syntax(&format!("cannot use \"S\" and \"{other}\" together"))),
            false => Ok(()),
        }
    }
}

/// Reads literal text up to the closing quote, where a backslash stands before any character. Returns
/// the text behind it.
fn quoted<'a>(text: &'a str, pieces: &mut Vec<Piece>) -> &'a str {
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        match c {
            '"' => break,
            // Behind a backslash even a quote is plain.
            '\\' => pieces.extend(chars.next().map(Piece::Literal)),
            c => pieces.push(Piece::Literal(c)),
        }
    }
    chars.as_str()
}

fn named(text: &str) -> Option<(usize, Piece)> {
    NAMES.iter().find_map(|(name, piece)| {
        let head = text.get(..name.len())?;
        // Two pieces say by their case how their letters are printed.
        let exact = matches!(piece, Piece::Ordinal { .. } | Piece::Roman { .. });
        let same = if exact { head == *name } else { head.eq_ignore_ascii_case(name) };
        same.then_some((name.len(), *piece))
    })
}
