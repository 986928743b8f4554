//! A writing fragment: the fragment of a locking scan, and a [`RowProgram`] for the rows that it finds.

use super::drafted::with_drafts;
use super::expr_codec::{
    get_expr, put_expr, put_exprs, take_exprs, take_flag, take_list, take_slot,
};
use super::fragment::{Fragment, put_slots, take_slots};
use super::run::{FragmentHost, damaged, sql, storage_of};
use super::wire::decode_batch;
use crate::write::fragment::RowProgram;
use base::chunks::has_references;
use base::codec::CodecError;
use base::{FragmentRun, Key, KvResult, Pushdown, RowFlow, StoredRows};
use bytes::Bytes;
use plan::batch::add_slots;
use plan::eval::{Env, SearchedArrays};
use plan::expr::{Expr, ExprKind};
use schema::Table;
use schema::large_values::with_deferred_values;
use schema::wire::Wire;
use std::collections::BTreeSet;
use types::tuple::{put_sized, put_varint, take_sized, take_varint};
use types::{Oid, Settings};

/// Its first byte, where other fragments have their version.
const KIND: u8 = 0xfd;

/// Encodes one. `settings` are those of the session.
pub(crate) fn encode_writing(
    scan: &Fragment,
    mut program: RowProgram,
    settings: &Settings,
) -> Vec<u8> {
    let mut used: BTreeSet<Oid> = scan.columns.iter().map(|(_, ty, _)| ty.oid).collect();
    for expr in program.exprs_mut() {
        expr.visit(&mut |expr: &Expr| {
            used.insert(expr.ty.oid);
            if let ExprKind::Row(row_type, _) = &expr.kind {
                used.extend(row_type.fields.iter().map(|field| field.ty.oid));
            }
        });
    }

    let mut out = vec![KIND];
    types::put_definitions(used, &mut out);
    put_sized(&mut out, &scan.encode());
    put_varint(&mut out, scan.columns.len() as u64 + 1);
    put_varint(&mut out, settings.transaction_timestamp as u64);

    put_sized(&mut out, &program.table.to_bytes());
    put_slots(&mut out, &program.emit);
    let old: Vec<usize> = program.old.iter().map(|slot| slot.map_or(0, |slot| slot + 1)).collect();
    put_slots(&mut out, &old);
    out.push(u8::from(program.is_update));
    for list in [&program.assignments, &program.generated, &program.predicates] {
        put_varint(&mut out, list.len() as u64);
        for (number, expr) in list {
            put_varint(&mut out, *number as u64);
            put_expr(&mut out, expr);
        }
    }
    put_exprs(&mut out, &program.checks);
    put_exprs(&mut out, &program.conditions);
    if let Some(bytes) = settings.inline_bytes_max {
        put_varint(&mut out, bytes.into());
    }
    out
}

/// Begins a run, if these are the bytes of a writing fragment.
pub(super) fn begin(bytes: &[u8]) -> Option<KvResult<Box<dyn FragmentRun>>> {
    bytes.strip_prefix(&[KIND]).map(start)
}

fn start(mut bytes: &[u8]) -> KvResult<Box<dyn FragmentRun>> {
    let rest = &mut bytes;
    let drafts = types::take_definitions(rest).map_err(damaged)?;
    let encoded = take_sized(rest).map_err(damaged)?;
    let (scan, filtered) = (FragmentHost.start(encoded)?, filtered_columns(encoded)?);
    let width = take_varint(rest).map_err(damaged)? as usize;
    let transaction_timestamp = take_varint(rest).map_err(damaged)? as i64;
    let program = drafts.apply(|| take_program(rest, width)).map_err(damaged)?;

    let inline_bytes_max = take_varint(rest).ok().map(|bytes| bytes as u32);
    let settings = Settings { transaction_timestamp, inline_bytes_max, ..Settings::default() };
    let run = WritingRun { scan, program, settings, filtered, left: BTreeSet::new() };
    Ok(with_drafts(Box::new(run), drafts))
}

fn filtered_columns(scan: &[u8]) -> KvResult<Vec<u32>> {
    let ((scan, _), mut slots) = (Fragment::decode(scan).map_err(damaged)?, BTreeSet::new());
    scan.filter.iter().for_each(|filter| add_slots(filter, &mut slots));
    Ok(slots.into_iter().filter_map(|slot| Some(scan.columns.get(slot)?.0)).collect())
}

/// `width`: how many slots the scan has.
fn take_program(rest: &mut &[u8], width: usize) -> Result<RowProgram, CodecError> {
    let table: Table =
        schema::record::get_field(take_sized(rest)?).map_err(|_| CodecError("fragment: table"))?;
    let emit = take_slots(rest, width)?;
    let old: Vec<_> =
        take_slots(rest, emit.len() + 1)?.iter().map(|slot| slot.checked_sub(1)).collect();
    let is_update = take_flag(rest)?;

    let mut numbered =
        |limit: usize| take_list(rest, |rest| Ok((take_slot(rest, limit)?, get_expr(rest)?)));
    let (assignments, generated) = (numbered(old.len())?, numbered(old.len())?);
    let predicates = numbered(1 << u16::BITS)?;
    let (checks, conditions) = (take_exprs(rest)?, take_exprs(rest)?);
    Ok(RowProgram {
        table,
        emit,
        old,
        is_update,
        assignments,
        generated,
        checks,
        conditions,
        predicates,
    })
}

struct WritingRun {
    scan: Box<dyn FragmentRun>,
    program: RowProgram,
    settings: Settings,
    /// The columns that the filter reads. A large value there leaves the whole statement to the session.
    filtered: Vec<u32>,
    /// Rows with references, which only the session writes.
    left: BTreeSet<Key>,
}

impl FragmentRun for WritingRun {
    fn push(&mut self, key: &[u8], value: &[u8]) -> KvResult<RowFlow> {
        if !has_references(value) {
            return self.scan.push(key, value);
        }
        self.left.insert(Key::copy_from(key));
        let is_deferred = |id| !self.filtered.contains(&id);
        let row = with_deferred_values(storage_of(key), value, is_deferred).map_err(damaged)?;
        self.scan.push(key, &row)
    }

    fn push_rows(&mut self, rows: StoredRows<'_>) -> KvResult<RowFlow> {
        if !(0..rows.len()).any(|at| has_references(rows.value(at))) {
            return self.scan.push_rows(rows);
        }
        // The fragment of a locking scan has no limit.
        (0..rows.len()).try_fold(RowFlow::Continue, |_, at| self.push(rows.key(at), rows.value(at)))
    }

    fn few_rows(&self) -> Option<usize> {
        self.scan.few_rows()
    }

    fn output_bytes(&self) -> usize {
        self.scan.output_bytes()
    }

    fn finish(self: Box<Self>) -> KvResult<Bytes> {
        let WritingRun { scan, program, settings, left, .. } = *self;
        let rows = decode_batch(&scan.finish()?).map_err(damaged)?;
        let searched = SearchedArrays::default();
        let env = Env { searched: Some(&searched), ..Env::bare(&settings) };
        program.run(&rows, &left, &env).map(Bytes::from).map_err(sql)
    }
}
