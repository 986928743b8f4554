//! Operators, parentheses and other symbols.

use super::{Before, Reader, leading};

/// What operators are made of.
const OPERATOR: &[u8] = b"+-*/<>=~!@#%^&|`?";

impl Reader<'_> {
    pub(super) fn symbol(&mut self) -> Option<()> {
        let before = match self.byte(0) {
            b'(' => {
                self.lists.push(self.before == Before::ListWord);
                self.in_list(Before::Other)
            }
            b')' => {
                self.lists.pop()?;
                Before::Operand
            }
            // In `VALUES (1), (2)` another row follows.
            b',' if self.lists.is_empty() && self.has_rows => Before::ListWord,
            b',' => self.in_list(Before::Other),
            b'.' | b':' | b'[' => Before::Other,
            b']' => Before::Operand,
            b if OPERATOR.contains(&b) => return self.operator(),
            // Nothing but blanks may follow.
            b';' => {
                let rest = self.sql.get(self.at + 1..)?;
                return rest.trim().is_empty().then(|| self.at = self.sql.len());
            }
            _ => return None,
        };
        self.before = before;
        self.copy(1)
    }

    fn operator(&mut self) -> Option<()> {
        let rest = &self.sql.as_bytes()[self.at..];
        let end = leading(rest, |b| OPERATOR.contains(b));
        let mut symbol = &rest[..end];
        if symbol.windows(2).any(|pair| pair == b"--" || pair == b"/*") {
            return None;
        }

        while ends_in_operand_sign(symbol) {
            symbol = &symbol[..symbol.len() - 1];
        }
        self.before = match symbol {
            b"=" | b"<" | b">" | b"<=" | b">=" | b"<>" | b"!=" => Before::Comparison,
            b"+" | b"-" if self.before == Before::Operand => Before::Sum,
            _ => Before::Other,
        };
        self.copy(symbol.len())
    }

    fn in_list(&self, otherwise: Before) -> Before {
        if self.lists.last() == Some(&true) { Before::Element } else { otherwise }
    }
}

/// True when the last character is the sign of what follows.
fn ends_in_operand_sign(symbol: &[u8]) -> bool {
    // `a=-1` is `a = -1`: only operators with one of these letters end in a sign.
    symbol.len() > 1
        && matches!(symbol.last(), Some(b'+' | b'-'))
        && !symbol.iter().any(|b| b"~!@#%^&|`?".contains(b))
}
