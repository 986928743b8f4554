//! The directory that a migration makes. No node starts on it before it is whole.
//!
//! The data is written to a folder inside it, since the directory itself may be the root of a volume.
//! A node refuses a directory that holds anything but lacks the marker `FORMAT`. So the marker of the
//! inner folder is hidden during the work, and is the last file to move up.

use crate::exit::Failure;
use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Component, Path, PathBuf};

const DRAFT: &str = "unfinished-migration";
const MARKER: &str = "FORMAT";
const HIDDEN_MARKER: &str = "FORMAT.unfinished";

/// Dropping it removes what is unfinished.
pub(super) struct NewDirectory {
    path: PathBuf,
    draft: PathBuf,
}

impl NewDirectory {
    /// Takes a directory that is empty or absent, and lies in none of the old ones.
    pub(super) fn begin(path: &Path, old: &[PathBuf]) -> Result<NewDirectory, Failure> {
        let shown = path.display();
        let failed = |error| unusable(path, &error);
        let path = &resolved(path).map_err(failed)?;
        let is_inside = |old: &&PathBuf| old.canonicalize().is_ok_and(|old| path.starts_with(old));
        if let Some(old) = old.iter().find(is_inside) {
            let old = old.display();
            return Err(Failure::new(format!("{shown} is within {old}, which must stay as it is")));
        }

        let draft = path.join(DRAFT);
        if draft.exists() {
            return Err(Failure::new(format!(
                "{shown} holds a migration that runs or was interrupted: empty it to begin again"
            )));
        }
        fs::create_dir_all(path).map_err(failed)?;
        for entry in fs::read_dir(path).map_err(failed)? {
            // File systems put lost+found into the root of a volume.
            if entry.map_err(failed)?.file_name() != "lost+found" {
                return Err(Failure::new(format!("{shown} is not empty")));
            }
        }

        // Of two migrations that begin at once, one fails here.
        DirBuilder::new().mode(0o700).create(&draft).map_err(failed)?;
        sync(path).map_err(failed)?;
        Ok(NewDirectory { path: path.to_owned(), draft })
    }

    /// The data directory of the node that loads.
    pub(super) fn draft(&self) -> &Path {
        &self.draft
    }

    /// To be called once that node has started, before anything is loaded.
    pub(super) fn hide_marker(&self) -> Result<(), Failure> {
        let hidden = fs::rename(self.draft.join(MARKER), self.draft.join(HIDDEN_MARKER));
        hidden.and_then(|()| sync(&self.draft)).map_err(|error| unusable(&self.path, &error))
    }

    /// To be called when everything is loaded and the node has ended.
    pub(super) fn finish(self) -> Result<(), Failure> {
        self.move_up().map_err(|error| unusable(&self.path, &error))
    }

    fn move_up(&self) -> io::Result<()> {
        // A node that raises the format writes the marker anew.
        if self.draft.join(MARKER).exists() {
            fs::rename(self.draft.join(MARKER), self.draft.join(HIDDEN_MARKER))?;
        }
        for entry in fs::read_dir(&self.draft)?.collect::<io::Result<Vec<_>>>()? {
            if entry.file_name() != HIDDEN_MARKER {
                fs::rename(entry.path(), self.path.join(entry.file_name()))?;
            }
        }

        // After a loss of power, the marker must not be there without the rest.
        sync(&self.path)?;
        fs::rename(self.draft.join(HIDDEN_MARKER), self.path.join(MARKER))?;
        fs::remove_dir(&self.draft)?;
        sync(&self.path)
    }
}

impl Drop for NewDirectory {
    fn drop(&mut self) {
        // What cannot be removed is refused by the next migration, and by nodes.
        let _ = fs::remove_dir_all(&self.draft);
    }
}

/// The path without symbolic links and `..`, although its end may not exist yet.
fn resolved(path: &Path) -> io::Result<PathBuf> {
    let mut resolved = PathBuf::new();
    for part in std::path::absolute(path)?.components() {
        if part == Component::ParentDir {
            resolved.pop();
        } else {
            resolved.push(part);
            resolved = resolved.canonicalize().unwrap_or(resolved);
        }
    }
    Ok(resolved)
}

fn sync(folder: &Path) -> io::Result<()> {
    File::open(folder)?.sync_all()
}

fn unusable(path: &Path, error: &io::Error) -> Failure {
    Failure::new(format!("cannot use {}: {error}", path.display()))
}
