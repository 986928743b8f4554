//! The value of an index's first column, without the catalog.
//!
//! A *value* here is the ascending key form of the column, with integers widened to eight bytes. So the values of all members of a
//! group compare as bytes. It may also lie between two real values: [`Key::MIN`] and [`Key::max`] lie beyond all.

use crate::Key;
use crate::codec::{NULL, PRESENT};
use bincode::{Decode, Encode};

/// The first bytes of numerics that have digits.
const NEGATIVE: u8 = 0x02;
const POSITIVE: u8 = 0x04;

/// How a column's key form ends. Integers are in the order of their widths.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub enum KeyForm {
    Int2,
    Int4,
    Int8,
    /// After so many bytes.
    Fixed(u8),
    /// After so many escaped strings: a text may follow its sort key.
    Strings(u8),
    Numeric,
}

/// The first column of an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LeadingColumn {
    pub column: u32,
    /// The same number for columns whose values compare.
    pub family: u32,
    pub form: KeyForm,
    pub is_descending: bool,
}

impl LeadingColumn {
    /// The value with which the columns of a key begin.
    pub fn value(&self, columns: &[u8]) -> Key {
        match self.is_descending {
            true => self.form.read(&inverted(columns)),
            false => self.form.read(columns),
        }
    }

    /// The value at which a bound cuts. One inside a value counts as in front of it.
    pub(super) fn value_at_bound(&self, columns: &[u8]) -> Key {
        match self.is_descending {
            true => self.form.read(&Key::from(inverted(columns)).after()),
            false => self.form.read(columns),
        }
    }

    /// The bound between the keys below a value and the others, in the index with this prefix.
    pub fn bound(&self, mut prefix: Vec<u8>, value: &Key) -> Key {
        let is_max = *value == Key::max();
        if !is_max {
            let own = self.form.narrow(value);
            prefix.extend(if self.is_descending { inverted(&own) } else { own });
        }
        let bound = Key::from(prefix);
        if is_max == self.is_descending { bound } else { bound.after() }
    }

    /// The lowest value above another.
    pub(super) fn next(&self, value: &Key) -> Key {
        self.form.max(KeyForm::Int8).read(&value.after())
    }
}

impl KeyForm {
    /// Bounds may end early, and stand for the lowest value that begins so.
    fn read(self, ascending: &[u8]) -> Key {
        let Some((&PRESENT, rest)) = ascending.split_first() else {
            return Key::copy_from(&ascending[..ascending.len().min(1)]);
        };
        let padded = |len: usize| rest.iter().copied().chain(std::iter::repeat(0)).take(len);

        let mut value = vec![PRESENT];
        match self {
            KeyForm::Int2 | KeyForm::Int4 | KeyForm::Int8 => {
                let number = padded(self.width()).fold(0, |sum, byte| (sum << 8) | u64::from(byte));
                value.extend((number + self.offset()).to_be_bytes());
            }
            KeyForm::Fixed(len) => value.extend(padded(len.into())),
            KeyForm::Strings(count) => {
                let len = (0..count).fold(0, |at, _| at + string_len(&rest[at..]));
                value.extend(&rest[..len]);
            }
            KeyForm::Numeric => value.extend(&rest[..numeric_len(rest)]),
        }
        value.into()
    }

    /// The ascending key form of a value, or of the next one that the column can hold.
    fn narrow(self, value: &[u8]) -> Vec<u8> {
        let wide = value.get(1..).and_then(|rest| <[u8; 8]>::try_from(rest).ok());
        let Some(wide) = wide.filter(|_| self < KeyForm::Int8) else { return value.to_vec() };
        let number = u64::from_be_bytes(wide).saturating_sub(self.offset());
        match number >> (8 * self.width()) {
            0 => [&[PRESENT][..], &number.to_be_bytes()[8 - self.width()..]].concat(),
            _ => vec![NULL],
        }
    }

    fn width(self) -> usize {
        match self {
            KeyForm::Int2 => 2,
            KeyForm::Int4 => 4,
            _ => 8,
        }
    }

    /// The wide form of the lowest integer.
    fn offset(self) -> u64 {
        (1_u64 << 63) - (1_u64 << (8 * self.width() - 1))
    }
}

fn string_len(bytes: &[u8]) -> usize {
    bytes
        .windows(2)
        .position(|pair| pair[0] == 0 && pair[1] != 0xff)
        .map_or(bytes.len(), |at| at + 2)
}

/// A sign, three bytes of exponent, and digits up to an end mark.
fn numeric_len(bytes: &[u8]) -> usize {
    let end = match bytes.first() {
        Some(&POSITIVE) => 0,
        Some(&NEGATIVE) => 0xff,
        _ => return bytes.len().min(1),
    };
    bytes.iter().skip(4).position(|byte| *byte == end).map_or(bytes.len(), |at| at + 5)
}

fn inverted(bytes: &[u8]) -> Vec<u8> {
    bytes.iter().map(|byte| !byte).collect()
}
