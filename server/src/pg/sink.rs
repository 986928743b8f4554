//! Writes the results of a session into the output buffer of its client.

use super::client::{Client, Shape};
use super::errors;
use super::value::{self, Form};
use base::BoxFuture;
use bytes::Bytes;
use functions::Value;
use functions::vector::Vector;
use futures::FutureExt;
use plan::Batch;
use sql::{Backpressure, Charset, CopyFormat, CopyInput, Field, Format, Returned, RowSink};
use std::borrow::Cow;
use std::sync::Arc;
use types::memory::OutOfMemory;
use types::{Datum, Numeric, Settings, SqlError, SqlResult, sqlstate};
use wire::{Column, FrontendEvent, RowWriter, WireError};

/// The messages of a COPY are joined up to this size, since a piece may cost a round trip for its sequence values.
const COPY_PIECE_BYTES: usize = 1 << 20;

impl Client {
    /// The data of a COPY's message, and that of the further ones which have arrived.
    fn with_arrived(&mut self, first: Bytes) -> SqlResult<Bytes> {
        if first.len() >= COPY_PIECE_BYTES / 2 {
            return Ok(first);
        }
        let mut piece = first.to_vec();
        while piece.len() < COPY_PIECE_BYTES
            && self.input.input_mut().first().is_none_or(|tag| *tag == b'd')
            && self.input.message_bytes().is_none_or(|bytes| bytes < COPY_PIECE_BYTES / 2)
        {
            if let Some(FrontendEvent::CopyData(data)) = self.next_event().map_err(broken_copy)? {
                piece.extend_from_slice(&data);
            } else if self.read().now_or_never().transpose().map_err(failed_read)? != Some(true) {
                break;
            }
        }
        Ok(piece.into())
    }
}

fn broken_copy(error: WireError) -> SqlError {
    SqlError::new(sqlstate::PROTOCOL_VIOLATION, error.fields.message.into_owned())
}

fn failed_read(error: std::io::Error) -> SqlError {
    error.downcast::<OutOfMemory>().map_or_else(|_| gone(), SqlError::from)
}

impl RowSink for Client {
    fn begin_rows(
        &mut self,
        fields: &Arc<[Field]>,
        formats: &[Format],
        settings: &Settings,
        announce: bool,
    ) {
        // In the extended protocol the client gets the columns by Describe instead.
        if announce {
            self.row_description(fields, formats);
        }

        let mut own = self.shape.take().map(|shape| shape.formats).unwrap_or_default();
        formats.clone_into(&mut own);
        self.shape =
            Some(Shape { fields: fields.clone(), formats: own, settings: settings.clone() });
    }

    fn row(&mut self, row: &[Datum]) -> SqlResult<()> {
        self.data_row(row.len(), |at| Cell::Value(Cow::Borrowed(&row[at])))
    }

    fn row_of(&mut self, batch: &Batch, row: usize) -> SqlResult<()> {
        self.data_row(batch.columns.len(), |at| match &*batch.columns[at] {
            Vector::Text(texts) if let Some(text) = texts.get(row) => Cell::Text(text),
            column @ Vector::Decimal(_) if let Value::Numeric(number) = column.value(row) => {
                Cell::Number(number.into_owned())
            }
            Vector::Any(values) => Cell::Value(Cow::Borrowed(&values[row])),
            column => Cell::Value(Cow::Owned(column.get(row))),
        })
    }

    fn complete(&mut self, tag: &str) {
        // A tag is short and always fits into a message.
        let _ = self.out.command_complete(tag);
        self.completed = self.mark();
    }

    fn empty_query(&mut self) {
        self.out.empty_query_response();
    }

    fn suspended(&mut self) {
        self.out.portal_suspended();
    }

    fn notice(&mut self, notice: &SqlError) {
        self.out.notice(&errors::fields(notice));
    }

    fn notices_ahead(&mut self, notices: &[SqlError]) -> bool {
        self.send_ahead(|out| notices.iter().for_each(|notice| out.notice(&errors::fields(notice))))
    }

    fn parameter_status(&mut self, name: &str, value: &str) {
        // The values of settings are far shorter than the longest message.
        let _ = self.out.parameter_status(name, value);
    }

    fn set_charset(&mut self, charset: Option<Charset>) {
        if charset != self.charset {
            self.speak(charset);
        }
    }

    fn ready(&mut self) -> Backpressure<'_> {
        match self.is_output_large() {
            true => Backpressure::Right(Box::pin(async { self.flush().await.map_err(|_| gone()) })),
            false => Backpressure::Left(std::future::ready(Ok(()))),
        }
    }

    fn mark(&self) -> usize {
        self.sent + self.out.len()
    }

    fn rewind(&mut self, mark: usize) -> bool {
        self.take_back(mark)
    }

    fn can_rewind(&self, mark: usize) -> bool {
        self.can_take_back(mark)
    }

    fn begin_copy_in<'a>(&'a mut self, format: &'a CopyFormat) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            self.out.copy_in_response(copy_format(format)?);
            self.input.enter_copy_in();
            self.flush().await.map_err(|_| gone())
        })
    }

    fn copy_data(&mut self) -> BoxFuture<'_, SqlResult<CopyInput>> {
        Box::pin(async move {
            loop {
                match self.next_event().map_err(broken_copy)? {
                    Some(FrontendEvent::CopyData(data)) => {
                        return self.with_arrived(data).map(CopyInput::Data);
                    }
                    Some(FrontendEvent::CopyDone) => return Ok(CopyInput::Done),
                    Some(FrontendEvent::CopyFail(reason)) => return Ok(CopyInput::Fail(reason)),
                    // The input gives no other events during COPY.
                    Some(_) => return Err(gone()),
                    None if self.read().await.map_err(failed_read)? => {}
                    None => return Err(gone()),
                }
            }
        })
    }

    fn begin_copy_out(&mut self, format: &CopyFormat) {
        if let Ok(format) = copy_format(format) {
            self.out.copy_out_response(format);
        }
    }

    fn copy_out(&mut self, data: &[u8]) -> SqlResult<()> {
        let (start, mut copied) = (self.out.len(), Ok(()));
        let sent = self.out.copy_data_with(|out| copied = value::append(data, out));

        // A statement that ends in the middle of a line must not leave half a message.
        copied.inspect_err(|_| self.out.buffer_mut().truncate(start))?;
        sent.map_err(|_| too_long())
    }

    fn end_copy_out(&mut self) {
        self.out.copy_done();
    }
}

