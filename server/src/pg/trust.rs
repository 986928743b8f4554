//! Decides which clients may connect without a password, by their addresses, and what becomes of the
//! others.

use super::hba::Network;
use serde::Deserialize;
use std::net::IpAddr;

/// What becomes of clients that are not trusted by their address.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Auth {
    /// They are refused: no role has a password to show.
    Trust,
    /// They prove that they know the password of their role.
    Scram,
}

/// The addresses from which clients may connect without a password.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Trust {
    /// No address.
    None,
    /// Only clients on this machine.
    Loopback,
    /// Private networks too: containers and machines behind the same router.
    Private,
    /// Any address.
    Any,
}

impl Trust {
    /// True if a client with this address may connect.
    pub(crate) fn admits(self, peer: IpAddr) -> bool {
        self.networks().any(|network| network.contains(peer))
    }

    pub(super) fn networks(self) -> impl Iterator<Item = Network> {
        let networks = match self {
            Trust::None => &[][..],
            Trust::Loopback => &PRIVATE[..2],
            Trust::Private => &PRIVATE[..],
            Trust::Any => &["all"][..],
        };
        networks.iter().map(|text| Network::parse(text).expect("a network"))
    }
}

/// Loopback, then the private and the link-local addresses.
const PRIVATE: [&str; 8] = [
    "127.0.0.0/8",
    "::1/128",
    "10.0.0.0/8",
    "172.16.0.0/12",
    "192.168.0.0/16",
    "fc00::/7",
    "169.254.0.0/16",
    "fe80::/10",
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn peers_are_let_in_by_where_they_come_from() {
        let cases = [
            ("127.0.0.1", [true, true, true]),
            ("::1", [true, true, true]),
            ("::ffff:127.0.0.1", [true, true, true]),
            ("172.18.0.5", [false, true, true]),
            ("192.168.1.7", [false, true, true]),
            ("fd00::7", [false, true, true]),
            ("203.0.113.9", [false, false, true]),
            ("::ffff:203.0.113.9", [false, false, true]),
            ("2001:db8::1", [false, false, true]),
        ];
        for (peer, expected) in cases {
            let peer: IpAddr = peer.parse().expect("an address");
            let admitted = [Trust::Loopback, Trust::Private, Trust::Any].map(|t| t.admits(peer));
            assert_eq!(admitted, expected, "{peer}");
        }
    }
}
