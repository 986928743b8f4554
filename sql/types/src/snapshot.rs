//! `xid`, `xid8`, and `pg_snapshot` with its older name `txid_snapshot`: which transactions a
//! statement sees.
//!
//! A snapshot is kept as its text: `xmin:xmax:running,…`.

use crate::int::is_space;
use crate::{SqlError, SqlResult};

/// Highest number of a transaction in a snapshot.
const ID_MAX: u64 = i64::MAX as u64;

/// Ids lie above this number: by a count of ticks in cluster version 9, and since then as `base::transaction_id` has it.
/// Lower ones are timestamps, as ids were before.
const FIRST_TICK: u64 = 1 << 62;

/// A counted id is less than so many timestamps ahead of the time at which its cluster began to count.
const LEAD_MAX: u64 = 10_000 << 18;

/// A tick has 2^14 timestamps: `base::Timestamp::TICK`.
const TICK_BITS: u32 = 14;

/// A snapshot taken apart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snapshot {
    /// All transactions before it have ended.
    pub lowest: u64,
    /// The first transaction that had not begun.
    pub next: u64,
    /// Those between that had not ended.
    pub running: Vec<u64>,
}

impl Snapshot {
    /// Reads the text form.
    pub fn parse(input: &str) -> Option<Snapshot> {
        let number = |text: &str| text.parse::<u64>().ok().filter(|id| *id <= ID_MAX);
        let (lowest, rest) = input.split_once(':')?;
        let (next, running) = rest.split_once(':')?;
        let (lowest, next) = (number(lowest)?, number(next)?);
        if lowest == 0 || next < lowest {
            return None;
        }

        let mut ids: Vec<u64> = Vec::new();
        // An empty list has one part, which is empty and no number.
        for id in running.split(',').filter(|_| !running.is_empty()) {
            let id = number(id)?;
            let is_in_order = ids.last().is_none_or(|last| *last <= id);
            if !(lowest..next).contains(&id) || !is_in_order {
                return None;
            }
            // PostgreSQL accepts a number that is there twice, and keeps it once.
            if ids.last() != Some(&id) {
                ids.push(id);
            }
        }
        Some(Snapshot { lowest, next, running: ids })
    }

    /// The id of a timestamp's tick. An id is its own.
    pub fn id_of(timestamp: u64) -> u64 {
        if timestamp < FIRST_TICK { FIRST_TICK + (timestamp >> TICK_BITS) } else { timestamp }
    }

    /// The first timestamp of an id.
    pub fn timestamp_of(id: u64) -> u64 {
        id.checked_sub(FIRST_TICK).map_or(id, |ticks| ticks.saturating_mul(1 << TICK_BITS))
    }

    /// False for the LSN of a commit that may be younger than a snapshot of counted ids, which tell no time.
    pub fn can_judge(&self, transaction: u64) -> bool {
        let is_counted = self.next >= Snapshot::id_of(FIRST_TICK - 1);

        // A millisecond has room for four times as many ids as timestamps.
        !is_counted
            || transaction >= FIRST_TICK
            || transaction + LEAD_MAX < (self.next - FIRST_TICK) / 4
    }

    /// Whether the changes of a transaction are seen, if it committed. Among ticks a commit's LSN may stand for it.
    pub fn sees(&self, transaction: u64) -> bool {
        let counts_ticks = (FIRST_TICK..Snapshot::id_of(FIRST_TICK - 1)).contains(&self.next);
        if counts_ticks && transaction < FIRST_TICK {
            return Snapshot::id_of(transaction) < self.next
                && !self.running.contains(&transaction);
        }

        transaction < self.lowest
            || transaction < self.next && self.running.binary_search(&transaction).is_err()
    }
}

impl std::fmt::Display for Snapshot {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let running: Vec<String> = self.running.iter().map(u64::to_string).collect();
        write!(f, "{}:{}:{}", self.lowest, self.next, running.join(","))
    }
}

pub(crate) fn parse(input: &str) -> SqlResult<String> {
    let snapshot = Snapshot::parse(input);
    snapshot
        .map(|snapshot| snapshot.to_string())
        .ok_or_else(|| SqlError::invalid_text("pg_snapshot", input))
}

/// The binary form: the number of running transactions, the two bounds, and then those transactions.
pub(crate) fn encode(stored: &str, out: &mut Vec<u8>) {
    let Some(Snapshot { lowest, next, running }) = Snapshot::parse(stored) else { return };
    out.extend((running.len() as u32).to_be_bytes());
    out.extend([lowest, next].iter().chain(&running).flat_map(|id| id.to_be_bytes()));
}

/// Reads the binary form, and returns the text that is stored.
pub(crate) fn decode(input: &[u8]) -> SqlResult<String> {
    let invalid = || SqlError::bad_binary("invalid external pg_snapshot data");
    let (count, ids) = input.split_first_chunk().ok_or_else(invalid)?;
    let ([lowest, next, running @ ..], []) = ids.as_chunks() else { return Err(invalid()) };
    if running.len() != u32::from_be_bytes(*count) as usize {
        return Err(invalid());
    }

    // The text form has the same rules for the order of the numbers.
    let running = running.iter().copied().map(u64::from_be_bytes).collect();
    let (lowest, next) = (u64::from_be_bytes(*lowest), u64::from_be_bytes(*next));
    parse(&Snapshot { lowest, next, running }.to_string()).map_err(|_| invalid())
}

/// A transaction id as C's `strtoull` reads it: decimal, octal or hexadecimal, up to the first
/// character that does not fit. PostgreSQL takes whatever that gives.
pub(crate) fn parse_id(input: &str) -> u64 {
    let text = input.trim_start_matches(is_space);
    let (is_negative, text) = match text.strip_prefix('-') {
        Some(rest) => (true, rest),
        None => (false, text.strip_prefix('+').unwrap_or(text)),
    };

    let (base, digits) = match text.get(..2) {
        Some("0x" | "0X") => (16, &text[2..]),
        _ if text.starts_with('0') => (8, text),
        _ => (10, text),
    };

    let mut value = 0u64;
    for digit in digits.chars().map_while(|c| c.to_digit(base)) {
        let next = value.checked_mul(u64::from(base)).and_then(|v| v.checked_add(digit.into()));

        // `strtoull` returns its largest number on an overflow.
        let Some(next) = next else { return u64::MAX };
        value = next;
    }
    // C negates without a sign: -1 is the largest number.
    if is_negative { value.wrapping_neg() } else { value }
}
