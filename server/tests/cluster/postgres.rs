//! A PostgreSQL 15 of the test's own: on a free port, in a temporary directory, gone at the end.

use crate::common::{PATIENCE, free_ports};
use rustix::process::{Pid, Signal, kill_process};
use std::os::unix::fs::chown;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// The running server.
pub(crate) struct Postgres {
    pub(crate) port: u16,
    server: Child,
    /// Removed after the server has ended.
    _dir: TempDir,
}

impl Postgres {
    /// Starts one. `None` when PostgreSQL 15 is not installed.
    pub(crate) fn start() -> Option<Postgres> {
        programs().map(|programs| Postgres::start_from(&programs))
    }

    /// Starts PostgreSQL 18, if `PG18_BIN` names the folder of its programs.
    pub(crate) fn start_18() -> Option<Postgres> {
        std::env::var_os("PG18_BIN").map(|programs| Postgres::start_from(Path::new(&programs)))
    }

    /// Starts the version whose programs are in this folder.
    pub(crate) fn start_from(programs: &Path) -> Postgres {
        Postgres::start_with_args(programs, &[])
    }

    /// The same with further arguments of the server.
    pub(crate) fn start_with_args(programs: &Path, args: &[&str]) -> Postgres {
        let dir = tempfile::tempdir().expect("temporary directory");
        let data = dir.path().join("data");
        let user = user();
        if let Some((uid, gid)) = user {
            chown(dir.path(), Some(uid), Some(gid)).expect("the directory is ours");
        }

        let mut initdb = command(&programs.join("initdb"), user);
        initdb.arg("-D").arg(&data).args(["-U", "postgres", "-A", "trust", "-N"]);
        // Order by bytes, and yet upper and lower case for all letters.
        initdb.args(["-E", "UTF8", "--locale=C", "--lc-ctype=C.UTF-8"]);
        let made = initdb.output().expect("initdb runs");
        assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));

        let [port, ..] = free_ports();
        let mut server = command(&programs.join("postgres"), user);
        server.arg("-D").arg(&data).args(["-p", &port.to_string()]).args(args);
        for setting in [
            "listen_addresses=127.0.0.1",
            "unix_socket_directories=",
            "fsync=off",
            "wal_level=logical",
            "max_prepared_transactions=10",
        ] {
            server.args(["-c", setting]);
        }
        let server = server.spawn().expect("postgres starts");
        let postgres = Postgres { port, server, _dir: dir };
        postgres.wait(programs);
        postgres
    }

    /// Where clients find it.
    pub(crate) fn url(&self) -> String {
        format!("postgresql://postgres@127.0.0.1:{}/postgres", self.port)
    }

    fn wait(&self, programs: &Path) {
        let start = Instant::now();
        let is_ready = || {
            let mut ask = Command::new(programs.join("pg_isready"));
            ask.args(["-q", "-h", "127.0.0.1", "-p", &self.port.to_string()]);
            ask.status().is_ok_and(|status| status.success())
        };
        while !is_ready() {
            assert!(start.elapsed() < PATIENCE, "PostgreSQL does not answer");
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        // SIGQUIT makes it end at once, with all its processes.
        let pid = i32::try_from(self.server.id()).ok().and_then(Pid::from_raw);
        let is_told = pid.is_some_and(|pid| kill_process(pid, Signal::QUIT).is_ok());
        if !is_told {
            let _ = self.server.kill();
        }
        let _ = self.server.wait();
    }
}

/// Where the programs of PostgreSQL 15 are: on the path, or where Debian has them.
pub(crate) fn programs() -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let on_path =
        std::env::split_paths(&path).filter_map(|dir| dir.join("initdb").canonicalize().ok());
    let on_path = on_path.filter_map(|initdb| initdb.parent().map(Path::to_owned));
    on_path.chain([PathBuf::from("/usr/lib/postgresql/15/bin")]).find(|dir| {
        let version = Command::new(dir.join("postgres")).arg("--version").output();
        version.is_ok_and(|output| String::from_utf8_lossy(&output.stdout).contains(") 15."))
    })
}

/// PostgreSQL refuses to run as root: then the user that its package has made runs it.
fn user() -> Option<(u32, u32)> {
    if !rustix::process::geteuid().is_root() {
        return None;
    }
    let users = std::fs::read_to_string("/etc/passwd").expect("a list of users");
    let entry = users.lines().find(|line| line.starts_with("postgres:"));
    let mut ids = entry.expect("a user postgres").split(':').skip(2).map(str::parse);
    let mut id = || ids.next().expect("an id").expect("a number");
    Some((id(), id()))
}

fn command(program: &Path, user: Option<(u32, u32)>) -> Command {
    let mut command = Command::new(program);
    if let Some((uid, gid)) = user {
        command.uid(uid).gid(gid);
    }
    // Not where a user without rights may not look.
    command.current_dir("/").stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command
}
