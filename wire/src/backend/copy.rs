//! The server's messages of COPY, in both directions.

use super::{MessageTooLong, Writer};
use crate::frontend::Format;
use bytes::{BufMut, BytesMut};

/// The overall format of a COPY and the number of its columns, all of which have that format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CopyFormat {
    pub format: Format,
    pub columns: u16,
}

impl Writer {
    /// Asks the client to send data. The caller also calls [`crate::Connection::enter_copy_in`], so
    /// that CopyData is accepted.
    pub fn copy_in_response(&mut self, copy: CopyFormat) {
        self.copy_response(b'G', copy);
    }

    /// Announces COPY output: CopyData messages follow.
    pub fn copy_out_response(&mut self, copy: CopyFormat) {
        self.copy_response(b'H', copy);
    }

    /// Begins a replication stream: CopyData goes in both directions. The caller also calls
    /// [`crate::Connection::enter_copy_in`].
    pub fn copy_both_response(&mut self) {
        self.copy_response(b'W', CopyFormat { format: Format::Text, columns: 0 });
    }

    /// A piece of COPY output, usually a row, written in place.
    pub fn copy_data_with(
        &mut self,
        write: impl FnOnce(&mut BytesMut),
    ) -> Result<(), MessageTooLong> {
        self.framed(b'd', write)
    }

    /// Ends the COPY output.
    pub fn copy_done(&mut self) {
        self.bare(b'c');
    }

    fn copy_response(&mut self, tag: u8, copy: CopyFormat) {
        // The length word itself, the overall format, the number of columns, two bytes a column.
        let length = 4 + 1 + 2 + 2 * u32::from(copy.columns);
        self.out.put_u8(tag);
        self.out.put_u32(length);

        // The overall format comes first, then the format of each column: all columns have the
        // same.
        self.out.put_u8(copy.format.code() as u8);
        self.out.put_u16(copy.columns);
        (0..copy.columns).for_each(|_| self.out.put_u16(copy.format.code()));
    }
}