/// A value to be sent.
enum Cell<'a> {
    /// A text, which looks the same in both formats.
    Text(&'a str),
    /// One of at most 19 digits.
    Number(Numeric),
    Value(Cow<'a, Datum>),
}

impl Client {
    /// Sends a row, a cell for each field.
    fn data_row<'a>(&mut self, width: usize, cell: impl Fn(usize) -> Cell<'a>) -> SqlResult<()> {
        let Some(shape) = &self.shape else {
            return Err(SqlError::internal("a row without a description"));
        };
        let charset = self.charset;

        // Many columns may show the same value, and the output is copied as it grows.
        let mut row_bytes = 0;
        let mut put = |bytes: &[u8], writer: &mut RowWriter<'_>| {
            row_bytes += bytes.len();
            types::memory::need(row_bytes).map(|()| writer.value(bytes))
        };
        let mut writer = self.out.data_row(u16::try_from(width).map_err(|_| too_long())?);

        // Each value is formatted in a buffer that is reused for all values.
        for (at, field) in shape.fields.iter().enumerate().take(width) {
            let format = format_of(&shape.formats, at);
            let form = Form { ty: field.ty, format, charset };
            match cell(at) {
                Cell::Text(text) => put(&value::converted(text, charset)?, &mut writer)?,
                Cell::Number(number) if format == Format::Text => {
                    self.text.clear();
                    types::numeric::format(&number, &mut self.text);
                    put(self.text.as_bytes(), &mut writer)?;
                }
                Cell::Number(number) => {
                    let (value, buffers) =
                        (Datum::Numeric(number.into()), (&mut self.text, &mut self.binary));
                    put(&value::encode(&value, form, &shape.settings, buffers)?, &mut writer)?;
                }
                Cell::Value(value) if matches!(*value, Datum::Null) => writer.null(),
                Cell::Value(value) if functions::is_large(&value) => {
                    value::put_large(value.into_owned(), form, &shape.settings, &mut writer)?;
                }
                Cell::Value(value) => {
                    let buffers = (&mut self.text, &mut self.binary);
                    put(&value::encode(&value, form, &shape.settings, buffers)?, &mut writer)?;
                }
            }
        }

        // If the row is too long, nothing of it stays in the output.
        writer.finish().map_err(|_| too_long())
    }

    /// Sends the result of a function.
    pub(super) fn function_result(&mut self, returned: &Returned, format: Format) -> SqlResult<()> {
        let Returned { value, ty, settings } = returned;

        // The buffers may still hold the last value of a row.
        self.text.clear();
        self.binary.clear();

        let bytes = match (value, format) {
            (Datum::Null, _) => None,
            (value, Format::Text) => {
                types::text::format(value, *ty, settings, &mut self.text);
                Some(self.text.as_bytes())
            }
            (value, Format::Binary) => {
                types::binary::encode(value, *ty, &mut self.binary);
                Some(self.binary.as_slice())
            }
        };

        self.out.function_result(bytes).map_err(|_| too_long())
    }

    /// Sends the columns of a result.
    pub(super) fn row_description(&mut self, fields: &[Field], formats: &[Format]) {
        let columns = fields.iter().enumerate().map(|(i, field)| {
            // Clients see a domain as what it is declared over.
            let ty = types::plain_type(field.ty);
            Column {
                name: &field.name,
                table_oid: field.table_oid,
                attribute: field.attnum,
                type_oid: ty.oid,
                type_size: types::type_by_oid(ty.oid).map_or(-1, |info| info.len),
                type_modifier: ty.typmod,
                format: wire_format(format_of(formats, i)),
            }
        });
        // A result has at most 1664 columns with names of at most 63 bytes.
        let _ = self.out.row_description(columns);
    }
}

fn format_of(formats: &[Format], column: usize) -> Format {
    match formats {
        [one] => *one,
        each => each.get(column).copied().unwrap_or_default(),
    }
}

fn wire_format(format: Format) -> wire::Format {
    match format {
        Format::Text => wire::Format::Text,
        Format::Binary => wire::Format::Binary,
    }
}

fn copy_format(format: &CopyFormat) -> SqlResult<wire::CopyFormat> {
    Ok(wire::CopyFormat {
        format: if format.is_binary { wire::Format::Binary } else { wire::Format::Text },
        columns: u16::try_from(format.columns).map_err(|_| too_long())?,
    })
}

fn too_long() -> SqlError {
    SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, "message is too long")
}

fn gone() -> SqlError {
    SqlError::new(sqlstate::CONNECTION_FAILURE, "connection to client lost")
}
