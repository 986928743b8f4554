//! Temporary files of statements, in the folder `temp` of the data directory.

use crate::time_slices;
use base::BoxFuture;
use executor::spill::{TempFile, TempSpace};
use rustix::io::Errno;
use std::fs::{File, Permissions};
use std::future::ready;
use std::io::{self, ErrorKind};
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use types::{SqlError, SqlResult, sqlstate};

/// Tells how many bytes must stay free.
type Reserve = Arc<dyn Fn() -> u64 + Send + Sync>;

/// The folder. Work on files runs where it delays no other session, even if the disk is slow.
pub(super) struct TempFolder {
    path: PathBuf,
    runtime: Handle,
    reserve_bytes: Reserve,
    next: AtomicU64,
    /// The share of the open files.
    files: Arc<Semaphore>,
}

/// An open file. Its end deletes it.
struct OpenFile {
    /// `None` once it is being deleted.
    file: Option<Arc<File>>,
    /// Given back when the file is closed.
    permit: Option<OwnedSemaphorePermit>,
    path: PathBuf,
    runtime: Handle,
    reserve_bytes: Reserve,
}

impl TempFolder {
    /// Creates the folder, and deletes what an earlier process has left in it.
    pub(super) fn open(
        data_dir: &Path,
        reserve_bytes: Reserve,
        files_max: usize,
        runtime: Handle,
    ) -> io::Result<Self> {
        let path = data_dir.join("temp");
        std::fs::create_dir_all(&path)?;
        // This fails where the data directory cannot be restricted either, which the store has logged.
        let _ = std::fs::set_permissions(&path, Permissions::from_mode(0o700));
        for file in std::fs::read_dir(&path)? {
            let file = file?;
            let name = file.file_name().to_string_lossy().into_owned();
            let is_ours = name.parse::<u64>().is_ok_and(|number| number.to_string() == name);
            if is_ours && file.file_type()?.is_file() {
                std::fs::remove_file(file.path())?;
            }
        }

        let files = Arc::new(Semaphore::new(files_max.min(Semaphore::MAX_PERMITS)));
        Ok(TempFolder { path, runtime, reserve_bytes, next: AtomicU64::new(1), files })
    }
}

impl TempSpace for TempFolder {
    fn create(&self) -> BoxFuture<'static, SqlResult<Arc<dyn TempFile>>> {
        let path = self.path.join(self.next.fetch_add(1, Ordering::Relaxed).to_string());
        let Ok(permit) = self.files.clone().try_acquire_owned() else {
            return Box::pin(ready(Err(failed("create", &path, &Errno::MFILE.into()))));
        };

        let (runtime, reserve_bytes) = (self.runtime.clone(), self.reserve_bytes.clone());
        apart(&self.runtime, move || {
            if takes_spare_file(&path) {
                return Err(failed("create", &path, &ErrorKind::StorageFull.into()));
            }
            let file = File::options().read(true).write(true).create_new(true).open(&path);
            let file = file.map_err(|error| failed("create", &path, &error))?;
            let (file, permit) = (Some(Arc::new(file)), Some(permit));
            let open = OpenFile { file, permit, path, runtime, reserve_bytes };
            Ok(Arc::new(open) as Arc<dyn TempFile>)
        })
    }
}

impl TempFile for OpenFile {
    fn write(&self, at: u64, bytes: Vec<u8>) -> BoxFuture<'static, SqlResult<()>> {
        let (file, path, reserve_bytes) =
            (self.file.clone(), self.path.clone(), (self.reserve_bytes)());
        apart(&self.runtime, move || {
            let written = match file {
                Some(_) if !has_room(&path, reserve_bytes) => Err(ErrorKind::StorageFull.into()),
                Some(file) => file.write_all_at(&bytes, at),
                None => Err(ErrorKind::NotFound.into()),
            };
            written.map_err(|error| failed("write to", &path, &error))
        })
    }

    fn read(&self, at: u64, len: usize) -> BoxFuture<'static, SqlResult<Vec<u8>>> {
        let (file, path) = (self.file.clone(), self.path.clone());
        let read = move || {
            let mut bytes = vec![0; len];
            let read = match file {
                Some(file) => file.read_exact_at(&mut bytes, at),
                None => Err(ErrorKind::NotFound.into()),
            };
            read.map_err(|error| failed("read from", &path, &error))?;
            Ok(bytes)
        };

        // Mostly the bytes are in memory still, and a change of threads would cost more than they do. A write
        // may have to wait for the disk longer than a cancelled statement should.
        match time_slices::is_own_thread() {
            true => Box::pin(ready(read())),
            false => apart(&self.runtime, read),
        }
    }
}

