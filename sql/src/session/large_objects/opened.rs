//! Large objects that are open: reading and writing goes on where the last call has stopped.

use super::{Objects, Open, READ, WRITE, check_writable, invalid, offset};
use catalog::Oid;
use catalog::acl::right;
use types::{Datum, SqlError, SqlResult, sqlstate};

impl Objects<'_> {
    pub(super) fn close(&self, fd: i64) -> SqlResult<()> {
        self.opened(fd)?;

        // The next `lo_open` may use the number again.
        self.view.shared.large_objects.lock()[fd as usize] = None;
        Ok(())
    }

    /// Reads from where an open object stands, and moves it on.
    pub(super) async fn read_on(&mut self, fd: i64, length: i64) -> SqlResult<Vec<u8>> {
        let open = self.opened(fd)?;

        // `lo_open` has checked the privileges.
        let object = self.found(open.oid, 0).await?;

        // PostgreSQL takes a negative length for 0.
        let length = offset(length.max(0))?;
        let bytes = self.read(open.oid, &object, open.position, length).await?;
        self.keep(fd, open.moved_on(bytes.len()));
        Ok(bytes)
    }

    /// Writes where an open object stands, and moves it on.
    pub(super) async fn write_on(&mut self, fd: i64, bytes: &[u8]) -> SqlResult<i32> {
        let open = self.opened(fd)?;
        check_writable(fd, open)?;
        self.put(open.oid, open.position, bytes).await?;
        self.keep(fd, open.moved_on(bytes.len()));
        Ok(bytes.len() as i32)
    }

    pub(super) async fn open(&mut self, oid: Oid, mode: i64) -> SqlResult<i32> {
        let may_write = mode & WRITE != 0;
        if mode & (READ | WRITE) == 0 {
            return Err(invalid(format!("invalid flags for opening a large object: {mode}")));
        }

        // Who writes may read as well.
        let wanted = if may_write { right::SELECT | right::UPDATE } else { right::SELECT };
        self.found(oid, wanted).await?;
        let mut all = self.view.shared.large_objects.lock();

        // As with files, the smallest free number is used.
        let fd = all.iter().position(Option::is_none).unwrap_or(all.len());
        if fd == all.len() {
            all.push(None);
        }
        all[fd] = Some(Open { oid, may_write, position: 0 });
        Ok(fd as i32)
    }

    pub(super) fn opened(&self, fd: i64) -> SqlResult<Open> {
        let all = self.view.shared.large_objects.lock();
        let open = usize::try_from(fd).ok().and_then(|fd| all.get(fd).copied().flatten());
        open.ok_or_else(|| {
            let message = format!("invalid large-object descriptor: {fd}");
            SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
        })
    }

    fn keep(&self, fd: i64, open: Open) {
        if let Some(slot) = self.view.shared.large_objects.lock().get_mut(fd as usize) {
            *slot = Some(open);
        }
    }

    pub(super) async fn seek(&mut self, fd: i64, by: i64, whence: i64) -> SqlResult<u64> {
        let mut open = self.opened(fd)?;

        // The numbers are those of `lseek`: from the start, from here, from the end.
        let from = match whence {
            0 => 0,
            1 => open.position as i64,
            2 => self.found(open.oid, 0).await?.size as i64,
            _ => return Err(invalid(format!("invalid whence setting: {whence}"))),
        };

        open.position = offset(from.saturating_add(by))?;
        self.keep(fd, open);
        Ok(open.position)
    }
}

impl Open {
    /// The same object after so many bytes were read or written.
    fn moved_on(self, bytes: usize) -> Open {
        Open { position: self.position + bytes as u64, ..self }
    }
}

/// A place for functions that answer it with 32 bits.
pub(super) fn small(value: u64) -> SqlResult<Datum> {
    i32::try_from(value).map(Datum::Int4).map_err(|_| {
        let message = "lo_lseek result out of range for large-object descriptor";
        SqlError::new(sqlstate::NUMERIC_VALUE_OUT_OF_RANGE, message)
    })
}
