//! The bytes of a value as a client reads them.

use bytes::BytesMut;
use functions::{NoEnv, copy_in_parts, offload};
use sql::{Charset, Format};
use std::borrow::Cow;
use types::{Datum, Settings, SqlResult, SqlType};
use wire::RowWriter;

/// How a client wants the values of a column.
#[derive(Clone, Copy)]
pub(super) struct Form {
    pub(super) ty: SqlType,
    pub(super) format: Format,
    /// `None` is UTF-8.
    pub(super) charset: Option<Charset>,
}

/// Encodes a value that is not NULL into one of two buffers, which the caller reuses.
#[inline]
pub(super) fn encode<'b>(
    value: &Datum,
    form: Form,
    settings: &Settings,
    (text, binary): (&'b mut String, &'b mut Vec<u8>),
) -> SqlResult<Cow<'b, [u8]>> {
    if form.format == Format::Text {
        text.clear();
        types::text::format(value, form.ty, settings, text);
        return converted(text, form.charset);
    }

    binary.clear();
    types::binary::encode(value, form.ty, binary);
    match form.charset {
        Some(charset) => charset.encode_binary(form.ty.oid, binary),
        None => Ok(Cow::Borrowed(binary)),
    }
}

/// A text in the character set of the client.
#[inline]
pub(super) fn converted(text: &str, charset: Option<Charset>) -> SqlResult<Cow<'_, [u8]>> {
    // ASCII is the same in all character sets.
    match charset.filter(|_| !text.is_ascii()) {
        None => Ok(Cow::Borrowed(text.as_bytes())),
        Some(charset) => Ok(Cow::Owned(charset.encode(text)?)),
    }
}

/// Writes a large value, so that the session hears a cancel request meanwhile.
pub(super) fn put_large(
    value: Datum,
    form: Form,
    settings: &Settings,
    writer: &mut RowWriter<'_>,
) -> SqlResult<()> {
    let settings = settings.clone();
    let bytes = offload(&NoEnv, move || {
        let _reserved = types::memory::reserve_output([&value])?;
        let (mut text, mut binary) = (String::new(), Vec::new());
        Ok(match encode(&value, form, &settings, (&mut text, &mut binary))? {
            Cow::Owned(bytes) => bytes,
            Cow::Borrowed(_) if form.format == Format::Text => text.into_bytes(),
            Cow::Borrowed(_) => binary,
        })
    })?;

    writer.value_with(|out| append(&bytes, out))
}

/// Appends bytes to the output, unless the statement ends before.
pub(super) fn append(bytes: &[u8], out: &mut BytesMut) -> SqlResult<()> {
    // With room to spare, what comes behind a large value does not move it again.
    types::memory::need(out.len() + bytes.len() + bytes.len() / 8)?;
    out.reserve(bytes.len() + bytes.len() / 8);
    copy_in_parts(bytes, |part| out.extend_from_slice(part))
}
