//! What a connection does for its session: takes rows, tags and notices, gives COPY data.

use ::functions::Charset;
use base::BoxFuture;
use bytes::Bytes;
use futures::future::Either;
use plan::Batch;
use std::future::{Ready, ready};
use std::sync::Arc;
use types::{Datum, Oid, Settings, SqlError, SqlResult, SqlType};

/// A column of a result.
#[derive(Clone, Debug, PartialEq)]
pub struct Field {
    /// Its name.
    pub name: String,
    /// The table it comes from, 0 for an expression.
    pub table_oid: Oid,
    /// Its number in that table, 0 for an expression.
    pub attnum: i16,
    /// Its type.
    pub ty: SqlType,
    /// Its collation; 0 where the statement has had no need to find it.
    pub collation: Oid,
    /// For a record: the same for each of its fields. Mostly empty.
    pub field_collations: Vec<Oid>,
}

impl Field {
    /// A column that comes from no table.
    pub(crate) fn computed(name: &str, ty: SqlType) -> Field {
        Field {
            name: name.to_owned(),
            table_oid: 0,
            attnum: 0,
            ty,
            collation: 0,
            field_collations: Vec::new(),
        }
    }
}

/// How a value is written on the wire.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, bincode::Encode, bincode::Decode)]
pub enum Format {
    #[default]
    Text,
    Binary,
}

/// How COPY data is announced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CopyFormat {
    /// Binary COPY; else text or csv.
    pub is_binary: bool,
    /// Number of columns; all have the same format.
    pub columns: usize,
}

/// What the client sends during COPY FROM STDIN.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CopyInput {
    /// CopyData.
    Data(Bytes),
    /// CopyDone.
    Done,
    /// CopyFail, with the client's words.
    Fail(String),
}

/// A wait for the client. It is asked for after every row, so only a real one is boxed.
pub type Backpressure<'a> = Either<Ready<SqlResult<()>>, BoxFuture<'a, SqlResult<()>>>;

/// The session's way to its client. Messages are buffered in order; `ready` lets them out.
pub trait RowSink: Send {
    /// Rows of this shape follow. `announce`: send a RowDescription first (simple query). `formats`
    /// is empty (all text), of length one (for all columns) or one a column. `settings` hold for
    /// all rows up to the next call.
    fn begin_rows(
        &mut self,
        fields: &Arc<[Field]>,
        formats: &[Format],
        settings: &Settings,
        announce: bool,
    );

    /// One row, a value for each field.
    fn row(&mut self, row: &[Datum]) -> SqlResult<()>;

    /// A row of a batch, a column for each field.
    fn row_of(&mut self, batch: &Batch, row: usize) -> SqlResult<()> {
        self.row(&batch.row(row))
    }

    /// CommandComplete.
    fn complete(&mut self, tag: &str);

    /// EmptyQueryResponse.
    fn empty_query(&mut self);

    /// PortalSuspended.
    fn suspended(&mut self);

    /// NoticeResponse; the severity is in the fields.
    fn notice(&mut self, notice: &SqlError);

    /// Sends notices at once, ahead of what the running statement has produced, which can still be taken back. False if
    /// that cannot be done now.
    fn notices_ahead(&mut self, _notices: &[SqlError]) -> bool {
        false
    }

    /// ParameterStatus.
    fn parameter_status(&mut self, name: &str, value: &str);

    /// Texts are in this character set from now on, or in UTF-8. The client hears of it only before ReadyForQuery.
    fn set_charset(&mut self, _charset: Option<Charset>) {}

    /// Back-pressure: ends once little enough is buffered. May send. An error means that the
    /// client is gone.
    fn ready(&mut self) -> Backpressure<'_> {
        Either::Left(ready(Ok(())))
    }

    /// Where the buffered output ends now, for `rewind`.
    fn mark(&self) -> usize;

    /// Takes back everything after the mark; false (and nothing happens) when some of it has been
    /// sent.
    fn rewind(&mut self, mark: usize) -> bool;

    /// Whether `rewind` would succeed.
    fn can_rewind(&self, _mark: usize) -> bool {
        true
    }

    /// CopyInResponse, flushed.
    fn begin_copy_in<'a>(&'a mut self, format: &'a CopyFormat) -> BoxFuture<'a, SqlResult<()>>;

    /// The next COPY message of the client (Flush and Sync in between are skipped).
    fn copy_data(&mut self) -> BoxFuture<'_, SqlResult<CopyInput>>;

    /// CopyOutResponse.
    fn begin_copy_out(&mut self, format: &CopyFormat);

    /// CopyData.
    fn copy_out(&mut self, data: &[u8]) -> SqlResult<()>;

    /// CopyDone.
    fn end_copy_out(&mut self);
}

