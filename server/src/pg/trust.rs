//! Decides which clients may connect without a password, by their addresses, and what becomes of the
//! others.
//!
//! By default, the trust in this machine ends step by step as the operator sets passwords:
//!
//! | passwords | a role that has one | any other role |
//! |---|---|---|
//! | none | | is open to every user of the machine |
//! | some, but none for `postgres` | is asked for it | is open to the user of the node, and to root |
//! | `postgres` has one | is asked for it | is closed |
//!
//! Without the second row, `CREATE ROLE app PASSWORD '…'` would either lock its author out, or protect nothing: anybody
//! could log in as `postgres` and become `app`.

use super::hba::Network;
use catalog::{CatalogSnapshot, POSTGRES_ROLE};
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
    /// Clients on this machine, as far as [`Openness`] allows.
    Auto,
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
    /// True if the setting is about this address.
    pub(crate) fn covers(self, peer: IpAddr) -> bool {
        self.networks().any(|network| network.contains(peer))
    }

    pub(super) fn networks(self) -> impl Iterator<Item = Network> {
        let networks = match self {
            Trust::None => &[][..],
            Trust::Auto | Trust::Loopback => &PRIVATE[..2],
            Trust::Private => &PRIVATE[..],
            Trust::Any => &["all"][..],
        };
        networks.iter().map(|text| Network::parse(text).expect("a network"))
    }
}

/// To whom [`Trust::Auto`] opens the roles that have no password.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Openness {
    AllUsers,
    /// The user of the node, and root.
    Owner,
    Nobody,
}

impl Openness {
    /// A password that has expired counts too.
    pub(crate) fn of(catalog: &CatalogSnapshot) -> Openness {
        if catalog.role(POSTGRES_ROLE).is_none_or(|first| first.password.is_some()) {
            Openness::Nobody
        } else if catalog.roles().any(|role| role.password.is_some()) {
            Openness::Owner
        } else {
            Openness::AllUsers
        }
    }
}

/// True if [`Trust::Auto`] lets a client of this machine in as a role, without a password.
pub(super) fn is_open(
    catalog: &CatalogSnapshot,
    role: &str,
    is_owner: impl FnOnce() -> bool,
) -> bool {
    catalog.role_named(role).is_none_or(|role| role.password.is_none())
        && match Openness::of(catalog) {
            Openness::AllUsers => true,
            Openness::Owner => is_owner(),
            Openness::Nobody => false,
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
            let admitted = [Trust::Loopback, Trust::Private, Trust::Any].map(|t| t.covers(peer));
            assert_eq!(admitted, expected, "{peer}");
        }
    }
}
