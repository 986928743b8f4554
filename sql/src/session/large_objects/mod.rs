//! The functions of large objects: `lo_open`, `loread` and their kin. An object is opened for the rest of the
//! transaction, under a small number like a file.

mod opened;
mod stored;

use super::errors;
use super::functions::{int_arg, text_arg, void};
use super::transaction::Transaction;
use super::values::has_null;
use super::view::SessionView;
use crate::access::refused;
use catalog::Oid;
use catalog::acl::right;
use catalog::large_objects::{self as store, SIZE_MAX};
use executor::{ExecError, Kv};
use opened::small;
use types::{Datum, SqlError, SqlResult, sqlstate};

/// What `lo_open` is asked for.
const WRITE: i64 = 0x2_0000;
const READ: i64 = 0x4_0000;

/// Most bytes that one call reads.
const READ_MAX: u64 = 1 << 30;

/// An open object.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Open {
    oid: Oid,
    may_write: bool,
    position: u64,
}

/// True for the functions of this module.
pub(super) fn has(name: &str) -> bool {
    name.starts_with("lo_") || matches!(name, "loread" | "lowrite")
}

/// Calls a function. None of them is called with NULL.
pub(super) async fn call(
    view: &SessionView,
    name: &str,
    args: &[Datum],
    txn: &mut dyn Kv,
) -> Result<Datum, ExecError> {
    if has_null(args) {
        return Ok(Datum::Null);
    }
    let Some(transaction) = Transaction::behind(txn) else {
        return Err(errors::not_callable(name).into());
    };

    // The query of a cursor reads through another transaction, which cannot write.
    let reader = transaction.read_itself();
    let done = Objects { view, transaction: &mut *transaction }.call(name, args).await;
    if let Some(reader) = reader {
        transaction.read_through(reader);
    }
    Ok(done?)
}

struct Objects<'a> {
    view: &'a SessionView,
    transaction: &'a mut Transaction,
}

impl Objects<'_> {
    async fn call(mut self, name: &str, args: &[Datum]) -> SqlResult<Datum> {
        let number = |at: usize| int_arg(args, at);

        Ok(match name {
            "lo_creat" => Datum::Oid(self.create(0).await?),
            "lo_create" => Datum::Oid(self.create(oid_arg(args)?).await?),
            "lo_unlink" => {
                self.unlink(oid_arg(args)?).await?;

                // This tells that it has worked.
                Datum::Int4(1)
            }
            "lo_from_bytea" => Datum::Oid(self.create_from(args).await?),
            "lo_get" => Datum::Bytea(self.get(args).await?.into()),
            "lo_put" => {
                let (oid, from) = (oid_arg(args)?, offset(number(1)?)?);
                self.found(oid, right::UPDATE).await?;
                self.put(oid, from, bytes_arg(args, 2)?).await?;
                void()
            }
            "lo_open" => Datum::Int4(self.open(oid_arg(args)?, number(1)?).await?),
            "lo_close" => {
                self.close(number(0)?)?;
                Datum::Int4(0)
            }
            "loread" => Datum::Bytea(self.read_on(number(0)?, number(1)?).await?.into()),
            "lowrite" => Datum::Int4(self.write_on(number(0)?, bytes_arg(args, 1)?).await?),
            // The answer is an integer, so larger positions are errors.
            "lo_tell" => small(self.opened(number(0)?)?.position)?,
            "lo_tell64" => Datum::Int8(self.opened(number(0)?)?.position as i64),
            "lo_lseek" => small(self.seek(number(0)?, number(1)?, number(2)?).await?)?,
            "lo_lseek64" => {
                Datum::Int8(self.seek(number(0)?, number(1)?, number(2)?).await? as i64)
            }
            "lo_truncate" | "lo_truncate64" => {
                self.truncate(number(0)?, number(1)?).await?;
                Datum::Int4(0)
            }
            _ => return Err(self.no_files(name)),
        })
    }

    async fn create_from(&mut self, args: &[Datum]) -> SqlResult<Oid> {
        let oid = self.create(oid_arg(args)?).await?;
        self.put(oid, 0, bytes_arg(args, 1)?).await?;
        Ok(oid)
    }

    /// The other functions read and write files of the server.
    fn no_files(&self, name: &str) -> SqlError {
        if matches!(name, "lo_import" | "lo_export") && !self.view.is_superuser {
            return refused(format!("permission denied for function {name}"));
        }
        let message = format!("{name} with a file on the server is not supported");
        let hint = "psql's \\lo_import and \\lo_export read and write files of the client.";
        SqlError::not_supported(message).with_hint(hint)
    }

    /// `lo_get`: the bytes of an object that need not be open.
    async fn get(&mut self, args: &[Datum]) -> SqlResult<Vec<u8>> {
        // Without a place and a length, the whole object is read.
        let from = if args.len() > 1 { offset(int_arg(args, 1)?)? } else { 0 };
        let length = if args.len() > 2 { offset(int_arg(args, 2)?)? } else { READ_MAX };
        let oid = oid_arg(args)?;
        let object = self.found(oid, right::SELECT).await?;
        if args.len() == 1 && object.size > READ_MAX {
            let message = "large object read request is too large";
            return Err(SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, message));
        }
        self.read(oid, &object, from, length).await
    }

    async fn truncate(&mut self, fd: i64, size: i64) -> SqlResult<()> {
        let open = self.opened(fd)?;
        check_writable(fd, open)?;
        let size = offset(size)?;
        let mut object = self.locked(open.oid).await?;
        let at = self.address(open.oid);
        let cut = store::truncate(&mut self.transaction.txn, at, &mut object, size).await;
        self.checked(cut)
    }
}

fn check_writable(fd: i64, open: Open) -> SqlResult<()> {
    if open.may_write {
        return Ok(());
    }
    let message = format!("large object descriptor {fd} was not opened for writing");
    Err(SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message))
}

/// A place in an object.
fn offset(value: i64) -> SqlResult<u64> {
    let offset = u64::try_from(value).ok().filter(|value| *value <= SIZE_MAX);
    offset.ok_or_else(|| invalid(format!("invalid large object seek target: {value}")))
}

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

pub(crate) fn missing(oid: Oid) -> SqlError {
    let message = format!("large object {oid} does not exist");
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}

fn oid_arg(args: &[Datum]) -> SqlResult<Oid> {
    match args.first() {
        Some(Datum::Oid(oid)) => Ok(*oid),
        _ => text_arg(args, 0).map(|_| 0),
    }
}

fn bytes_arg(args: &[Datum], at: usize) -> SqlResult<&[u8]> {
    match args.get(at) {
        Some(Datum::Bytea(bytes)) => Ok(bytes),
        _ => Err(SqlError::internal("an argument of bytes is missing")),
    }
}
