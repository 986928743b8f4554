//! The functions of large objects: `lo_open`, `loread` and their kin. An object is opened for the rest of the
//! transaction, under a small number like a file.

use super::functions::{int_arg, text_arg, void};
use crate::access::{acl_value, has_large_object_privilege, history, refused};
use crate::common::values::has_null;
use crate::execute::pins;
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use crate::state::session_state::OpenLargeObject;
use crate::transaction::Transaction;
use catalog::acl::{AclKind, held, right};
use catalog::large_objects::{Address, LargeObject, Piece, Place, SIZE_MAX};
use catalog::{CatalogError, Oid, large_objects as store};
use executor::host::WantedRows;
use executor::{ExecError, TxnOwner};
use std::sync::Arc;
use txn::{CursorView, Isolation, Txn, ViewScope};
use types::{Datum, SqlError, SqlResult, sqlstate};

/// What `lo_open` is asked for.
const WRITE: i64 = 0x2_0000;
const READ: i64 = 0x4_0000;

/// Most bytes that one call reads.
const READ_MAX: u64 = 1 << 30;

/// True for the functions of this module.
pub(crate) fn has(name: &str) -> bool {
    name.starts_with("lo_") || matches!(name, "loread" | "lowrite" | "has_largeobject_privilege")
}

/// Calls a function. None of them is called with NULL.
pub(super) async fn call(
    view: &StatementContext,
    name: &str,
    args: &[Datum],
    txn: &mut dyn TxnOwner,
) -> Result<Datum, ExecError> {
    if has_null(args) {
        return Ok(Datum::Null);
    }
    let Some(transaction) = Transaction::behind(txn) else {
        return Err(errors::not_callable(name).into());
    };

    // Like any volatile function, these see the writes that are hidden from their query.
    let mut nested;
    let transaction = match transaction.txn.hides_some() {
        true => {
            nested = ViewScope::function(transaction, true);
            &mut *nested
        }
        false => transaction,
    };
    Ok(Objects { view, transaction }.call(name, args).await?)
}

/// Some columns of `pg_largeobject_metadata`, as the statement sees them.
pub(super) async fn metadata(
    view: &StatementContext,
    columns: &[usize],
    txn: &mut Txn,
) -> Result<Vec<Vec<Datum>>, ExecError> {
    let all = store::all(txn, view.shared.database).await.map_err(|e| failed_read(e, view))?;

    let row = |(oid, object): (Oid, LargeObject)| {
        let row = [Datum::Oid(oid), Datum::Oid(object.owner), acl_value(view, object.acl.as_ref())];
        columns.iter().map(|at| row.get(*at).cloned().unwrap_or(Datum::Null)).collect()
    };
    Ok(all.into_iter().map(row).collect())
}

/// The next rows of `pg_largeobject`. `resume` tells where they begin, and then where further ones do.
pub(super) async fn pieces(
    view: &StatementContext,
    wanted: &WantedRows<'_>,
    resume: &mut Option<Place>,
    txn: &mut Txn,
) -> Result<Vec<Vec<Datum>>, ExecError> {
    let as_oid = |value: &Datum| if let Datum::Oid(oid) = value { Some(*oid) } else { None };
    let keys = wanted.equal.iter().find(|(column, _)| *column == 0);
    let oids: Option<Vec<Oid>> = keys.and_then(|(_, values)| values.iter().map(as_oid).collect());

    // The first wanted place from one on.
    let skip_to = |place: Place| match &oids {
        Some(oids) => {
            oids.iter().filter(|oid| **oid >= place.0).min().map(|oid| place.max((*oid, 0)))
        }
        None => Some(place),
    };
    let Some(from) = skip_to(resume.take().unwrap_or_default()) else { return Ok(Vec::new()) };
    let last = if oids.is_some() { from.0 } else { Oid::MAX };

    let found = store::pieces(txn, view.shared.database, from, last).await;
    let (pieces, next) = found.map_err(|error| failed_read(error, view))?;
    *resume = next.or(last.checked_add(1).map(|oid| (oid, 0))).and_then(skip_to);

    let row = |Piece { oid, number, bytes }| {
        let row = [Datum::Oid(oid), Datum::Int4(number), Datum::Bytea(bytes)];
        wanted.columns.iter().map(|at| row.get(*at).cloned().unwrap_or(Datum::Null)).collect()
    };
    Ok(pieces.into_iter().map(row).collect())
}

