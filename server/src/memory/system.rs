//! What the operating system and jemalloc say: how much memory the process may have, and how much it has.

use crate::control_groups::{self, Read};
use std::ffi::CString;
use tikv_jemalloc_ctl::{Access, Name, arenas, epoch, stats};

/// The memory of the process, in bytes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Usage {
    /// Blocks that are in use, RocksDB's too. They may not have been touched yet.
    pub(super) allocated: usize,
    /// Pages that the system cannot take back: also stacks, and freed pages that jemalloc keeps.
    pub(super) resident: usize,
}

/// Whether freed pages are given back to the system before a measurement.
#[derive(Clone, Copy, Debug)]
pub(super) enum Purge {
    Never,
    /// If there are more bytes of them than this.
    Above(usize),
}

pub(super) fn usage(purge: Purge) -> Usage {
    // The statistics are those of the last epoch.
    let _ = epoch::advance();
    let read = |bytes: tikv_jemalloc_ctl::Result<usize>| bytes.unwrap_or(0);
    let in_use = read(stats::active::read()) + read(stats::metadata::read());
    let freed = read(stats::resident::read()).saturating_sub(in_use);

    if matches!(purge, Purge::Above(bytes) if freed > bytes) {
        // An arena that was never used has no such setting.
        for arena in 0..arenas::narenas::read().unwrap_or(0) {
            purge_arena(arena);
        }
        return usage(Purge::Never);
    }

    let resident = resident().unwrap_or(in_use + freed);
    Usage { allocated: read(stats::allocated::read()), resident }
}

/// Anonymous resident bytes, if the system tells.
pub(super) fn resident() -> Option<usize> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    number_of(&status, "RssAnon:").map(|kilobytes| kilobytes << 10)
}

/// Allocations since the start, RocksDB's too. A thread's cache reports its share late.
#[expect(unsafe_code, reason = "the crate has no typed names for the statistics of arenas")]
pub(super) fn allocations() -> u64 {
    let _ = epoch::advance();

    // The index 4096 stands for all arenas.
    let names = [c"stats.arenas.4096.small.nrequests", c"stats.arenas.4096.large.nrequests"];
    // SAFETY: both are of the type `uint64_t`, and any thread may read them.
    let read = |name| unsafe { Name::<u64>::from_c_str(name) }.ok()?.read().ok();
    names.into_iter().filter_map(read).sum()
}

/// An arena gives all its freed pages back when their time to stay is set to 0.
#[expect(unsafe_code, reason = "the crate has no typed name for the settings of one arena")]
fn purge_arena(arena: u32) -> Option<()> {
    let name = CString::new(format!("arena.{arena}.dirty_decay_ms")).ok()?;
    let default = c"arenas.dirty_decay_ms";

    // SAFETY: both settings are of the type `ssize_t`, and any thread may read and write them.
    let (decay, default) = unsafe {
        (Name::<isize>::from_c_str(&name).ok()?, Name::<isize>::from_c_str(default).ok()?)
    };
    let before = default.read().ok()?;
    decay.write(0).ok()?;
    decay.write(before).ok()
}

/// The bytes beyond which the process is killed or throttled: the least of the machine's memory and the limits of its
/// control groups. `None` if the system does not tell.
pub(super) fn memory_limit() -> Option<usize> {
    limit_by(&control_groups::read_file)
}

pub(super) fn limit_by(read: Read<'_>) -> Option<usize> {
    let machine = number_of(&read("/proc/meminfo".as_ref()), "MemTotal:").map(|kb| kb << 10);

    // `max` is no number, and so no limit.
    let limits = control_groups::folders("memory", read).into_iter().flat_map(|folder| {
        let file = |name: &str| read(&folder.join(name));
        [
            file("memory.max").trim().parse().ok(),
            file("memory.high").trim().parse().ok(),
            file("memory.limit_in_bytes").trim().parse().ok(),
            // Version 1 also tells of the groups that a container cannot see.
            number_of(&file("memory.stat"), "hierarchical_memory_limit"),
        ]
    });
    limits.chain([machine]).flatten().min()
}

/// The number behind a name, in a text with one name a line.
pub(super) fn number_of(text: &str, name: &str) -> Option<usize> {
    let rest = text.lines().find_map(|line| line.strip_prefix(name))?;
    rest.split_whitespace().next()?.parse().ok()
}
