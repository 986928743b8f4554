//! Where a client comes from.

use std::fmt;
use std::net::IpAddr;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Peer {
    Host(IpAddr),
    /// A Unix-domain socket, with the user id that the kernel reports for the client.
    Local(u32),
}

impl Peer {
    pub(super) fn is_local(self) -> bool {
        matches!(self, Peer::Local(_))
    }

    /// The operating system's user that the client runs as.
    pub(super) async fn system_user(self) -> Option<String> {
        let Peer::Local(uid) = self else { return None };
        let users = tokio::fs::read("/etc/passwd").await.unwrap_or_default();
        user_name(&String::from_utf8_lossy(&users), uid).map(str::to_owned)
    }
}

/// Of several names for one id, the first counts.
fn user_name(users: &str, uid: u32) -> Option<&str> {
    let has_id = |line: &&str| line.split(':').nth(2).is_some_and(|id| id.parse() == Ok(uid));
    users.lines().filter(|line| !line.starts_with('#')).find(has_id)?.split(':').next()
}

impl From<IpAddr> for Peer {
    fn from(address: IpAddr) -> Peer {
        Peer::Host(address)
    }
}

impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Peer::Host(address) => write!(f, "{address}"),
            Peer::Local(_) => f.write_str("[local]"),
        }
    }
}
