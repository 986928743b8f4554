//! The messages between two replicas of a group, as bytes: those of the `raft` crate with a stamp
//! for the lease, and a few of our own.
//!
//! ```text
//! version 1 | kind 1 | stamp 8 LE | body
//! ```
//!
//! The meaning of the stamp depends on the message:
//!
//! * from a leader: the time at which it was sent;
//! * an answer to a leader: the newest such time that the sender has received;
//! * a granted vote: how long ago the voter last heard a leader;
//! * a request to take over leadership: 1 if no lease remains;
//! * a message about a read lease: the term.

use crate::{ConsensusError, LeaseMessage};
use protobuf::Message as _;
use raft::eraftpb;

const VERSION: u8 = 1;
const KIND_READ_LEASE: u8 = 0;
const KIND_RAFT: u8 = 1;
const KIND_HIBERNATE: u8 = 2;
const KIND_REMOVED: u8 = 3;
const KIND_SNAPSHOT_REFUSED: u8 = 4;
const KIND_ASK_MEMBERSHIP: u8 = 5;
const KIND_PARTS_RECEIVED: u8 = 6;
const HEADER_LEN: usize = 10;

/// A message between two replicas of a group.
#[derive(Clone, Debug, PartialEq)]
pub struct Envelope {
    /// A number for the lease; see the module documentation.
    pub stamp: u64,
    /// The message itself.
    pub payload: Payload,
}

/// The messages between replicas.
#[derive(Clone, Debug, PartialEq)]
pub enum Payload {
    /// A message of the `raft` crate.
    Raft(Box<eraftpb::Message>),
    /// A message about the read lease of a follower.
    ReadLease(LeaseMessage),
    /// The leader of `term` starts to hibernate: all replicas hold everything up to `commit`.
    Hibernate { term: u64, commit: u64 },
    /// The receiver is not a member any more and must destroy its replica.
    Removed,
    /// The receiver cannot install a snapshot now: the leader tries again later.
    SnapshotRefused,
    /// The sender has heard no leader for a long time and asks whether it is still a member.
    AskMembership,
    /// The first `parts` parts of a snapshot have arrived.
    PartsReceived { stream: u64, parts: u64 },
}

impl Envelope {
    /// A message without a stamp.
    pub fn plain(payload: Payload) -> Envelope {
        Envelope { stamp: 0, payload }
    }

    /// Returns the bytes that [`Envelope::decode`] reads.
    pub fn encode(&self) -> Vec<u8> {
        let (kind, size) = match &self.payload {
            Payload::Raft(message) => (KIND_RAFT, message.compute_size() as usize),
            Payload::ReadLease(_) => (KIND_READ_LEASE, 32),
            Payload::Hibernate { .. } => (KIND_HIBERNATE, 16),
            Payload::Removed => (KIND_REMOVED, 0),
            Payload::SnapshotRefused => (KIND_SNAPSHOT_REFUSED, 0),
            Payload::AskMembership => (KIND_ASK_MEMBERSHIP, 0),
            Payload::PartsReceived { .. } => (KIND_PARTS_RECEIVED, 16),
        };

        let mut out = Vec::with_capacity(HEADER_LEN + size);
        out.extend_from_slice(&[VERSION, kind]);
        out.extend_from_slice(&self.stamp.to_le_bytes());

        match &self.payload {
            // Writing into memory does not fail.
            Payload::Raft(message) => {
                message.write_to_vec(&mut out).expect("message is written to memory")
            }
            Payload::ReadLease(message) => {
                bincode::encode_into_std_write(message, &mut out, bincode::config::standard())
                    .expect("message is written to memory");
            }
            Payload::Hibernate { term, commit } => {
                out.extend_from_slice(&term.to_le_bytes());
                out.extend_from_slice(&commit.to_le_bytes());
            }
            Payload::PartsReceived { stream, parts } => {
                out.extend_from_slice(&stream.to_le_bytes());
                out.extend_from_slice(&parts.to_le_bytes());
            }
            Payload::Removed | Payload::SnapshotRefused | Payload::AskMembership => {}
        }
        out
    }

