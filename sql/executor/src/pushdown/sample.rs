//! A sample of the rows of a table, for ANALYZE. Shards count the rows and send some of them, taken by
//! chance.
//!
//! A row is taken if the hash of its key lies below a limit. When more rows are there than wanted, the limit
//! falls. So what shards take of several stretches is together a sample of them all.

use super::expr_codec::take_byte;
use super::run::damaged;
use base::codec::CodecError;
use base::{FragmentRun, KvResult, RowFlow};
use bytes::Bytes;
use types::tuple::{put_sized, put_varint, take_sized, take_varint};

/// First byte of these fragments and their outputs. Those of plans begin with a small number.
const KIND: u8 = 0xff;

/// A sample has at least half as many rows, if there are so many, and no more than these.
const ROWS_MAX: usize = 20_000;

/// Long rows end the sample before: it is kept in memory.
const BYTES_MAX: usize = 32 << 20;

/// Some of the rows that were looked at.
#[derive(Debug)]
pub struct Sample {
    /// How many rows were looked at.
    pub rows: u64,
    /// Hashes from here on are left out.
    limit: u64,
    /// The hash of each row's key, and its value.
    taken: Vec<(u64, Bytes)>,
    bytes: usize,
}

impl Default for Sample {
    fn default() -> Sample {
        Sample { rows: 0, limit: u64::MAX, taken: Vec::new(), bytes: 0 }
    }
}

impl Sample {
    /// The fragment that goes on with this sample: rows that would be left out need not be sent.
    pub fn fragment(&self) -> Bytes {
        let mut out = vec![KIND];
        put_varint(&mut out, self.limit);
        out.into()
    }

    /// Adds what a shard has answered.
    pub fn add(&mut self, output: &[u8]) -> KvResult<()> {
        let other = Sample::decode(output).map_err(damaged)?;
        self.rows += other.rows;
        self.limit = self.limit.min(other.limit);
        other.taken.into_iter().for_each(|(hash, value)| self.take(hash, &value));
        self.leave_out();
        Ok(())
    }

    /// The values of the rows that were taken.
    pub fn values(&self) -> impl Iterator<Item = &Bytes> {
        self.taken.iter().map(|(_, value)| value)
    }

    /// The run of a fragment, if it is one of this kind.
    pub(super) fn begin(fragment: &[u8]) -> Option<KvResult<Box<dyn FragmentRun>>> {
        let mut rest = fragment.strip_prefix(&[KIND])?;
        Some(match take_varint(&mut rest) {
            Ok(limit) => Ok(Box::new(Sample { limit, ..Sample::default() })),
            Err(error) => Err(damaged(error)),
        })
    }

    fn take(&mut self, hash: u64, value: &[u8]) {
        if hash >= self.limit {
            return;
        }
        self.bytes += value.len();
        self.taken.push((hash, Bytes::copy_from_slice(value)));

        // Half of the rows stay, so that this does not happen with every row.
        if self.taken.len() > ROWS_MAX || self.bytes > BYTES_MAX && self.taken.len() > 1 {
            let middle = self.taken.len() / 2;
            self.limit = self.taken.select_nth_unstable_by_key(middle, |(hash, _)| *hash).1.0;
            self.leave_out();
        }
    }

    /// Leaves out what does not lie below the limit.
    fn leave_out(&mut self) {
        let limit = self.limit;
        self.taken.retain(|(hash, _)| *hash < limit);
        self.bytes = self.taken.iter().map(|(_, value)| value.len()).sum();
    }

    fn decode(output: &[u8]) -> Result<Sample, CodecError> {
        let mut rest = output;
        if take_byte(&mut rest)? != KIND {
            return Err(CodecError("sample"));
        }
        let (rows, limit) = (take_varint(&mut rest)?, take_varint(&mut rest)?);
        let mut sample = Sample { rows, limit, ..Sample::default() };
        while !rest.is_empty() {
            let hash = take_varint(&mut rest)?;
            sample.taken.push((hash, Bytes::copy_from_slice(take_sized(&mut rest)?)));
        }
        Ok(sample)
    }
}

impl FragmentRun for Sample {
    fn push(&mut self, key: &[u8], value: &[u8]) -> KvResult<RowFlow> {
        self.rows += 1;
        self.take(hash(key), value);
        Ok(RowFlow::Continue)
    }

    fn output_bytes(&self) -> usize {
        self.bytes
    }

    fn finish(self: Box<Self>) -> KvResult<Bytes> {
        let mut out = vec![KIND];
        put_varint(&mut out, self.rows);
        put_varint(&mut out, self.limit);
        for (hash, value) in &self.taken {
            put_varint(&mut out, *hash);
            put_sized(&mut out, value);
        }
        Ok(out.into())
    }
}

/// FNV-1a, then mixed: keys that differ in their last bytes alone have to be far apart.
fn hash(key: &[u8]) -> u64 {
    let mixed = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
    let hash = key.iter().fold(0xcbf2_9ce4_8422_2325, mixed);
    let hash = (hash ^ hash >> 33).wrapping_mul(0xff51_afd7_ed55_8ccd);
    hash ^ hash >> 33
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Rows with these numbers as keys and values, as a shard takes them.
    fn output(sample: &Sample, rows: std::ops::Range<u32>) -> Bytes {
        let mut run = Sample::begin(&sample.fragment()).expect("a sample").expect("starts");
        for row in rows {
            assert_eq!(run.push(&row.to_be_bytes(), &row.to_be_bytes()), Ok(RowFlow::Continue));
        }
        run.finish().expect("ends")
    }

    #[test]
    fn few_rows_are_all_taken() {
        let mut sample = Sample::default();
        for start in [0, 50] {
            let output = output(&sample, start..start + 50);
            sample.add(&output).expect("adds");
        }
        let numbers = sample.values().map(|v| v[3]);
        assert_eq!((sample.rows, numbers.collect::<Vec<_>>()), (100, (0..100).collect()));
    }

    #[test]
    fn rows_of_all_stretches_have_the_same_chance() {
        let mut sample = Sample::default();
        for start in (0..1_000_000).step_by(100_000) {
            let output = output(&sample, start..start + 100_000);
            sample.add(&output).expect("adds");
        }
        let taken = sample.values().count();
        assert!(sample.rows == 1_000_000 && (ROWS_MAX / 2 - 1..=ROWS_MAX).contains(&taken));

        let early = sample.values().filter(|value| value[..] < 300_000_u32.to_be_bytes()[..]);
        let share = early.count() as f64 / taken as f64;
        assert!((0.28..0.32).contains(&share), "{share}");
    }
}
