//! Values of a sequence from its leader's memory (`docs/design/catalog.md#sequences`).

use super::*;

/// A request about the counter under a key. If it is repeated, values may be skipped.
#[derive(Clone, Debug, Encode, Decode)]
pub struct SequenceRequest {
    pub key: Key,
    /// Taken back before the operation.
    pub unused: Option<UnusedValues>,
    pub op: SequenceOp,
}

/// Names one position of a leader's counter. No later one has the same name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct GrantId {
    /// The first version that the leader has written.
    pub origin: Timestamp,
    pub serial: u64,
}

/// The sender has forgotten all its values after `last`. They go back if the grant is still the latest.
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub struct UnusedValues {
    pub grant: GrantId,
    pub last: i64,
}

#[derive(Clone, Copy, Debug, Encode, Decode)]
pub enum SequenceOp {
    Next(NextValues),
    /// Tells where the counter stands.
    Read,
    /// Ends the reservation, so that the stored counter is exact.
    Release,
    /// The same, but only for a large reservation, and if the unused values have gone back.
    Trim,
}

/// Asks for consecutive values. Fewer come at a bound.
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub struct NextValues {
    pub by: i64,
    pub min: i64,
    pub max: i64,
    pub start: i64,
    pub cycle: bool,
    /// How many are needed now, and by how many callers.
    pub count: u32,
    pub uses: u32,
    /// Zero. The form is positional, and nodes of version 9 ask for a block of further values with these three numbers.
    pub retired: (u32, u32, u32),
}

#[derive(Clone, Copy, Debug, Encode, Decode)]
pub enum SequenceResponse {
    /// `retired` is zero, which tells a node of version 9 that none of the values may serve a later caller.
    Values { grant: GrantId, first: i64, count: u32, retired: u32 },
    /// The sequence has reached its bound.
    Exhausted,
    State {
        /// The value and `is_called`.
        counter: Option<(i64, bool)>,
        /// How many further values are reserved.
        reserved: u32,
        /// Set if the unused values have gone back. Earlier ones can follow under it.
        grant: Option<GrantId>,
    },
}