    /// Decodes a message. Fails if the bytes are damaged or of an unknown version.
    pub fn decode(bytes: &[u8]) -> Result<Envelope, ConsensusError> {
        let (header, body) =
            bytes.split_at_checked(HEADER_LEN).ok_or(ConsensusError::BadMessage("too short"))?;
        if header[0] != VERSION {
            return Err(ConsensusError::BadMessage("version"));
        }

        let payload = match header[1] {
            KIND_RAFT => Payload::Raft(Box::new(
                eraftpb::Message::parse_from_bytes(body)
                    .map_err(|_| ConsensusError::BadMessage("body"))?,
            )),
            KIND_READ_LEASE => {
                match bincode::decode_from_slice(body, bincode::config::standard()) {
                    Ok((message, _)) => Payload::ReadLease(message),
                    Err(_) => return Err(ConsensusError::BadMessage("body")),
                }
            }
            KIND_HIBERNATE => {
                Payload::Hibernate { term: u64_at(body, 0)?, commit: u64_at(body, 8)? }
            }
            KIND_REMOVED => Payload::Removed,
            KIND_SNAPSHOT_REFUSED => Payload::SnapshotRefused,
            KIND_ASK_MEMBERSHIP => Payload::AskMembership,
            KIND_PARTS_RECEIVED => {
                Payload::PartsReceived { stream: u64_at(body, 0)?, parts: u64_at(body, 8)? }
            }
            _ => return Err(ConsensusError::BadMessage("kind")),
        };
        Ok(Envelope { stamp: u64_at(header, 2)?, payload })
    }

    /// True for messages that only a leader sends, and only to members. Such a message proves that
    /// the receiver belongs to the group, so it may create a missing replica.
    pub fn is_from_leader(&self) -> bool {
        use eraftpb::MessageType::*;
        match &self.payload {
            Payload::Raft(m) => matches!(m.get_msg_type(), MsgAppend | MsgHeartbeat | MsgSnapshot),
            _ => false,
        }
    }

    /// True for a candidate's request, which goes only to voters.
    pub fn asks_for_vote(&self) -> bool {
        use eraftpb::MessageType::*;
        match &self.payload {
            Payload::Raft(m) => matches!(m.get_msg_type(), MsgRequestPreVote | MsgRequestVote),
            _ => false,
        }
    }
}

fn u64_at(bytes: &[u8], at: usize) -> Result<u64, ConsensusError> {
    bytes
        .get(at..at + 8)
        .and_then(|b| b.try_into().ok())
        .map(u64::from_le_bytes)
        .ok_or(ConsensusError::BadMessage("too short"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn survives_the_wire() {
        let mut message = eraftpb::Message::default();
        message.set_msg_type(eraftpb::MessageType::MsgAppend);
        message.term = 7;
        for payload in [
            Payload::Raft(Box::new(message)),
            Payload::ReadLease(LeaseMessage::Grant {
                id: crate::LeaseId(1),
                from_index: 2,
                until: 3,
            }),
            Payload::Hibernate { term: 3, commit: 9 },
            Payload::Removed,
            Payload::SnapshotRefused,
            Payload::AskMembership,
            Payload::PartsReceived { stream: 7, parts: 3 },
        ] {
            let envelope = Envelope { stamp: 42, payload };
            assert_eq!(Envelope::decode(&envelope.encode()), Ok(envelope));
        }
    }

    const RAFT_HEADER: &[u8] = b"\x01\x01\x2a\0\0\0\0\0\0\0";

    #[test]
    fn an_append_keeps_its_bytes() {
        let mut message = eraftpb::Message { to: 2, from: 1, term: 7, ..Default::default() };
        message.set_msg_type(eraftpb::MessageType::MsgAppend);
        let entry = eraftpb::Entry { term: 7, index: 300, data: "x".into(), ..Default::default() };
        message.entries.push(entry);
        let envelope = Envelope { stamp: 42, payload: Payload::Raft(Box::new(message)) };

        let body = b"\x08\x03\x10\x02\x18\x01\x20\x07\x3a\x08\x10\x07\x18\xac\x02\x22\x01x";
        let bytes = [RAFT_HEADER, body].concat();
        assert_eq!(envelope.encode(), bytes);
        assert_eq!(Envelope::decode(&bytes), Ok(envelope));
    }

    /// Why `deny.toml` may ignore RUSTSEC-2024-0437: the decoder does not descend into groups.
    #[test]
    fn nested_groups_are_refused() {
        // The tags that begin and end a group in the unknown field 20.
        let groups = |depth| [[0xa3, 1].repeat(depth), [0xa4, 1].repeat(depth)].concat();
        for depth in [1, 2, 1_000_000] {
            let body: Vec<u8> = groups(depth);
            assert_eq!(Envelope::decode(&[RAFT_HEADER, &body].concat()).is_ok(), depth == 1);
            assert_eq!(eraftpb::Entry::parse_from_bytes(&body).is_ok(), depth == 1);
            assert_eq!(eraftpb::ConfChangeV2::parse_from_bytes(&body).is_ok(), depth == 1);
        }
    }

    #[test]
    fn refuses_what_is_cut_or_foreign() {
        let bytes = Envelope::plain(Payload::Hibernate { term: 1, commit: 2 }).encode();
        for len in 0..bytes.len() {
            assert!(Envelope::decode(&bytes[..len]).is_err(), "{len}");
        }
        assert!(Envelope::decode(&[2; 30]).is_err());
    }
}
