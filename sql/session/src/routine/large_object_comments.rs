//! Shows the comments on large objects, in `pg_description` and by `obj_description`.
//!
//! Such a comment lies with its object, and a database may have millions of those. Drivers join `pg_description` whenever
//! they list columns, so that relation reads the objects only in a database that may have such comments
//! (`catalog/src/comment_notes.rs`).

use super::large_objects::failed_read;
use crate::resolve::statement_context::StatementContext;
use catalog::Oid;
use catalog::large_objects::{self as store, Address};
use executor::{ExecResult, Host, WantedRows};
use functions::FunctionEnv;
use plan::CatalogView;
use txn::Txn;
use types::Datum;

/// The OID of `pg_largeobject`, and the place of `classoid` in `pg_description`.
const CLASS: Oid = 2613;
const CLASS_COLUMN: usize = 1;

/// True if a scan of `pg_description` has to read the large objects.
pub(super) fn are_wanted(view: &StatementContext, wanted: &WantedRows<'_>) -> bool {
    let is_other = |class: &Datum| matches!(class, Datum::Oid(oid) if *oid != CLASS);
    match wanted.equal.iter().find(|(column, _)| *column == CLASS_COLUMN) {
        Some((_, classes)) if classes.iter().all(is_other) => false,
        Some((_, classes)) if classes.len() == 1 => true,
        _ => view.has_large_object_comments(),
    }
}

/// The rows of `pg_description`, with those of large objects.
pub(super) async fn descriptions(
    view: &StatementContext,
    wanted: &WantedRows<'_>,
    txn: &mut Txn,
) -> ExecResult<Vec<Vec<Datum>>> {
    let mut rows = view.rows(wanted).await?;
    let all = store::commented(txn, view.shared.database).await;
    for (oid, object) in all.map_err(|error| failed_read(error, view))? {
        let Some(comment) = object.comment else { continue };
        let row = [Datum::Oid(oid), Datum::Oid(CLASS), Datum::Int4(0), Datum::Text(comment.into())];
        rows.push(
            wanted.columns.iter().map(|at| row.get(*at).cloned().unwrap_or(Datum::Null)).collect(),
        );
    }
    Ok(rows)
}

/// `obj_description`, for a call that may mean a large object.
pub(super) async fn describe(
    view: &StatementContext,
    args: &[Datum],
    txn: &mut Txn,
) -> ExecResult<Datum> {
    let oid = match args {
        [Datum::Oid(oid)] => *oid,
        [Datum::Oid(oid), Datum::Text(class)] if &**class == "pg_largeobject" => *oid,
        [Datum::Oid(_), Datum::Text(_)] => return in_catalog(view, args),
        _ => return Ok(Datum::Null),
    };
    match in_catalog(view, args)? {
        Datum::Null => {}
        comment => return Ok(comment),
    }

    let found = store::find(txn, Address { database: view.shared.database, oid }).await;
    let comment = found.map_err(|error| failed_read(error, view))?.and_then(|own| own.comment);
    Ok(comment.map_or(Datum::Null, |comment| Datum::Text(comment.into())))
}

fn in_catalog(view: &StatementContext, args: &[Datum]) -> ExecResult<Datum> {
    Ok(view.catalog_function("obj_description", args).transpose()?.unwrap_or(Datum::Null))
}