impl Drop for OpenFile {
    fn drop(&mut self) {
        let (file, path) = (self.file.take(), std::mem::take(&mut self.path));
        let permit = self.permit.take();
        // The deletion of a large file takes a while. What it leaves behind is gone at the next start.
        self.runtime.spawn_blocking(move || {
            drop((file, permit));
            if let Err(error) = std::fs::remove_file(&path) {
                tracing::warn!(%error, path = %path.display(), "a temporary file stays");
            }
        });
    }
}

/// Runs work on a file beside the threads that the sessions share.
fn apart<T: Send + 'static>(
    runtime: &Handle,
    work: impl FnOnce() -> SqlResult<T> + Send + 'static,
) -> BoxFuture<'static, SqlResult<T>> {
    let work = runtime.spawn_blocking(work);
    Box::pin(async move {
        let ended = |_| SqlError::new(sqlstate::IO_ERROR, "work on a temporary file was ended");
        work.await.map_err(ended)?
    })
}

/// Whether the disk has more than the reserve. One that cannot tell is found full by writing.
fn has_room(path: &Path, reserve_bytes: u64) -> bool {
    let free = rustix::fs::statvfs(path).map(|stat| stat.f_bavail.saturating_mul(stat.f_frsize));
    reserve_bytes == 0 || free.is_ok_and(|free| free >= reserve_bytes)
}

/// The last inodes are for the store. A file system that tells of none may not count them.
fn takes_spare_file(path: &Path) -> bool {
    let stat = path.parent().and_then(|folder| rustix::fs::statvfs(folder).ok());
    stat.is_some_and(|stat| (1..=storage::SPARE_FILES).contains(&stat.f_favail))
}

/// PostgreSQL's error for a file.
fn failed(verb: &str, path: &Path, error: &io::Error) -> SqlError {
    let (code, reason) = match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => {
            (sqlstate::DISK_FULL, "No space left on device".to_owned())
        }
        _ if Errno::from_io_error(error) == Some(Errno::MFILE) => {
            (sqlstate::INSUFFICIENT_RESOURCES, "Too many open files".to_owned())
        }
        _ => (sqlstate::IO_ERROR, error.to_string()),
    };
    let name = path.file_name().unwrap_or_default().display();
    SqlError::new(code, format!("could not {verb} temporary file \"{name}\": {reason}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files(folder: &Path) -> usize {
        std::fs::read_dir(folder.join("temp")).map_or(0, Iterator::count)
    }

    #[tokio::test]
    async fn a_file_is_there_as_long_as_it_is_used() {
        let dir = tempfile::tempdir().unwrap();
        let left = dir.path().join("temp").join("7");
        std::fs::create_dir_all(left.parent().unwrap()).unwrap();
        std::fs::write(&left, "of an earlier process").unwrap();

        let folder = TempFolder::open(dir.path(), Arc::new(|| 0), 1, Handle::current()).unwrap();
        assert_eq!(files(dir.path()), 0);
        let file = folder.create().await.unwrap();
        file.write(0, b"one".to_vec()).await.unwrap();
        file.write(3, b"two".to_vec()).await.unwrap();
        assert_eq!(file.read(2, 3).await.unwrap(), b"etw");
        assert_eq!(file.read(4, 3).await.unwrap_err().code, sqlstate::IO_ERROR);
        assert_eq!(files(dir.path()), 1);

        // The share of the open files is used up until this one is closed.
        let refused = folder.create().await.err().unwrap();
        assert_eq!(refused.code, sqlstate::INSUFFICIENT_RESOURCES);
        drop(file);
        while files(dir.path()) > 0 {
            tokio::task::yield_now().await;
        }
        folder.create().await.unwrap();
    }

    #[tokio::test]
    async fn temporary_files_leave_the_reserve_alone() {
        let dir = tempfile::tempdir().unwrap();
        let folder =
            TempFolder::open(dir.path(), Arc::new(|| u64::MAX), 1, Handle::current()).unwrap();
        let file = folder.create().await.unwrap();
        assert_eq!(file.write(0, vec![0]).await.unwrap_err().code, sqlstate::DISK_FULL);
    }
}
