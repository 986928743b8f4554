//! The first messages of an accepted connection: TLS, then the handshake. A client that is not let in
//! learns nothing but that.

use crate::frame::Kind;
use crate::handler::Caller;
use crate::handshake::{self, Hello, Refusal, Welcome};
use crate::identity::LocalIdentity;
use crate::link::{self, Link, Tls};
use crate::policy::{Evidence, NO_CERTIFICATE, Party};
use crate::secret::{self, Exchange, Secret};
use base::Version;
use base::codec::from_message;
use bincode::Decode;
use bytes::BytesMut;
use std::sync::Arc;
use tokio::net::TcpStream;

/// A link with its writer task. Dropping it closes both, also when the connection's task is aborted.
pub(super) struct OpenLink {
    pub(super) link: Arc<Link>,
}

impl OpenLink {
    pub(super) fn new(link: Link) -> OpenLink {
        let link = Arc::new(link);
        let writer = link.clone();
        tokio::spawn(async move { writer.write_rest().await });
        OpenLink { link }
    }
}

impl Drop for OpenLink {
    fn drop(&mut self) {
        self.link.close();
    }
}

/// A connection whose client was let in.
pub(super) struct Greeted {
    pub(super) link: Link,
    pub(super) input: BytesMut,
    pub(super) caller: Caller,
    pub(super) party: Party,
}

/// Lets a client in, or tells it why not.
pub(super) async fn greet(stream: TcpStream, local: &LocalIdentity) -> Result<Greeted, Refusal> {
    link::send_at_once(&stream);
    let is_tls = Tls::is_offered(&stream).await.map_err(|error| error.to_string())?;
    let (stream, tls) = match local.policy().credentials().filter(|_| is_tls) {
        Some(credentials) => {
            let accepted = Tls::accept(stream, credentials).await;
            let (stream, tls) = accepted.map_err(|error| Refusal::Denied(error.to_string()))?;
            (stream, Some(tls))
        }
        None => (stream, None),
    };

    let (link, mut input) = Link::new(stream, tls, usize::MAX);
    let handshake = async {
        let outcome = shake_hands(&link, &mut input, local).await;
        if let Err(refusal) = &outcome {
            refuse(&link, refusal).await;
        }
        outcome
    };
    let (caller, party) = tokio::select! {
        biased;
        outcome = handshake => outcome?,
        () = link.write_rest() => return Err(Refusal::Other("the connection was lost".into())),
    };
    Ok(Greeted { link, input, caller, party })
}

/// Reads the client's introduction and accepts or refuses it.
async fn shake_hands(
    link: &Link,
    input: &mut BytesMut,
    local: &LocalIdentity,
) -> Result<(Caller, Party), Refusal> {
    let (policy, certificate) = (local.policy(), link.certificate());
    let (hello, id) = read::<Hello>(link, input, Kind::Hello).await.map_err(|reason| {
        match policy.credentials().is_some() && certificate.is_none() {
            true => Refusal::Denied(NO_CERTIFICATE.into()),
            false => Refusal::Other(reason),
        }
    })?;

    let terms = policy.terms();
    let (evidence, own_proof) = match certificate {
        Some(certificate) => (Evidence::Certificate(certificate), None),
        None if handshake::versions_in(id).max < Version::RPC_PROOFS => {
            examine(link, input, &hello, &[]).await?
        }
        None => examine(link, input, &hello, &terms.secrets).await?,
    };
    let (caller, party) = hello.admit(local, id, evidence)?;

    // Only a client that is let in gets a proof: any other could pass it on.
    if let Some(mac) = own_proof {
        send(link, Kind::Proof, 0, &mac)?;
    }
    send(
        link,
        Kind::Welcome,
        handshake::id_of(terms.versions),
        &handshake::encode(&Welcome::new(local)),
    )?;
    Ok((caller, party))
}

/// Finds out what speaks for a client without a certificate. If that is a secret, this also returns the server's proof.
async fn examine(
    link: &Link,
    input: &mut BytesMut,
    hello: &Hello,
    secrets: &[Secret],
) -> Result<(Evidence, Option<Vec<u8>>), String> {
    let ends = link.ends().map_err(|error| error.to_string())?;
    let origin = ends.origin();
    if secrets.is_empty() {
        return Ok((Evidence::Origin(origin), None));
    }

    // Root is asked too, since it may want the proof of a server that belongs to another user.
    let challenge = secret::nonce();
    send(link, Kind::Challenge, 0, &challenge)?;
    let (proof, _) = read(link, input, Kind::Proof).await?;
    let mac = Exchange { hello, challenge: &challenge, secrets }.confirm(&proof, ends, origin);
    Ok((if mac.is_some() { Evidence::Secret } else { Evidence::Origin(origin) }, mac))
}

fn send(link: &Link, kind: Kind, id: u64, payload: &[u8]) -> Result<(), String> {
    link.send(kind, id, payload).map_err(|_| "the connection was lost".to_owned())
}

/// The next message of the handshake, and the id of its frame.
async fn read<T: Decode<()>>(
    link: &Link,
    input: &mut BytesMut,
    kind: Kind,
) -> Result<(T, u64), String> {
    let frame = link.read_frame(input, handshake::PAYLOAD_BYTES_MAX).await;
    let frame = frame.map_err(|error| error.to_string())?;
    if frame.kind != kind {
        return Err("the frame is not a handshake".into());
    }
    Ok((from_message(&frame.payload).map_err(|error| error.to_string())?, frame.id))
}

/// Sends the reason for a refusal and waits until it is written, as the connection closes
/// afterwards.
async fn refuse(link: &Link, refusal: &Refusal) {
    let kind = match refusal {
        Refusal::OtherCluster(_) => Kind::OtherCluster,
        Refusal::Denied(_) => Kind::Denied,
        Refusal::Other(_) => Kind::Refused,
    };
    if link.send(kind, 0, refusal.to_string().as_bytes()).is_ok() {
        link.wait_queue_below(0).await;
    }
}
