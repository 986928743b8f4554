//! Which user of this machine is at the other end of a TCP connection.
//!
//! Loopback is shared by all users, so the address 127.0.0.1 says nothing about who is calling. But if both ends are on
//! this machine, the kernel knows the other socket too, and who owns it. Linux tells that by `sock_diag(7)`, as it does
//! to `ss -e`. Some sandboxes have only `/proc/net/tcp`, which takes milliseconds to read.
//!
//! **A socket that no process holds has no owner.** The kernel shows user 0 for one that was closed or is not accepted
//! yet, so a caller could otherwise pass for root by writing its request and hanging up.

use socket2::{Domain, Protocol, Socket, Type};
use std::io::{self, Read};
use std::net::{IpAddr, SocketAddr};
use tokio::net::TcpStream;

/// The addresses of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ends {
    pub local: SocketAddr,
    pub peer: SocketAddr,
}

/// Who is at the other end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// The user of this process, or root. Both can read the data directory anyway.
    Owner,
    /// Anybody else on this machine.
    OtherUser,
    /// A process on another machine, or in another network namespace.
    Remote,
}

impl Origin {
    /// That of a process of this machine.
    pub fn of_user(uid: u32) -> Origin {
        let is_owner = uid == 0 || uid == rustix::process::geteuid().as_raw();
        if is_owner { Origin::Owner } else { Origin::OtherUser }
    }
}

/// What the kernel says of a socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Entry {
    uid: u32,
    /// 0 unless a process holds the socket.
    inode: u64,
}

impl Ends {
    /// Fails if the connection is lost already.
    pub fn of(stream: &TcpStream) -> io::Result<Ends> {
        Ok(Ends { local: stream.local_addr()?, peer: stream.peer_addr()? })
    }

    /// Asks the kernel. A client must have had an answer first, which shows that the server has accepted.
    pub fn origin(self) -> Origin {
        let ends = self.canonical();
        let is_near = ends.peer.ip().is_loopback() || ends.peer.ip() == ends.local.ip();
        match ends.by_netlink().unwrap_or_else(|_| is_near.then(|| ends.by_proc())?) {
            Some(Entry { uid, inode: 1.. }) => Origin::of_user(uid),
            None if !is_near => Origin::Remote,
            _ => Origin::OtherUser,
        }
    }

    /// With IPv4 addresses in place of those that an IPv6 socket shows for them.
    pub(crate) fn canonical(self) -> Ends {
        Ends { local: canonical(self.local), peer: canonical(self.peer) }
    }

    /// Looks up the peer's socket. The layouts are those of `linux/netlink.h` and `linux/inet_diag.h`.
    fn by_netlink(self) -> io::Result<Option<Entry>> {
        const AF_NETLINK: i32 = 16;
        const NETLINK_SOCK_DIAG: i32 = 4;
        const SOCK_DIAG_BY_FAMILY: u16 = 20;
        const NLM_F_REQUEST: u16 = 1;
        const IPPROTO_TCP: u8 = 6;
        const TCP_LISTEN: u8 = 10;
        const REQUEST_BYTES: u32 = 72;

        let octets = |address: SocketAddr| match address.ip() {
            IpAddr::V4(own) => [&own.octets()[..], &[0; 12]].concat(),
            IpAddr::V6(own) => own.octets().to_vec(),
        };
        let family = i32::from(Domain::for_address(self.peer)) as u8;
        let request = [
            // `nlmsghdr`, without sequence number and port.
            &REQUEST_BYTES.to_ne_bytes()[..],
            &SOCK_DIAG_BY_FAMILY.to_ne_bytes(),
            &NLM_F_REQUEST.to_ne_bytes(),
            &[0; 8],
            // `inet_diag_req_v2`, for all states.
            &[family, IPPROTO_TCP, 0, 0],
            &[0xff; 4],
            // `inet_diag_sockid`, for any interface and without a cookie.
            &self.peer.port().to_be_bytes(),
            &self.local.port().to_be_bytes(),
            &octets(self.peer),
            &octets(self.local),
            &[0; 4],
            &[0xff; 8],
        ];

        // The kernel answers during the call that sends.
        let protocol = Some(Protocol::from(NETLINK_SOCK_DIAG));
        let mut socket = Socket::new(Domain::from(AF_NETLINK), Type::DGRAM, protocol)?;
        socket.set_nonblocking(true)?;
        socket.send(&request.concat())?;
        let mut answer = [0; 512];
        let length = socket.read(&mut answer)?;

        // A kernel that lacks the module for TCP answers with the same error as for an unknown socket.
        if length < 88 || answer[4..6] != SOCK_DIAG_BY_FAMILY.to_ne_bytes() {
            return Err(io::ErrorKind::NotFound.into());
        }

        // `inet_diag_msg`. If no connection fits, the kernel names a socket that listens on the peer's port.
        let word = |at: usize| u32::from_ne_bytes(std::array::from_fn(|byte| answer[at + byte]));
        Ok((answer[17] != TCP_LISTEN).then(|| Entry { uid: word(80), inode: word(84).into() }))
    }

    fn by_proc(self) -> Option<Entry> {
        let entry = |line: &str| {
            let fields: Vec<&str> = line.split_whitespace().collect();
            let [_, own, other, _, _, _, _, uid, _, inode, ..] = fields[..] else { return None };
            let is_peer =
                address_in_proc(own)? == self.peer && address_in_proc(other)? == self.local;
            is_peer.then_some(Entry { uid: uid.parse().ok()?, inode: inode.parse().ok()? })
        };
        ["/proc/net/tcp", "/proc/net/tcp6"]
            .into_iter()
            .find_map(|path| std::fs::read_to_string(path).ok()?.lines().find_map(entry))
    }
}

fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

/// Reads `0100007F:1D09`. The address is printed as words in the machine's byte order.
fn address_in_proc(text: &str) -> Option<SocketAddr> {
    let (words, port) = text.split_once(':')?;
    let mut octets = Vec::new();
    for at in (0..words.len()).step_by(8) {
        octets.extend(u32::from_str_radix(words.get(at..at + 8)?, 16).ok()?.to_ne_bytes());
    }
    let address = match <[u8; 4]>::try_from(&octets[..]) {
        Ok(short) => IpAddr::from(short),
        Err(_) => IpAddr::from(<[u8; 16]>::try_from(&octets[..]).ok()?),
    };
    Some(canonical(SocketAddr::new(address, u16::from_str_radix(port, 16).ok()?)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::net::TcpListener;

    #[tokio::test]
    async fn only_a_socket_that_a_process_holds_has_an_owner() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        assert_eq!(Ends::of(&client).unwrap().origin(), Origin::OtherUser, "it is not accepted");

        let (server, _) = listener.accept().await.unwrap();
        let ends = Ends::of(&server).unwrap();
        for ends in [ends, Ends::of(&client).unwrap()] {
            assert_eq!(ends.origin(), Origin::Owner);
            assert_eq!(ends.by_proc(), ends.by_netlink().unwrap());
        }

        let unconnected = Ends { local: "127.0.0.1:1".parse().unwrap(), peer: ends.local };
        assert_eq!(unconnected.origin(), Origin::OtherUser, "a listener is not the peer");
        let remote = Ends { peer: "192.0.2.1:1".parse().unwrap(), ..ends };
        assert_eq!(remote.origin(), Origin::Remote);

        drop(client);
        assert_eq!(ends.origin(), Origin::OtherUser, "it is closed");
    }
}