/// Sends a row under other settings than those that its result has begun with.
pub(crate) fn send_reformatted(
    sink: &mut dyn RowSink,
    mut row: Vec<Datum>,
    fields: &[Field],
    formats: &[Format],
    settings: &Settings,
) -> SqlResult<()> {
    let _reserved = types::memory::reserve_output(&row)?;
    for (at, (value, field)) in row.iter_mut().zip(fields).enumerate() {
        let is_binary = formats.get(at).or(formats.first()) == Some(&Format::Binary);
        if !is_binary && !matches!(value, Datum::Null | Datum::Text(_)) {
            *value = Datum::Text(types::text::to_string(value, field.ty, settings).into());
        }
    }
    sink.row(&row)
}

/// Implements [`RowSink`] for a type that sends nothing, with some methods written out.
macro_rules! forward_sink {
    ($name:ident { $($methods:tt)* }) => {
        impl $crate::common::sink::RowSink for $name {
            $($methods)*
            fn begin_rows(
                &mut self,
                _: &std::sync::Arc<[$crate::common::sink::Field]>,
                _: &[$crate::common::sink::Format],
                _: &types::Settings,
                _: bool,
            ) {
            }
            fn empty_query(&mut self) {}
            fn suspended(&mut self) {}
            fn notice(&mut self, _: &types::SqlError) {}
            fn parameter_status(&mut self, _: &str, _: &str) {}
            fn begin_copy_in<'a>(
                &'a mut self,
                _: &'a $crate::common::sink::CopyFormat,
            ) -> base::BoxFuture<'a, Result<(), types::SqlError>> {
                Box::pin(async move {
                    Err(types::SqlError::internal("COPY has no client here"))
                })
            }
            fn copy_data(&mut self) -> base::BoxFuture<'_, Result<$crate::common::sink::CopyInput, types::SqlError>> {
                Box::pin(async move {
                    Err(types::SqlError::internal("COPY has no client here"))
                })
            }
            fn begin_copy_out(&mut self, _: &$crate::common::sink::CopyFormat) {}
            fn copy_out(&mut self, _: &[u8]) -> types::SqlResult<()> {
                Ok(())
            }
            fn end_copy_out(&mut self) {}
        }
    };
}

/// Takes everything and keeps nothing: for work whose rows go elsewhere.
pub(crate) struct NoSink;

forward_sink!(NoSink {
    fn row(&mut self, _: &[Datum]) -> SqlResult<()> {
        Ok(())
    }
    fn complete(&mut self, _: &str) {}
    fn mark(&self) -> usize {
        0
    }
    fn rewind(&mut self, _: usize) -> bool {
        true
    }
});

/// Keeps rows instead of sending them.
#[derive(Default)]
pub(crate) struct RowKeeper {
    pub(crate) rows: Vec<Vec<Datum>>,
    pub(crate) tag: String,
}

forward_sink!(RowKeeper {
    fn row(&mut self, row: &[Datum]) -> SqlResult<()> {
        self.rows.push(row.to_vec());
        Ok(())
    }
    fn complete(&mut self, tag: &str) {
        tag.clone_into(&mut self.tag);
    }
    fn mark(&self) -> usize {
        self.rows.len()
    }
    fn rewind(&mut self, mark: usize) -> bool {
        self.rows.truncate(mark);
        true
    }
});

/// Keeps only how the last statement has ended.
#[derive(Default)]
pub(crate) struct RowCounter {
    pending: usize,
    pub(crate) rows: usize,
    pub(crate) tag: String,
}

forward_sink!(RowCounter {
    fn row(&mut self, _: &[Datum]) -> SqlResult<()> {
        self.pending += 1;
        Ok(())
    }
    fn complete(&mut self, tag: &str) {
        (self.rows, self.tag) = (std::mem::take(&mut self.pending), tag.to_owned());
    }
    fn mark(&self) -> usize {
        self.pending
    }
    fn rewind(&mut self, mark: usize) -> bool {
        self.pending = mark;
        true
    }
});
