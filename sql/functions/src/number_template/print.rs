//! Fills a template with the digits of a number.

use super::{Piece, SignPlace, Symbols, Template};

/// Walks the template with the digits of a number.
struct Printer<'a> {
    template: &'a Template,
    symbols: Symbols,
    /// Digits with a point; shorter than the template by `missing`.
    number: &'a [u8],
    negative: bool,
    missing: usize,
    /// Next digit of `number`.
    at: usize,
    /// Digit places of the template that are done.
    done: usize,
    /// Last digit that is shown under `FM`.
    last_relevant: Option<usize>,
    sign_written: bool,
    in_number: bool,
    sign: SignPlace,
    brackets: bool,
    out: String,
}

impl Printer<'_> {
    fn run(mut self) -> String {
        for piece in &self.template.pieces {
            match *piece {
                Piece::Digit | Piece::Zero | Piece::Point => self.digit(*piece),
                Piece::Comma if self.in_number => self.out.push(','),
                Piece::Group if self.in_number => self.out.push(self.symbols.group),
                // In front of the number, a blank takes the place of the comma.
                Piece::Comma | Piece::Group if !self.template.fill => self.out.push(' '),
                Piece::Currency => self.out.push_str(self.symbols.currency),
                Piece::Minus if self.negative => self.out.push('-'),
                Piece::Plus if !self.negative => self.out.push('+'),
                // `MI` and `PL` leave a blank where the number has the other sign.
                Piece::Minus | Piece::Plus if !self.template.fill => self.out.push(' '),
                Piece::PlusMinus => self.out.push(if self.negative { '-' } else { '+' }),
                Piece::Ordinal { upper } => self.ordinal(upper),
                Piece::Literal(c) => self.out.push(c),
                _ => {}
            }
        }
        self.out
    }

    fn is_relevant_point(&self) -> bool {
        self.last_relevant.is_some_and(|last| self.number[last] == b'.')
    }

    /// A zero before the point that the template has no `0` for.
    fn is_blank_zero(&self) -> bool {
        self.template.zero_start.is_none()
            && self.at == 0
            && self.number.first() == Some(&b'0')
            && self.template.after != 0
    }

    fn leading_sign(&mut self) {
        // The sign stands right in front of the first digit, which may be a zero from the template.
        let zero_here = self.template.zero_start == Some(self.done);
        let reached = self.done >= self.missing || zero_here;
        if self.sign_written || !reached || (self.is_blank_zero() && !self.is_relevant_point()) {
            return;
        }

        match (self.sign, self.brackets) {
            (SignPlace::Before, _) => self.out.push(if self.negative { '-' } else { '+' }),
            (SignPlace::After, _) => return,
            // `PR` writes a negative number as `<5>`, and blanks in place of the signs for others.
            (_, true) => self.out.push(if self.negative { '<' } else { ' ' }),
            _ if self.negative => self.out.push('-'),
            _ if !self.template.fill => self.out.push(' '),
            _ => {}
        }
        self.sign_written = true;
    }

    fn digit(&mut self, piece: Piece) {
        self.in_number = false;
        self.leading_sign();
        let zeros = self.template.zero_start.is_some_and(|start| start <= self.done);
        // The template has more places than the number: they are blank, or zeros from its first `0`
        // on.
        if self.done < self.missing && !zeros {
            if !self.template.fill {
                self.out.push(' ');
            }
        } else if self.done < self.missing {
            self.out.push('0');
            self.in_number = true;
        } else {
            self.place(piece);
            if self.at < self.number.len() {
                self.at += 1;
            }
        }

        self.trailing_sign();
        self.done += 1;
    }

    /// The next character of the number.
    fn place(&mut self, piece: Piece) {
        let Some(&next) = self.number.get(self.at) else { return };
        if next == b'.' {
            if !self.is_relevant_point() || self.template.fill {
                self.out.push(self.symbols.point);
            }
        } else if self.last_relevant.is_some_and(|last| self.at > last) && piece != Piece::Zero {
            // Dropped by FM.
        } else if self.is_blank_zero() {
            if !self.template.fill {
                self.out.push(' ');
            } else if self.is_relevant_point() {
                self.out.push('0');
            }
        } else {
            self.out.push(char::from(next));
            self.in_number = true;
        }
    }

    fn trailing_sign(&mut self) {
        let places = self.template.before + self.template.after;
        let mut end = places + usize::from(self.template.has_point);

        // With `FM` the zeros at the end may be missing, and the sign follows the last digit that is shown.
        if self.last_relevant == Some(self.at) {
            end = self.done;
        }
        if self.done + 1 != end {
            return;
        }

        if self.sign_written && self.brackets {
            self.out.push(if self.negative { '>' } else { ' ' });
        } else if self.sign == SignPlace::After {
            self.out.push(if self.negative { '-' } else { '+' });
        }
    }

    fn ordinal(&mut self, upper: bool) {
        if self.negative || self.template.has_point || self.number.first() == Some(&b'#') {
            // PostgreSQL has no ending for these: `-1`, `1.5`, `##`.
            return;
        }
        let number = self.number;
        // 11, 12 and 13 end with `th`.
        let teens = number.len() > 1 && number[number.len() - 2] == b'1';
        let suffix = match number.last() {
            Some(b'1') if !teens => "st",
            Some(b'2') if !teens => "nd",
            Some(b'3') if !teens => "rd",
            _ => "th",
        };
        self.out.push_str(&if upper { suffix.to_uppercase() } else { suffix.to_owned() });
    }
}