pub(super) fn failed_read(error: CatalogError, view: &StatementContext) -> ExecError {
    match error {
        CatalogError::Kv(error) => ExecError::from(error),
        other => errors::from_catalog(other, &view.catalog).into(),
    }
}

struct Objects<'a> {
    view: &'a StatementContext,
    transaction: &'a mut Transaction,
}

impl Objects<'_> {
    async fn call(mut self, name: &str, args: &[Datum]) -> SqlResult<Datum> {
        let number = |at: usize| int_arg(args, at);
        self.check_read_only(name, args)?;

        Ok(match name {
            "has_largeobject_privilege" => {
                let at = self.address(oid_arg(&args[args.len() - 2..])?);
                let found = store::find(&mut self.transaction.txn, at).await;
                has_large_object_privilege(self.view, args, self.checked(found)?)?
            }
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

    /// PostgreSQL 15 lets a read-only transaction change large objects.
    fn check_read_only(&self, name: &str, args: &[Datum]) -> SqlResult<()> {
        let is_strict = self.view.version.is_18() || self.view.shared.engine.catalog().is_standby();
        let mode = match name {
            _ if !self.transaction.is_read_only || !is_strict => return Ok(()),
            "lo_open" if int_arg(args, 1)? & WRITE != 0 => "INV_WRITE",
            "lo_creat" | "lo_create" | "lo_unlink" | "lo_from_bytea" | "lo_put" | "lowrite"
            | "lo_truncate" | "lo_truncate64" => "",
            _ => return Ok(()),
        };
        Err(crate::transaction::misplaced::read_only(&format!("{name}({mode})")))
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

fn check_writable(fd: i64, open: OpenLargeObject) -> SqlResult<()> {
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

pub fn missing(oid: Oid) -> SqlError {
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

// Large objects that are open: reading and writing goes on where the last call has stopped.

impl Objects<'_> {
    fn close(&mut self, fd: i64) -> SqlResult<()> {
        self.opened(fd)?;
        self.set_view(fd as usize, None);

        // The next `lo_open` may use the number again.
        self.view.shared.large_objects.lock()[fd as usize] = None;
        Ok(())
    }

    /// Reads from where an open object stands, and moves it on.
    async fn read_on(&mut self, fd: i64, length: i64) -> SqlResult<Vec<u8>> {
        let open = self.opened(fd)?;

        // PostgreSQL takes a negative length for 0.
        let length = offset(length.max(0))?;
        let (_, bytes) = self.read_opened(fd, length).await?;
        self.keep(fd, open.moved_on(bytes.len()));
        Ok(bytes)
    }

    /// The size of an open object, and bytes from where it stands. One that is only read stays as `lo_open` has found it.
    async fn read_opened(&mut self, fd: i64, length: u64) -> SqlResult<(u64, Vec<u8>)> {
        let open = self.opened(fd)?;
        let view = self.transaction.large_object_views.get(fd as usize).cloned().flatten();
        let mut earlier;
        let transaction = match &view {
            Some(view) => {
                earlier = ViewScope::cursor(&mut *self.transaction, view);
                &mut *earlier
            }
            None => &mut *self.transaction,
        };

        // `lo_open` has checked the privileges.
        let mut objects = Objects { view: self.view, transaction };
        let object = objects.found(open.oid, 0).await?;
        Ok((object.size, objects.read(open.oid, &object, open.position, length).await?))
    }

    fn set_view(&mut self, fd: usize, view: Option<CursorView>) {
        let views = &mut self.transaction.large_object_views;
        views.resize(views.len().max(fd + 1), None);
        views[fd] = view.map(Arc::new);
    }

    /// Writes where an open object stands, and moves it on.
    async fn write_on(&mut self, fd: i64, bytes: &[u8]) -> SqlResult<i32> {
        let open = self.opened(fd)?;
        check_writable(fd, open)?;
        self.put(open.oid, open.position, bytes).await?;
        self.keep(fd, open.moved_on(bytes.len()));
        Ok(bytes.len() as i32)
    }

    async fn open(&mut self, oid: Oid, mode: i64) -> SqlResult<i32> {
        let may_write = mode & WRITE != 0;
        if mode & (READ | WRITE) == 0 {
            return Err(invalid(format!("invalid flags for opening a large object: {mode}")));
        }

        // Who writes may read as well.
        let wanted = if may_write { right::SELECT | right::UPDATE } else { right::SELECT };
        self.found(oid, wanted).await?;
        let view = match may_write {
            true => None,
            false => {
                let view = self.transaction.txn.cursor_view().await;
                Some(self.checked(view.map_err(CatalogError::Kv))?)
            }
        };
        let mut all = self.view.shared.large_objects.lock();

        // As with files, the smallest free number is used.
        let fd = all.iter().position(Option::is_none).unwrap_or(all.len());
        if fd == all.len() {
            all.push(None);
        }
        all[fd] = Some(OpenLargeObject { oid, may_write, position: 0 });
        drop(all);
        self.set_view(fd, view);
        Ok(fd as i32)
    }

    fn opened(&self, fd: i64) -> SqlResult<OpenLargeObject> {
        let all = self.view.shared.large_objects.lock();
        let open = usize::try_from(fd).ok().and_then(|fd| all.get(fd).copied().flatten());
        open.ok_or_else(|| {
            let message = format!("invalid large-object descriptor: {fd}");
            SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
        })
    }

    fn keep(&self, fd: i64, open: OpenLargeObject) {
        if let Some(slot) = self.view.shared.large_objects.lock().get_mut(fd as usize) {
            *slot = Some(open);
        }
    }

    async fn seek(&mut self, fd: i64, by: i64, whence: i64) -> SqlResult<u64> {
        let mut open = self.opened(fd)?;

        // The numbers are those of `lseek`: from the start, from here, from the end.
        let from = match whence {
            0 => 0,
            1 => open.position as i64,
            2 => self.read_opened(fd, 0).await?.0 as i64,
            _ => return Err(invalid(format!("invalid whence setting: {whence}"))),
        };

        open.position = offset(from.saturating_add(by))?;
        self.keep(fd, open);
        Ok(open.position)
    }
}

impl OpenLargeObject {
    /// The same object after so many bytes were read or written.
    fn moved_on(self, bytes: usize) -> OpenLargeObject {
        OpenLargeObject { position: self.position + bytes as u64, ..self }
    }
}

/// A place for functions that answer it with 32 bits.
fn small(value: u64) -> SqlResult<Datum> {
    i32::try_from(value).map(Datum::Int4).map_err(|_| {
        let message = "lo_lseek result out of range for large-object descriptor";
        SqlError::new(sqlstate::NUMERIC_VALUE_OUT_OF_RANGE, message)
    })
}

// Large objects by their OIDs, with the rights that each call needs.

impl Objects<'_> {
    fn address(&self, oid: Oid) -> Address {
        Address { database: self.view.shared.database, oid }
    }

    fn checked<T>(&self, result: Result<T, CatalogError>) -> SqlResult<T> {
        result.map_err(|error| errors::from_catalog(error, &self.view.catalog))
    }

    /// Makes DROP ROLE wait for a transaction in which the role becomes an owner.
    async fn pin_role(&mut self) -> SqlResult<()> {
        let (shared, role) = (&self.view.shared, self.view.role);
        if role < base::layout::FIRST_USER_OID || self.transaction.changes.has_changed(role) {
            return Ok(());
        }
        Box::pin(pins::pin_dependency(shared, self.transaction, role)).await?;

        if shared.engine.catalog().current().role(role).is_none() {
            let message = format!("role {role} was concurrently dropped");
            return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
        }
        Ok(())
    }

    async fn create(&mut self, wanted: Oid) -> SqlResult<Oid> {
        self.pin_role().await?;
        let oid = match wanted {
            0 => self.view.shared.engine.new_oid(&self.view.catalog).await?,
            wanted => wanted,
        };
        let at = self.address(oid);

        // The lock keeps others from making the same object now.
        let before = store::lock(&mut self.transaction.txn, at).await;
        if self.checked(before)?.is_some() {
            return Err(duplicate(oid));
        }
        let defaults =
            self.view.catalog.role(self.view.role).map_or(&[][..], |role| &role.default_acls);
        let mut acl = defaults
            .iter()
            .find(|own| (own.database, own.kind) == (at.database, b'L'))
            .map(|own| own.acl.clone());
        acl.iter_mut().for_each(|acl| acl.sort_unstable_by_key(|item| item.grantee));
        let object = LargeObject { owner: self.view.role, acl, ..LargeObject::default() };
        store::save(&mut self.transaction.txn, at, &object);
        Ok(oid)
    }

    async fn unlink(&mut self, oid: Oid) -> SqlResult<()> {
        let object = self.locked(oid).await?;
        if !self.view.current().has(object.owner) {
            return Err(refused(format!("must be owner of large object {oid}")));
        }

        // An object that is gone cannot be read under the numbers that it was opened with.
        for slot in self.view.shared.large_objects.lock().iter_mut() {
            slot.take_if(|open| open.oid == oid);
        }
        let at = self.address(oid);
        let removed = store::remove(&mut self.transaction.txn, at, &object).await;
        self.checked(removed)
    }

    /// The object, if the role has these privileges for it.
    async fn found(&mut self, oid: Oid, wanted: u32) -> SqlResult<LargeObject> {
        let at = self.address(oid);
        let found = store::find(&mut self.transaction.txn, at).await;
        let mut object = self.checked(found)?.ok_or_else(|| missing(oid))?;

        // In the past, the owner and the privileges of now count.
        if let Some(past) = self.view.shared.past().filter(|_| wanted != 0) {
            let mut present =
                self.view.shared.engine.client().begin(Isolation::RepeatableRead, true);
            let now = store::find(&mut present, at).await;
            let now = self.checked(now)?;
            if !past.access.allows(now.as_ref().map(|now| now.owner)) {
                return Err(history::denied(&format!("large object {oid}")));
            }
            (object.owner, object.acl) =
                now.map_or((object.owner, None), |now| (now.owner, now.acl));
        }

        let acting = self.view.current();
        let default = AclKind::LargeObject.default(object.owner);
        let acl = object.acl.as_ref().unwrap_or(&default);
        if acting.is_superuser || held(acl, &|role: Oid| acting.has(role), wanted) == wanted {
            return Ok(object);
        }
        Err(refused(format!("permission denied for large object {oid}")))
    }

    async fn locked(&mut self, oid: Oid) -> SqlResult<LargeObject> {
        let at = self.address(oid);
        let found = store::lock(&mut self.transaction.txn, at).await;
        self.checked(found)?.ok_or_else(|| missing(oid))
    }

    async fn read(
        &mut self,
        oid: Oid,
        object: &LargeObject,
        from: u64,
        length: u64,
    ) -> SqlResult<Vec<u8>> {
        let at = self.address(oid);
        let length = length.min(READ_MAX).min(object.size.saturating_sub(from));

        // The pages, and their copy.
        let _reserved = types::memory::reserve(2 * length as usize)?;
        let bytes = store::read(&mut self.transaction.txn, at, object, from, length).await;
        self.checked(bytes)
    }

    async fn put(&mut self, oid: Oid, from: u64, bytes: &[u8]) -> SqlResult<()> {
        if from + bytes.len() as u64 > SIZE_MAX {
            let message = format!("invalid large object write request size: {}", bytes.len());
            return Err(invalid(message));
        }
        let mut object = self.locked(oid).await?;
        let at = self.address(oid);
        let written = store::write(&mut self.transaction.txn, at, &mut object, from, bytes).await;
        self.checked(written)?;

        let spilled = crate::load::spill_large_objects(self.transaction).await;
        spilled.map_err(|e| errors::without_values(errors::from_write(e, self.view), self.view))
    }
}

fn duplicate(oid: Oid) -> SqlError {
    let index = "pg_largeobject_metadata_oid_index";
    let message = format!("duplicate key value violates unique constraint \"{index}\"");
    SqlError::new(sqlstate::UNIQUE_VIOLATION, message)
        .with_detail(format!("Key (oid)=({oid}) already exists."))
}
