//! Finds the Linux control groups that limit the process, in version 1 or 2.

use std::path::{Path, PathBuf};

/// Gives the text of a file, which is empty if there is none.
pub(crate) type Read<'a> = &'a dyn Fn(&Path) -> String;

pub(crate) fn read_file(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap_or_default()
}

/// The folders of the process's group for a controller, and of all groups above it, whose limits bind it too.
pub(crate) fn folders(controller: &str, read: Read<'_>) -> Vec<PathBuf> {
    let groups = read("/proc/self/cgroup".as_ref());
    let mounts = read("/proc/self/mountinfo".as_ref());
    mounts
        .lines()
        .filter_map(|mount| folders_of_mount(mount, &groups, controller))
        .flatten()
        .collect()
}

/// `None` if this line of `mountinfo` does not mount the controller's groups.
fn folders_of_mount(mount: &str, groups: &str, controller: &str) -> Option<Vec<PathBuf>> {
    let (place, kind) = mount.split_once(" - ")?;
    let (place, kind): (Vec<_>, Vec<_>) = (place.split(' ').collect(), kind.split(' ').collect());
    let (root, mount_point) = (place.get(3)?, Path::new(place.get(4)?));

    // Version 2 has one tree, whose line in `/proc/self/cgroup` names no controller.
    let has = |list: &str, controller: &str| list.split(',').any(|name| name == controller);
    let controller = match kind[..] {
        ["cgroup2", ..] => "",
        ["cgroup", _, options] if has(options, controller) => controller,
        _ => return None,
    };
    let group = groups.lines().find_map(|line| {
        let (controllers, group) = line.split_once(':')?.1.split_once(':')?;
        has(controllers, controller).then_some(Path::new(group))
    })?;

    // A container may have its own group mounted as the root.
    let below = group.strip_prefix(root).unwrap_or(Path::new(""));
    Some(below.ancestors().map(|group| mount_point.join(group)).collect())
}
