//! Keys of large values. Encoding one takes long, and a cancelled statement must not wait for it.

use functions::{NoEnv, is_large, offload_change, waiter_interrupted};
use types::{Datum, SqlResult};

/// A whole batch of shorter keys is encoded within some milliseconds.
const LONG_BYTES: usize = 4 << 10;

/// Appends what `encode` makes of a value. After an error the contents of `out` are lost.
#[inline]
pub fn put(
    value: &Datum,
    out: &mut Vec<u8>,
    encode: impl FnOnce(&Datum, &mut Vec<u8>) + Send + 'static,
) -> SqlResult<()> {
    if is_large(value) {
        let value = value.clone();
        return offload_change(&NoEnv, out, move |out| {
            let _reserved = types::memory::reserve_output([&value])?;
            encode(&value, out);
            Ok(())
        });
    }

    let start = out.len();
    encode(value, out);
    go_on_after(out.len() - start)
}

/// Fails after a long key if the statement should end.
#[inline]
pub fn go_on_after(key_bytes: usize) -> SqlResult<()> {
    if key_bytes < LONG_BYTES {
        return Ok(());
    }
    waiter_interrupted().map_or(Ok(()), Err)
}
