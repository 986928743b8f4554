//! How two processes without certificates show each other that they have the same secret, without sending it.
//!
//! ```text
//!   client                              server
//!   Hello                           ─►
//!                                   ◄─  Challenge: a nonce
//!   Proof: a nonce, its own address,
//!          a MAC for each secret    ─►
//!                                   ◄─  Proof: the server's MAC, if it has one of these secrets
//!                                   ◄─  Welcome
//! ```
//!
//! A MAC covers the `Hello`, both nonces and the client's address. So another user of the machine, who listens on the port
//! of a stopped node, cannot pass a client's proof on to a running one. The frames that follow are not protected: against
//! somebody who reads or changes the traffic between machines, only certificates help.

use crate::ends::{Ends, Origin};
use crate::handshake::Hello;
use bincode::{Decode, Encode};
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

/// What a server sends as its challenge, and a client with its proof.
pub(crate) type Nonce = [u8; 32];

/// A text that only the processes of one cluster know.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(String);

impl std::fmt::Debug for Secret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("…")
    }
}

impl Secret {
    /// Whoever receives a proof can try guesses at leisure, so a secret has at least so many bytes.
    pub const BYTES_MIN: usize = 32;

    /// `None` if the text is too short.
    pub fn new(text: &str) -> Option<Secret> {
        (text.len() >= Secret::BYTES_MIN).then(|| Secret(text.to_owned()))
    }

    /// A new one, in hexadecimal digits.
    pub fn random() -> Secret {
        Secret(const_hex::encode(nonce()))
    }

    /// The secret itself, for its file.
    pub fn expose(&self) -> &str {
        &self.0
    }
}

#[expect(clippy::disallowed_methods, reason = "a nonce must be unpredictable")]
pub(crate) fn nonce() -> Nonce {
    rand::random()
}

/// A client's answer to a challenge.
#[derive(Debug, Encode, Decode)]
pub(crate) struct Proof {
    nonce: Nonce,
    /// The client's end of the connection, as the client sees it.
    address: String,
    macs: Vec<Vec<u8>>,
}

/// The first two messages of a connection, which both sides' MACs cover.
pub(crate) struct Exchange<'a> {
    pub(crate) hello: &'a Hello,
    pub(crate) challenge: &'a [u8],
    pub(crate) secrets: &'a [Secret],
}

/// Keeps one side's MAC from serving as that of the other.
const CLIENT: &str = "client";
const SERVER: &str = "server";

impl Exchange<'_> {
    /// The client's part.
    pub(crate) fn prove(&self, ends: Ends) -> Proof {
        let address = ends.canonical().local.to_string();
        let mut proof = Proof { nonce: nonce(), address, macs: Vec::new() };
        let macs = self.secrets.iter().map(|secret| self.mac(secret, CLIENT, &proof));
        proof.macs = macs.map(|mac| mac.finalize().into_bytes().to_vec()).collect();
        proof
    }

    /// The server's own MAC, if the client has one of its secrets.
    pub(crate) fn confirm(&self, proof: &Proof, ends: Ends, origin: Origin) -> Option<Vec<u8>> {
        // Between machines, a router may have translated the address.
        if origin == Origin::OtherUser && proof.address != ends.canonical().peer.to_string() {
            return None;
        }
        let secret = self.secret_of(CLIENT, proof, &proof.macs)?;
        Some(self.mac(secret, SERVER, proof).finalize().into_bytes().to_vec())
    }

    /// True if the server's answer to this proof shows that it has one of the secrets.
    pub(crate) fn is_confirmed(&self, proof: &Proof, mac: &[u8]) -> bool {
        self.secret_of(SERVER, proof, &[mac.to_vec()]).is_some()
    }

    fn secret_of(&self, side: &str, proof: &Proof, macs: &[Vec<u8>]) -> Option<&Secret> {
        self.secrets.iter().find(|secret| {
            macs.iter().any(|mac| self.mac(secret, side, proof).verify_slice(mac).is_ok())
        })
    }

    fn mac(&self, secret: &Secret, side: &str, proof: &Proof) -> Hmac<Sha256> {
        let covered = (side, self.hello, self.challenge, proof.nonce, &proof.address);
        let mac = Hmac::new_from_slice(secret.0.as_bytes()).expect("any length is a key");
        Mac::chain_update(mac, crate::handshake::encode(&covered))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::identity::LocalIdentity;
    use base::NodeId;

    #[test]
    fn a_proof_holds_for_one_secret_and_one_connection() {
        let [common, own, other] = [(); 3].map(|()| Secret::random());
        let hello = |to| Hello::new(&LocalIdentity::default(), NodeId(to));
        let address = |port| std::net::SocketAddr::from(([127, 0, 0, 1], port));
        let ends = |local, peer| Ends { local: address(local), peer: address(peer) };

        let client =
            Exchange { hello: &hello(2), challenge: b"a", secrets: &[own, common.clone()] };
        let server = Exchange { secrets: &[other.clone(), common], ..client };
        let proof = client.prove(ends(1, 2));
        let confirm =
            |server: &Exchange<'_>, peer| server.confirm(&proof, ends(2, peer), Origin::OtherUser);
        assert!(client.is_confirmed(&proof, &confirm(&server, 1).unwrap()));

        assert!(!client.is_confirmed(&proof, &proof.macs[1]), "its own MAC comes back");
        assert_eq!(confirm(&server, 3), None, "another user passes it on");
        assert_eq!(confirm(&Exchange { challenge: b"b", ..server }, 1), None);
        assert_eq!(confirm(&Exchange { hello: &hello(3), ..server }, 1), None);
        assert_eq!(confirm(&Exchange { secrets: &[other], ..server }, 1), None);
    }
}