/// Fills a template with a rounded number, given as text.
pub(super) fn print(template: &Template, symbols: Symbols, shown: &str) -> String {
    let negative = shown.starts_with('-');
    let digits = shown.trim_start_matches('-');
    let (number, missing) = digits_for(template, digits);

    let own_sign = template.plus || template.minus;

    // With `FM`, a positive number has no blank in place of its sign.
    let quiet = template.fill && !negative;
    let sign_written =
        if own_sign { template.minus } else { quiet && template.sign == SignPlace::None };
    // An `S` behind all digits stands after the number.
    let after_digits =
        template.sign == SignPlace::Before && template.before == template.digits_before_sign;

    let printer = Printer {
        template,
        symbols,
        last_relevant: last_relevant(template, number.as_bytes(), missing),
        number: number.as_bytes(),
        negative,
        missing,
        at: 0,
        done: 0,
        sign_written,
        in_number: false,
        sign: if after_digits { SignPlace::After } else { template.sign },
        brackets: template.brackets && !quiet,
        out: String::new(),
    };
    printer.run()
}

/// The digits that are shown, and how many places in front of them stay empty.
fn digits_for(template: &Template, digits: &str) -> (String, usize) {
    let width = template.before + template.shift;
    let whole = digits.find('.').unwrap_or(digits.len());
    if whole > width {
        // A number that is too long for its template is shown as `#`.
        let mut filled = "#".repeat(width);
        if template.has_point {
            filled.push('.');
            filled.push_str(&"#".repeat(template.after));
        }
        (filled, 0)
    } else {
        (digits.to_owned(), width - whole)
    }
}

/// Under `FM` zeros at the end of the fraction go, unless the template has a `0` there.
fn last_relevant(template: &Template, number: &[u8], missing: usize) -> Option<usize> {
    if !template.fill || !template.has_point {
        return None;
    }
    let point = number.iter().position(|&byte| byte == b'.')?;

    // Without any other digit the point is the end.
    let mut last = point;
    for (at, byte) in number.iter().enumerate().skip(point + 1) {
        if *byte != b'0' {
            last = at;
        }
    }

    // Places of the template count from its start, and the number begins `missing` places later.
    if template.zero_end > missing {
        let kept = (template.zero_end - missing).min(number.len() - 1);
        last = last.max(kept);
    }
    Some(last)
}
