//! The data directory: whose it is and in which format.
//!
//! ```text
//! DIR/FORMAT   "sharddb data directory\nformat 4\n"
//! DIR/store/   RocksDB
//! DIR/log/     the write-ahead log, from format 6 on
//! DIR/SYNCED   how far the log was synced
//! DIR/MANIFEST_SYNCED  how far RocksDB's manifest was synced, with a checksum
//! DIR/DAMAGED  the damage that was found and is not repaired, if any
//! DIR/REPLICATED  exists while other nodes have copies of all ranges
//! DIR/temp/    temporary files of statements, which the server makes
//! ```
//!
//! Only the owner has access: the files hold all rows, and the verifiers of passwords.

use crate::{StorageError, StorageResult};
use base::Version;
use std::fs::{self, File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// The oldest format that this program opens. From the next one on, formats are [`Version`]s.
const OLDEST_FORMAT: u32 = 2;

const MARKER: &str = "FORMAT";
const MARKER_DRAFT: &str = "FORMAT.new";
const TITLE: &str = "sharddb data directory";

/// Makes sure that the directory is ours, and of a format we read; marks an empty or absent one.
/// Returns where the engine's files go.
pub(crate) fn prepare(path: &Path) -> StorageResult<PathBuf> {
    fs::create_dir_all(path).map_err(|error| unusable(path, &error))?;
    match fs::read_to_string(path.join(MARKER)) {
        Ok(marker) => drop(check(path, &marker)?),
        // A new directory, or a foreign one, which `mark` refuses.
        Err(error) if error.kind() == io::ErrorKind::NotFound => mark(path)?,
        Err(error) => return Err(unusable(&path.join(MARKER), &error)),
    }

    // The root of a volume may belong to another user. Then the mode of the store protects the data.
    if let Err(error) = make_private(path) {
        tracing::warn!(%error, "cannot restrict {} to its owner", path.display());
    }
    let store = path.join("store");
    fs::create_dir_all(&store).map_err(|error| unusable(path, &error))?;
    if let Err(error) = make_private(&store) {
        tracing::warn!(%error, "cannot restrict {} to its owner", store.display());
    }
    Ok(store)
}

/// Takes all permissions from the group and from others.
fn make_private(path: &Path) -> io::Result<()> {
    const OF_OTHERS: u32 = 0o077;
    let mode = fs::metadata(path)?.permissions().mode();
    if mode & OF_OTHERS == 0 {
        return Ok(());
    }
    fs::set_permissions(path, Permissions::from_mode(mode & !OF_OTHERS))
}

/// The format of a directory that this process has open.
pub fn format_of(path: &Path) -> StorageResult<Version> {
    let marker = fs::read_to_string(path.join(MARKER)).map_err(|error| unusable(path, &error))?;
    check(path, &marker)
}

/// Bars programs that know less than `version` from it. Returns the format, which may have been higher
/// already.
pub fn raise_format(path: &Path, version: Version) -> StorageResult<Version> {
    let format = format_of(path)?;
    if format < version {
        write_marker(path, version)?;
    }
    Ok(format.max(version))
}

fn check(path: &Path, marker: &str) -> StorageResult<Version> {
    let supported = u32::from(Version::LATEST.0);
    let mut lines = marker.lines();

    // The number means something only behind our title.
    let format = lines
        .next()
        .filter(|title| *title == TITLE)
        .and_then(|_| lines.next()?.strip_prefix("format ")?.parse::<u32>().ok());

    match format {
        // A newer program has used this directory, and this one could misread its data.
        Some(found) if found > supported => Err(StorageError::NewerFormat { found, supported }),
        Some(found) if found < OLDEST_FORMAT => {
            Err(StorageError::OlderFormat { found, oldest: OLDEST_FORMAT })
        }
        Some(found) => Ok(Version(found as u8)),
        None => Err(StorageError::ForeignDirectory(format!(
            "{} has a {MARKER} file that is not ours",
            path.display()
        ))),
    }
}

/// Marks a directory that holds nothing else.
fn mark(path: &Path) -> StorageResult<()> {
    let entries = fs::read_dir(path).map_err(|error| unusable(path, &error))?;
    for entry in entries {
        let name = entry.map_err(|error| unusable(path, &error))?.file_name();
        // File systems put lost+found into the root of a volume.
        if name != MARKER_DRAFT && name != "lost+found" {
            return Err(StorageError::ForeignDirectory(format!(
                "{} is not empty and not a data directory of sharddb: it has no file {MARKER}",
                path.display()
            )));
        }
    }
    write_marker(path, Version::FLOOR)
}

fn write_marker(path: &Path, format: Version) -> StorageResult<()> {
    replace_marker(path, format).map_err(|error| match error.kind() {
        io::ErrorKind::StorageFull => StorageError::DiskFull,
        _ => unusable(path, &error),
    })
}

/// Writes aside, syncs, renames: the marker is there whole or not at all.
fn replace_marker(path: &Path, format: Version) -> io::Result<()> {
    let draft = path.join(MARKER_DRAFT);
    let mut file = File::create(&draft)?;
    file.write_all(format!("{TITLE}\nformat {format}\n").as_bytes())?;

    // Without this sync, a crash could leave a marker that has its name but no contents.
    file.sync_all()?;
    fs::rename(&draft, path.join(MARKER))?;

    // A rename survives a crash only after a sync of the directory.
    File::open(path)?.sync_all()
}

pub(crate) fn unusable(path: &Path, error: &io::Error) -> StorageError {
    StorageError::Io(format!("cannot use data directory {}: {error}", path.display()))
}
