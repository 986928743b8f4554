//! What nodes send to each other, and what publishers and subscribers do.

use crate::input::{Input, testdata};
use crate::runner::{fuzz, text};
use base::codec::{from_message, to_message};
use base::{ClusterId, KvError, NodeId, api, meta_api, peer_api};
use bytes::{Bytes, BytesMut};
use consensus::{Envelope, Payload};
use executor::pushdown::{Fragment, decode_batch};
use node::control::{ControlRequest, ControlResponse};
use replication::command::Command;
use replication::pgoutput::Message;
use replication::stream::Frame;
use rpc::LocalIdentity;
use rpc::frame::{self, Kind};
use rpc::handshake::{Hello, Welcome};

/// The kept bytes of a form, from a column of its file.
fn forms(variant: &str, file: &str, column: usize) -> Vec<Input> {
    let bytes = |line: &str| const_hex::decode(line.split(' ').nth(column)?).ok();
    testdata(&format!("forms/{file}"))
        .lines()
        .filter_map(bytes)
        .map(|bytes| Input::new(variant, bytes))
        .collect()
}

fn message<T: bincode::Encode + bincode::Decode<()>>(bytes: &[u8]) -> bool {
    let Ok(written) = from_message::<T>(bytes).map(|message| to_message(&message)) else {
        return false;
    };
    assert_eq!(to_message(&from_message::<T>(&written).expect("is read again")), written);
    true
}

/// The frames that come out are the bytes that went in, however these arrive.
fn frames(bytes: &[u8]) -> bool {
    let (mut buffer, mut written) = (BytesMut::new(), Vec::new());
    'connection: for chunk in bytes.chunks(1 + bytes.len() % 29) {
        buffer.extend_from_slice(chunk);
        while let Some(taken) = frame::take(&mut buffer, 1 << 20).transpose() {
            let Ok(taken) = taken else { break 'connection };
            frame::encode(&mut written, taken.kind, taken.id, taken.timeout_ms, &taken.payload);
        }
    }
    assert!(bytes.starts_with(&written));
    !written.is_empty()
}

#[test]
fn rpc_frames_and_messages() {
    let mut stream = Vec::new();
    for (kind, payload) in [(Kind::Hello, "hello"), (Kind::Ping, ""), (Kind::Range, "request")] {
        frame::encode(&mut stream, kind, 7, 1000, payload.as_bytes());
    }
    let mut samples = vec![Input::new("frames", stream)];
    let names =
        "range_request range_response meta_request meta_response peer_message error fragment";
    samples.extend(names.split(' ').flat_map(|name| forms(name, name, 0)));
    samples.extend(forms("batch", "fragment", 1));

    fuzz("rpc", samples, &|variant, bytes| match variant {
        "frames" => frames(bytes),
        "range_request" => message::<api::RangeRequest>(bytes),
        "range_response" => message::<api::RangeResponse>(bytes),
        "meta_request" => message::<meta_api::MetaRequest>(bytes),
        "meta_response" => message::<meta_api::MetaResponse>(bytes),
        "peer_message" => message::<peer_api::PeerMessage>(bytes),
        "error" => message::<KvError>(bytes),
        "fragment" => Fragment::decode(bytes).is_ok(),
        "batch" => decode_batch(bytes).is_ok(),
        other => panic!("no parser {other}"),
    });
}

/// The id of a frame and its payload. No member of another cluster is let in.
fn hello(bytes: &[u8], local: &LocalIdentity) -> bool {
    let Some((id, payload)) = bytes.split_first_chunk() else { return false };
    let Ok(hello) = from_message::<Hello>(payload) else { return false };
    if let Ok((caller, _)) = hello.admit(local, u64::from_le_bytes(*id), rpc::Evidence::Secret) {
        assert!(caller.cluster.is_none() || caller.cluster == local.cluster());
    }
    message::<Hello>(payload)
}

#[test]
fn rpc_handshake() {
    let member = |cluster| LocalIdentity::member(ClusterId(cluster), NodeId(1));
    let (local, mut samples) = (member(7), Vec::new());
    for (peer, is_admitted) in
        [(member(7), true), (LocalIdentity::default(), true), (member(u128::MAX), false)]
    {
        let (hello, any_version) = (Hello::new(&peer, local.node()), 0x00ff_u64);
        assert_eq!(hello.admit(&local, any_version, rpc::Evidence::Secret).is_ok(), is_admitted);
        samples.push(Input::new(
            "hello",
            [&any_version.to_le_bytes()[..], &to_message(&hello)].concat(),
        ));
        samples.push(Input::new("welcome", to_message(&Welcome::new(&peer))));
    }

    fuzz("handshake", samples, &|variant, bytes| match variant {
        "hello" => hello(bytes, &local),
        "welcome" => message::<Welcome>(bytes),
        other => panic!("no parser {other}"),
    });
}

#[test]
fn control_messages() {
    let samples =
        [forms("request", "control_request", 0), forms("response", "control_response", 0)];
    fuzz("control", samples.concat(), &|variant, bytes| match variant {
        "request" => message::<ControlRequest>(bytes),
        "response" => message::<ControlResponse>(bytes),
        other => panic!("no parser {other}"),
    });
}

#[test]
fn raft_envelopes() {
    let own = [
        Payload::Hibernate { term: 3, commit: 9 },
        Payload::Removed,
        Payload::SnapshotRefused,
        Payload::AskMembership,
        Payload::PartsReceived { stream: 7, parts: 3 },
    ];
    let samples = own.map(|payload| Input::new("own", Envelope::plain(payload).encode()));
    fuzz("raft", samples.into(), &|_, bytes| {
        let Ok(envelope) = Envelope::decode(bytes) else { return false };
        let again = Envelope::decode(&envelope.encode()).expect("its own bytes are read");

        // For protobuf, a message whose unknown fields were cleared differs from one that never had any.
        if again != envelope {
            assert_eq!(format!("{again:?}"), format!("{envelope:?}"));
        }
        true
    });
}

#[test]
fn replication_messages() {
    fuzz("replication", Vec::new(), &|variant, bytes| match variant {
        "pgoutput" => {
            let Ok(Some(message)) = Message::decode(Bytes::copy_from_slice(bytes)) else {
                return false;
            };
            assert_eq!(Message::decode(message.encode()).expect("is read again"), Some(message));
            true
        }
        "stream" => {
            let Ok(Some(frame)) = Frame::decode(Bytes::copy_from_slice(bytes)) else {
                return false;
            };
            let mut written = Vec::new();
            frame.encode(&mut written);
            assert_eq!(Frame::decode(written.into()).expect("is read again"), Some(frame));
            true
        }
        "command" => matches!(text(bytes).map(Command::parse), Some(Ok(Some(_)))),
        other => panic!("no parser {other}"),
    });
}
