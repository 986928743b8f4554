//! The limit of open files, and its division among their users.
//!
//! A store that cannot open its next log file ends the process. So everything that clients can
//! open has a bound, and the bounds together leave the store its share.

mod gate;

use crate::exit::Failure;
pub(crate) use gate::{Gate, Place};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// With fewer files a node does not start.
const LIMIT_MIN: usize = 128;
/// Soft limits to ask for. The second is the most that macOS grants, whatever its hard limit says.
const LIMITS_WANTED: [u64; 2] = [1 << 20, 10_240];
/// For standard streams, listeners, the runtimes, and files that are read once.
const OWN: usize = 32;

/// The most files that each user may have open.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OpenFiles {
    /// Table files that the store keeps open. It is left as many again for its logs, for
    /// compactions, and for tables that iterators hold.
    pub(crate) tables: usize,
    /// Connections from other nodes. As many are left for those to other nodes.
    pub(crate) rpc: usize,
    pub(crate) http: usize,
    /// SQL clients that have logged in.
    pub(crate) sessions: usize,
    /// SQL clients that have not, besides those in the places of absent sessions.
    pub(crate) logins: usize,
    /// Temporary files of statements.
    pub(crate) temp: usize,
}

impl OpenFiles {
    /// Raises the soft limit of the process as far as it may, and divides it.
    pub(crate) fn claim(max_connections: usize) -> Result<OpenFiles, Failure> {
        let limit = raise_limit();
        if limit < LIMIT_MIN {
            return Err(Failure::new(format!(
                "the limit of open files is {limit}, and a node needs at least {LIMIT_MIN}"
            )));
        }

        let files = OpenFiles::divide(limit, max_connections);
        if files.sessions < max_connections {
            tracing::warn!(
                "max_connections is {} instead of {max_connections}: the limit of open files is {limit}",
                files.sessions
            );
        }
        Ok(files)
    }

    fn divide(limit: usize, max_connections: usize) -> OpenFiles {
        let store = (limit / 4).max(40);
        let shared = limit - store - OWN;
        let rpc = (shared / 16).clamp(8, 4_096);
        let http = (shared / 32).clamp(4, 1_024);
        let logins = (shared / 16).clamp(4, 4_096);

        // Temporary files get what the sessions leave, and an eighth at least.
        let rest = shared - 2 * rpc - http - logins;
        let sessions = max_connections.min(rest - shared / 8);
        OpenFiles { tables: store / 2, rpc, http, sessions, logins, temp: rest - sessions }
    }
}

/// Shells and systemd set a soft limit of 1,024, and leave it to programs to raise it. Returns the
/// limit in effect.
fn raise_limit() -> usize {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let soft = current.unwrap_or(LIMITS_WANTED[0]);
    let raised = LIMITS_WANTED
        .into_iter()
        .map(|wanted| maximum.map_or(wanted, |hard| hard.min(wanted)))
        .filter(|wanted| *wanted > soft)
        .find(|wanted| {
            setrlimit(Resource::Nofile, Rlimit { current: Some(*wanted), maximum }).is_ok()
        });
    usize::try_from(raised.unwrap_or(soft)).unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shares_fit_into_the_limit() {
        for limit in (LIMIT_MIN..5_000).chain([65_536, 1 << 20]) {
            for wanted in [0, 1, 1_000, usize::MAX] {
                let OpenFiles { tables, rpc, http, sessions, logins, temp } =
                    OpenFiles::divide(limit, wanted);
                let sum = OWN + 2 * tables + 2 * rpc + http + sessions + logins + temp;
                assert!(sum <= limit && temp > 0, "{limit}, {wanted}");
                assert!(sessions >= wanted.min(limit / 6), "{limit}, {wanted}");
            }
        }
        assert_eq!(OpenFiles::divide(2_200, 1_000).sessions, 1_000);
    }
}
