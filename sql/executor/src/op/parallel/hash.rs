//! Hashes of rows. **They are a sent form**: all nodes must agree on them, whatever their platform and the form of a column.

use super::message::Position;
use functions::vector::Vector;
use plan::Batch;
use plan::eval::values::integer;
use plan::eval::{Env, eval_batch, hash_key};
use plan::expr::Expr;
use types::SqlResult;
use types::tuple::put_value;

/// The numbers of the rows in each partition. Equal keys share one, and so do NULLs.
pub(super) fn partition(
    keys: &[Expr],
    batch: &Batch,
    partitions: usize,
    env: &Env<'_>,
) -> SqlResult<Vec<Vec<u32>>> {
    let mut hashes = vec![0; batch.rows];
    for key in keys {
        let column = eval_batch(key, batch, env)?;
        add_column(&column, &mut hashes, |row, out| hash_key::put_cell(&column, row, key.ty, out))?;
    }

    let mut rows = vec![Vec::new(); partitions];
    for (row, hash) in (0..).zip(hashes) {
        rows[(((hash >> 32) * partitions as u64) >> 32) as usize].push(row);
    }
    Ok(rows)
}

impl Position {
    pub(super) fn advance(&mut self, batch: &Batch) -> SqlResult<()> {
        let mut hashes = vec![0; batch.rows];
        for column in &batch.columns {
            add_column(column, &mut hashes, |row, out| {
                put_value(out, &column.get(row));
                Ok(())
            })?;
        }
        self.rows += batch.rows as u64;
        self.checksum = hashes.into_iter().fold(self.checksum, u64::wrapping_add);
        Ok(())
    }
}

/// `put` gives the bytes of a value that is no integer.
fn add_column(
    column: &Vector,
    hashes: &mut [u64],
    put: impl Fn(usize, &mut Vec<u8>) -> SqlResult<()>,
) -> SqlResult<()> {
    let mut bytes = Vec::new();
    for (row, hash) in hashes.iter_mut().enumerate() {
        let number = match column {
            Vector::Int4(values) => values.get(row).map(i64::from),
            Vector::Int8(values) => values.get(row),
            Vector::Any(values) => integer(&values[row]),
            Vector::Const(value, _) => integer(value),
            _ => None,
        };
        if let Some(number) = number {
            *hash = mix(*hash, number as u64);
            continue;
        }

        bytes.clear();
        put(row, &mut bytes)?;
        *hash = mix(*hash, bytes.len() as u64);
        bytes.resize(bytes.len().next_multiple_of(8), 0);
        *hash = bytes.as_chunks::<8>().0.iter().copied().map(u64::from_le_bytes).fold(*hash, mix);
    }
    Ok(())
}

/// The finalizer of MurmurHash3. Hash tables and spills use others, or a partition would fill only a part of them.
#[inline]
fn mix(hash: u64, word: u64) -> u64 {
    let mut hash = hash.wrapping_add(0x9e37_79b9_7f4a_7c15) ^ word;
    for factor in [0xff51_afd7_ed55_8ccd, 0xc4ce_b9fe_1a85_ec53] {
        hash = (hash ^ (hash >> 33)).wrapping_mul(factor);
    }
    hash ^ (hash >> 33)
}

#[cfg(test)]
mod tests {
    use super::*;
    use functions::vector::Typed;
    use types::{Datum, Settings, SqlType};

    #[test]
    fn integers_of_all_forms_keep_their_partitions() {
        let columns = [
            (Vector::Int4(Typed::dense((0..9).collect())), SqlType::INT4),
            (Vector::Int8(Typed::dense((0..9).collect())), SqlType::INT8),
            (Vector::Any((0..9).map(Datum::Int2).collect()), SqlType::INT2),
        ];
        for (column, ty) in columns {
            let batch = Batch::of_vectors(vec![column], 9);
            let rows = partition(&[Expr::slot(0, ty)], &batch, 3, &Env::bare(&Settings::default()));
            assert_eq!(
                format!("{:?}", rows.expect("partitions")),
                "[[1, 7], [0, 4], [2, 3, 5, 6, 8]]"
            );
        }
    }
}
