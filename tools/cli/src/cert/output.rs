//! Writes certificates and keys.

use crate::exit::Failure;
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// Who may read a file, as its mode.
#[derive(Clone, Copy)]
pub(super) enum Access {
    Public = 0o644,
    Private = 0o600,
}

/// Writes a file, and makes its folder. A node that reloads sees the old file or the whole new one.
pub(super) fn write(path: &Path, bytes: &[u8], access: Access) -> Result<(), Failure> {
    let draft = path.with_extension(format!("new{:08x}", rand::random::<u32>()));
    let replace = || -> io::Result<()> {
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        let mut file =
            OpenOptions::new().write(true).create_new(true).mode(access as u32).open(&draft)?;
        file.write_all(bytes)?;
        file.sync_all()?;
        fs::rename(&draft, path)
    };

    replace().map_err(|error| {
        // The draft may never have been made.
        let _ = fs::remove_file(&draft);
        Failure::new(format!("cannot write {}: {error}", path.display()))
    })
}
