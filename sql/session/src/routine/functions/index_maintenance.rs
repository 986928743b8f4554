//! The functions that let BRIN and GIN indexes catch up with their tables. Here each write makes its entries at once, so they
//! check their arguments and find no work.

use super::{int_arg, oid_arg, void};
use crate::resolve::statement_context::StatementContext;
use catalog::{IndexMethod, Relation};
use types::{Datum, SqlError, SqlResult, sqlstate};

pub(super) fn has(name: &str) -> bool {
    name.starts_with("brin_") || name == "gin_clean_pending_list"
}

pub(super) fn call(view: &StatementContext, name: &str, args: &[Datum]) -> SqlResult<Datum> {
    // The highest block number stands for all ranges, which only summarizing takes.
    let (method, last_block, answer) = match name {
        "gin_clean_pending_list" => (IndexMethod::Gin, 0, Datum::Int8(0)),
        "brin_desummarize_range" => (IndexMethod::Brin, u32::MAX - 1, void()),
        _ => (IndexMethod::Brin, u32::MAX, Datum::Int4(0)),
    };
    let block = if args.len() > 1 { int_arg(args, 1)? } else { 0 };
    if !(0..=i64::from(last_block)).contains(&block) {
        let message = format!("block number out of range: {block}");
        return Err(SqlError::new(sqlstate::NUMERIC_VALUE_OUT_OF_RANGE, message));
    }

    let oid = oid_arg(args, 0)?;
    let Some(relation) = view.catalog.relation_by_oid(oid) else {
        return Err(SqlError::internal(format!("could not open relation with OID {oid}")));
    };
    let wrong_kind = |kind: &str| {
        let message = format!("\"{}\" is not {kind} index", relation.name());
        Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
    };
    let Relation::Index(table, _) = &relation else { return wrong_kind("an") };

    if table.is_partitioned() || table.index_by_oid(oid).is_none_or(|own| own.method != method) {
        return wrong_kind(&format!("a {}", method.name().to_uppercase()));
    }
    view.need_owner(oid)?;
    Ok(answer)
}
