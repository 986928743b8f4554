//! Order-preserving encodings, of which keys are built.
//!
//! Comparing the bytes compares the values, NULL sorts after every value, a descending column is the
//! same bytes inverted, and every encoding ends itself, which makes keys prefix-free.

/// Marker of a present value; lower than [`NULL`].
pub const PRESENT: u8 = 0x01;
/// Marker of NULL: sorts after every present value.
pub const NULL: u8 = 0x02;

const ESCAPE: u8 = 0x00;
const ESCAPED_ZERO: u8 = 0xff;
const TERMINATOR: u8 = 0x01;

/// Bytes that do not decode; the text names the expected value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("malformed {0}")]
pub struct CodecError(pub &'static str);

/// Sort direction of a key column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// Small first, NULL last.
    Asc,
    /// Large first, NULL first: all bytes inverted.
    Desc,
}

/// Appends NULL, which sorts after every value.
pub fn put_null(out: &mut Vec<u8>, direction: Direction) {
    out.push(invert(NULL, direction));
}

/// Appends a present value whose order-preserving, self-ending bytes the closure writes.
pub fn put_present(out: &mut Vec<u8>, direction: Direction, write: impl FnOnce(&mut Vec<u8>)) {
    let start = out.len();
    out.push(PRESENT);
    write(out);

    // The marker is inverted too, so NULL comes first, as in `ORDER BY x DESC`.
    if direction == Direction::Desc {
        out[start..].iter_mut().for_each(|b| *b = !*b);
    }
}

/// Appends an integer so that bytes sort like numbers.
pub fn put_i64(out: &mut Vec<u8>, value: i64) {
    // With the sign bit flipped, negative numbers sort before positive ones.
    out.extend_from_slice(&((value as u64) ^ (1 << 63)).to_be_bytes());
}

/// Appends an integer so that bytes sort like numbers.
pub fn put_i32(out: &mut Vec<u8>, value: i32) {
    out.extend_from_slice(&((value as u32) ^ (1 << 31)).to_be_bytes());
}

/// Appends an integer so that bytes sort like numbers.
pub fn put_i16(out: &mut Vec<u8>, value: i16) {
    out.extend_from_slice(&((value as u16) ^ (1 << 15)).to_be_bytes());
}

/// Appends a float so that bytes sort as PostgreSQL sorts: -0 equals 0, NaN is above infinity.
pub fn put_f64(out: &mut Vec<u8>, value: f64) {
    // A unique index must find 0 and -0 under one key.
    let value = if value == 0.0 { 0.0 } else { value };

    // Every NaN becomes the same positive one, which sorts above infinity.
    let bits = if value.is_nan() { f64::NAN.to_bits() & !(1 << 63) } else { value.to_bits() };

    // Negative numbers sort in reverse order of their bits, so all bits flip; positive ones only
    // need to sort above them, so the sign flips.
    let mask = if bits >> 63 == 1 { u64::MAX } else { 1 << 63 };
    out.extend_from_slice(&(bits ^ mask).to_be_bytes());
}

/// Appends bytes, escaped and terminated.
pub fn put_bytes(out: &mut Vec<u8>, value: &[u8]) {
    // A zero byte becomes 00 ff, so the end mark 00 01 cannot occur inside a value.
    // The mark is lower than any other continuation, so 'a' sorts before 'ab'.
    let mut rest = value;
    while let Some(at) = rest.iter().position(|byte| *byte == ESCAPE) {
        out.extend_from_slice(&rest[..=at]);
        out.push(ESCAPED_ZERO);
        rest = &rest[at + 1..];
    }
    out.extend_from_slice(rest);
    out.extend_from_slice(&[ESCAPE, TERMINATOR]);
}

/// Reads key columns back, in the order in which they were written.
pub struct KeyReader<'a> {
    rest: &'a [u8],
    mask: u8,
}

impl<'a> KeyReader<'a> {
    /// A reader that starts at the first column.
    pub fn new(bytes: &'a [u8]) -> Self {
        Self { rest: bytes, mask: 0 }
    }

    /// Returns the bytes that were not decoded yet.
    pub fn rest(&self) -> &'a [u8] {
        self.rest
    }

    /// Reads a column's marker: true when a value follows, which the caller then reads.
    pub fn present(&mut self, direction: Direction) -> Result<bool, CodecError> {
        self.mask = if direction == Direction::Desc { 0xff } else { 0 };
        match self.take(1)?[0] ^ self.mask {
            PRESENT => Ok(true),
            NULL => Ok(false),
            _ => Err(CodecError("key column marker")),
        }
    }

    /// Reads what [`put_i64`] wrote.
    pub fn i64(&mut self) -> Result<i64, CodecError> {
        Ok((u64::from_be_bytes(self.array()?) ^ (1 << 63)) as i64)
    }

    /// Reads what [`put_i32`] wrote.
    pub fn i32(&mut self) -> Result<i32, CodecError> {
        Ok((u32::from_be_bytes(self.array()?) ^ (1 << 31)) as i32)
    }

    /// Reads what [`put_i16`] wrote.
    pub fn i16(&mut self) -> Result<i16, CodecError> {
        Ok((u16::from_be_bytes(self.array()?) ^ (1 << 15)) as i16)
    }

    /// Reads what [`put_f64`] wrote.
    pub fn f64(&mut self) -> Result<f64, CodecError> {
        let bits = u64::from_be_bytes(self.array()?);

        // `put_f64` has set the top bit of positive numbers and cleared that of negative ones.
        let mask = if bits >> 63 == 1 { 1 << 63 } else { u64::MAX };
        Ok(f64::from_bits(bits ^ mask))
    }

    /// Reads one byte as it is (bool, type tags).
    pub fn byte(&mut self) -> Result<u8, CodecError> {
        Ok(self.array::<1>()?[0])
    }

    /// Reads this many bytes as they are.
    pub fn array<const N: usize>(&mut self) -> Result<[u8; N], CodecError> {
        let mask = self.mask;
        let mut out: [u8; N] =
            self.take(N)?.try_into().map_err(|_| CodecError("key column length"))?;
        out.iter_mut().for_each(|b| *b ^= mask);
        Ok(out)
    }

    /// Reads what [`put_bytes`] wrote.
    pub fn bytes(&mut self) -> Result<Vec<u8>, CodecError> {
        let mut out = Vec::new();
        loop {
            match self.byte()? {
                ESCAPE => match self.byte()? {
                    ESCAPED_ZERO => out.push(0),
                    TERMINATOR => return Ok(out),
                    _ => return Err(CodecError("escape in key column")),
                },
                byte => out.push(byte),
            }
        }
    }

    /// Takes this many bytes as they are stored, still inverted if the column is descending.
    fn take(&mut self, len: usize) -> Result<&'a [u8], CodecError> {
        let (head, tail) =
            self.rest.split_at_checked(len).ok_or(CodecError("key: it ends early"))?;
        self.rest = tail;
        Ok(head)
    }
}

fn invert(byte: u8, direction: Direction) -> u8 {
    if direction == Direction::Desc { !byte } else { byte }
}
