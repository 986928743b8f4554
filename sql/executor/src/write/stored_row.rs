//! Encodes a row that has large values, or replaces one that has.

use super::row::shortened;
use crate::errors::{ExecError, ExecResult, shown};
use crate::large_values::resolve;
use crate::state::Cx;
use base::Key;
use bytes::Bytes;
use functions::{is_large, offload};
use plan::eval::Env;
use plan::physical::WriteTarget;
use schema::large_values::{DeferredValue, Externalized, externalize, references};
use schema::layout::RowReader;
use schema::{RowEncoder, Table};
use txn::PreviousRow;
use types::{Datum, Settings, SqlResult};

/// The key of a locked row, and its stored version unless that is known to have no references.
pub(super) type FoundRow<'a> = (Key, Option<&'a PreviousRow>);

/// A row with all its values inline, and as it is stored if that may differ.
pub(super) fn encode(
    encoder: &mut RowEncoder,
    (target, key): (&WriteTarget, &Key),
    (row, stamp): (&[Datum], Option<Datum>),
    previous: Option<&PreviousRow>,
    env: &Env<'_>,
) -> SqlResult<(Bytes, Option<Externalized>)> {
    let (table, most) = (&target.table, env.settings.inline_bytes_max);
    let before = previous.map_or(&[][..], |own| &own.value[..]);

    // Copying a large value takes long, so another thread does it.
    if row.iter().any(is_large) {
        let (table, key, row, before) = (table.clone(), key.clone(), row.to_vec(), before.to_vec());
        return offload(env.functions, move || {
            let _reserved = types::memory::reserve_output(&row)?;
            let inline = RowEncoder::default().row_value(&table, &row, stamp.as_ref())?;
            let stored = externalize(&table, &key, (&row, &inline), &before, most)?;
            Ok((inline, Some(stored)))
        });
    }

    let inline = encoder.row_value(table, row, stamp.as_ref())?;
    if before.is_empty()
        && fits_inline(&inline, env.settings)
        && row.iter().all(|value| DeferredValue::of(value).is_none())
    {
        return Ok((inline, None));
    }
    let stored = externalize(table, key, (row, &inline), before, most)?;
    Ok((inline, Some(stored)))
}

/// True if no value of an encoded row has to lie apart.
pub(super) fn fits_inline(row: &[u8], settings: &Settings) -> bool {
    row.len()
        <= settings.inline_bytes_max.map_or(base::layout::VALUE_BYTES_MAX, |most| most as usize)
}

/// Shows values instead of the digests of deferred ones where an error quotes a row.
pub(super) async fn with_values(
    error: ExecError,
    table: &Table,
    previous: Option<&PreviousRow>,
    cx: &mut Cx<'_>,
) -> ExecResult<ExecError> {
    let (ExecError::Sql(own), Some(previous)) = (&error, previous) else { return Ok(error) };
    let quoted = own.detail.clone().filter(|detail| detail.starts_with("Failing row"));
    let Some(mut detail) = quoted.filter(|_| !previous.value.is_empty()) else { return Ok(error) };

    let (reader, mut row) = (RowReader::new(table)?, previous.value.clone());
    resolve(table.storage_id, [&mut row], || reader.columns(), cx.txn).await?;
    let (values, env) = (reader.read(&row)?, cx.state.env());
    for reference in references(&previous.value)? {
        let Some(at) =
            table.position(reference.column).filter(|at| table.columns[*at].is_visible())
        else {
            continue;
        };
        let text = |value: &Datum| shortened(shown(value, table.columns[at].ty, env.settings));
        detail = detail.replace(&text(&Datum::Uuid(*reference.digest)), &text(&values[at]));
    }
    Ok(own.clone().with_detail(detail).into())
}
