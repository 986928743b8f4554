//! How much processor time the process has used, and how much it may use.

use crate::control_groups::{self, Read};
use rustix::time::{ClockId, clock_gettime};
use std::path::PathBuf;
use std::time::Duration;

pub(crate) fn time() -> Duration {
    clock_gettime(ClockId::ProcessCPUTime).try_into().unwrap_or_default()
}

/// The present limit in thousandths of a core. An operator can change it while the process runs.
pub(crate) fn millicores() -> u32 {
    let cores = || std::thread::available_parallelism().map_or(1, |count| count.get() as u32);
    millicores_by(&control_groups::read_file).unwrap_or_else(|| 1000 * cores())
}

/// The standard library rounds a CPU limit to whole cores, but containers often have half a core. `None` outside of Linux.
fn millicores_by(read: Read<'_>) -> Option<u32> {
    let status = read("/proc/self/status".as_ref());
    let affinity = status.lines().find_map(|line| line.strip_prefix("Cpus_allowed:"))?;
    let cores: u32 = affinity.chars().filter_map(|own| own.to_digit(16)).map(u32::count_ones).sum();

    // A group without a limit has the quota `max` or -1.
    let limit = |folder: PathBuf| {
        let files = ["cpu.max", "cpu.cfs_quota_us", "cpu.cfs_period_us"];
        let text = files.map(|name| read(&folder.join(name))).join(" ");
        let mut numbers = text.split_whitespace().map(str::parse::<u64>);
        let (quota, period) = (numbers.next()?.ok()?, numbers.next()?.ok()?);
        u32::try_from((1000 * quota).checked_div(period)?).ok()
    };
    control_groups::folders("cpu", read).into_iter().filter_map(limit).chain([1000 * cores]).min()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    fn millicores(cores: u32, groups: &str, mount: &str, files: &[(&str, &str)]) -> u32 {
        let status =
            format!("Cpus_allowed:\t00000000,{:08x}\nCpus_allowed_list:\t0-3\n", (1 << cores) - 1);
        let system = [
            ("/proc/self/cgroup", groups),
            ("/proc/self/mountinfo", mount),
            ("/proc/self/status", &status),
        ];
        millicores_by(&|path| {
            let found = system.iter().chain(files).find(|(name, _)| Path::new(name) == path);
            found.map_or(String::new(), |(_, text)| text.to_string())
        })
        .expect("an affinity")
    }

    #[test]
    fn a_cpu_limit_may_be_a_fraction_of_a_core() {
        let v2 = "30 23 0:26 / /cg rw shared:4 - cgroup2 cgroup2 rw,nsdelegate";
        let own = ("/cg/a/b/cpu.max", "max 100000\n");
        assert_eq!(millicores(8, "0::/a/b\n", v2, &[own]), 8000);
        let above = |limit| [own, ("/cg/a/cpu.max", limit)];
        assert_eq!(millicores(1, "0::/a/b\n", v2, &above("50000 100000\n")), 500);
        assert_eq!(millicores(2, "0::/a/b\n", v2, &above("150000 100000\n")), 1500);
        // The affinity allows less than the quota.
        assert_eq!(millicores(2, "0::/a/b\n", v2, &above("250000 100000\n")), 2000);

        let v1 = "35 30 0:31 / /cg ro - cgroup cgroup rw,cpu,cpuacct";
        let files = [
            ("/cg/cpu.cfs_quota_us", "-1\n"),
            ("/cg/cpu.cfs_period_us", "100000\n"),
            ("/cg/x/cpu.cfs_quota_us", "3200\n"),
            ("/cg/x/cpu.cfs_period_us", "20000\n"),
        ];
        assert_eq!(millicores(1, "3:cpuset:/y\n2:cpu,cpuacct:/x\n", v1, &files), 160);
        assert_eq!(millicores(4, "2:cpu,cpuacct:/\n", v1, &files), 4000);
    }
}
