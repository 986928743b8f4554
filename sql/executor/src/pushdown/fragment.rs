//! The fragment and its encoding.

use super::KeyFilter;
use super::expr_codec::{
    get_expr, put_expr, put_exprs, put_optional, put_signature, put_type, take_byte, take_exprs,
    take_flag, take_list, take_optional, take_signature, take_slot, take_type,
};
use base::codec::CodecError;
use functions::{self, Aggregate};
use plan::batch::add_slots;
use plan::expr::{Callee, Expr, ExprKind};
use plan::pushable::CHEAP;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::tuple::{put_value, put_varint, take_value, take_varint};
use types::{Datum, Drafts, Oid, SqlType};

/// Version of the encoding.
const VERSION: u8 = 2;

/// Operators and functions whose time is in proportion to the bytes of their first argument, given a short constant as
/// the second.
const LINEAR_OPERATORS: [&str; 4] = ["~~", "!~~", "~~*", "!~~*"];
const LINEAR_FUNCTIONS: [&str; 9] = [
    "date_part",
    "date_trunc",
    "extract",
    "length",
    "lower",
    "upper",
    "substring",
    "substr",
    "abs",
];
const SHORT_BYTES: usize = 64;

/// Work to be done over rows.
#[derive(Clone, Debug)]
pub struct Fragment {
    /// Columns to decode: id, type, and what rows without the column have.
    pub columns: Vec<(u32, SqlType, Datum)>,
    /// One more slot: the row's key.
    pub with_key: bool,
    /// Over the slots.
    pub filter: Option<Expr>,
    /// Rows that are enough, of each stretch that the fragment runs over; 0: all.
    pub limit: u64,
    /// What comes out.
    pub output: Output,
    /// Slots, and the keys for which a row finds partners in the joins above. Rows with others may be left
    /// out.
    pub runtime_filters: Vec<(usize, Arc<KeyFilter>)>,
    /// Slots whose large values come out deferred.
    pub deferred: Vec<usize>,
}

/// What a fragment makes of the rows that pass.
#[derive(Clone, Debug)]
pub enum Output {
    /// These slots.
    Emit(Vec<usize>),
    /// Groups and aggregate states.
    Partial { groups: Vec<Expr>, calls: Vec<PartialCall> },
    /// These slots of the first `limit` rows by these keys: expression, descending, NULLs first.
    Top { emit: Vec<usize>, keys: Vec<(Expr, bool, bool)> },
}

impl Output {
    /// The slots that it reads.
    pub(super) fn slots(&self) -> BTreeSet<usize> {
        let mut slots = BTreeSet::new();
        match self {
            Output::Emit(emit) => slots.extend(emit),
            Output::Partial { groups, calls } => {
                let args = calls.iter().flat_map(|call| call.args.iter().chain(&call.filter));
                groups.iter().chain(args).for_each(|expr| add_slots(expr, &mut slots));
            }
            Output::Top { emit, keys } => {
                slots.extend(emit);
                keys.iter().for_each(|(key, ..)| add_slots(key, &mut slots));
            }
        }
        slots
    }
}

/// An aggregate, as far as a shard computes it.
#[derive(Clone, Debug)]
pub struct PartialCall {
    pub function: &'static Aggregate,
    pub args: Vec<Expr>,
    pub filter: Option<Expr>,
    pub ty: SqlType,
}

impl Fragment {
    /// Encodes. Types that are not built in go first: where the fragment runs, there may be no
    /// catalog.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = vec![VERSION];
        types::put_definitions(self.types(), &mut out);
        put_varint(&mut out, self.columns.len() as u64);

        // Rows that are older than a column take the value that is sent with it.
        for (id, ty, missing) in &self.columns {
            put_varint(&mut out, u64::from(*id));
            put_type(&mut out, *ty);
            put_value(&mut out, missing);
        }

        out.push(u8::from(self.with_key));
        put_optional(&mut out, self.filter.as_ref());
        put_varint(&mut out, self.limit);

        put_output(&mut out, &self.output);

        // A node that does not know these does not read on.
        if !self.runtime_filters.is_empty() || !self.deferred.is_empty() {
            put_varint(&mut out, self.runtime_filters.len() as u64);
            for (slot, keys) in &self.runtime_filters {
                put_varint(&mut out, *slot as u64);
                keys.put(&mut out);
            }
        }
        if !self.deferred.is_empty() {
            put_slots(&mut out, &[]);
            put_slots(&mut out, &self.deferred);
        }

        out
    }

    /// Calls `f` on each of its expressions and on all below them.
    fn visit(&self, f: &mut dyn FnMut(&Expr)) {
        self.filter.iter().for_each(|filter| filter.visit(f));

        match &self.output {
            Output::Emit(_) => {}
            Output::Top { keys, .. } => keys.iter().for_each(|(key, ..)| key.visit(f)),
            Output::Partial { groups, calls } => {
                let args = calls.iter().flat_map(|call| call.args.iter().chain(&call.filter));
                groups.iter().chain(args).for_each(|expr| expr.visit(f));
            }
        }
    }

    /// True if a single row may take long: it calls more than comparisons and arithmetic.
    pub(super) fn is_costly(&self) -> bool {
        let mut is_costly = false;
        self.visit(&mut |expr| {
            is_costly |= match &expr.kind {
                ExprKind::Call(Callee::Operator(op), _) | ExprKind::AnyAll { op, .. } => {
                    !CHEAP.contains(&op.symbol)
                }
                ExprKind::Call(Callee::Function(_), _) => true,
                _ => false,
            };
        });
        is_costly
    }

    /// True if it can do without the keys of its rows, and need not stop among some thousands of them.
    pub(super) fn takes_blocks(&self) -> bool {
        let is_short = |arg: &Expr| matches!(&arg.kind, ExprKind::Const(value) if !matches!(value, Datum::Text(text) if text.len() > SHORT_BYTES));
        let mut is_quick = true;
        self.visit(&mut |expr| {
            is_quick &= match &expr.kind {
                ExprKind::Call(Callee::Operator(op), args)
                    if LINEAR_OPERATORS.contains(&op.symbol) =>
                {
                    args.iter().skip(1).all(is_short)
                }
                ExprKind::Call(Callee::Operator(op), _) | ExprKind::AnyAll { op, .. } => {
                    CHEAP.contains(&op.symbol)
                }
                // `substring(text, text)` takes a regular expression.
                ExprKind::Call(Callee::Function(function), _) => {
                    LINEAR_FUNCTIONS.contains(&function.name)
                        && function.args.get(1) != Some(&types::oid::TEXT)
                }
                ExprKind::Const(value) => !functions::is_large(value),
                _ => true,
            };
        });
        is_quick && !self.with_key && (self.limit == 0 || matches!(self.output, Output::Top { .. }))
    }

    /// True if it should not travel to the shards: see [`LocalFragment`](super::LocalFragment).
    pub(crate) fn has_huge_value(&self) -> bool {
        let mut found = false;
        self.visit(&mut |expr| {
            found |= matches!(&expr.kind, ExprKind::Const(value) if functions::is_huge(value));
        });
        found
    }

    /// The types that occur in it.
    fn types(&self) -> BTreeSet<Oid> {
        let mut out: BTreeSet<Oid> = self.columns.iter().map(|(_, ty, _)| ty.oid).collect();
        let mut note = |expr: &Expr| {
            out.insert(expr.ty.oid);

            // The types of the fields may be unknown to the shard, too.
            if let ExprKind::Row(row_type, _) = &expr.kind {
                out.extend(row_type.fields.iter().map(|field| field.ty.oid));
            }
        };

        self.visit(&mut note);
        out
    }

    /// Decodes. It has to run with the drafts of types that come with it.
    pub fn decode(bytes: &[u8]) -> Result<(Fragment, Drafts), CodecError> {
        let rest = &mut &bytes[..];

        // A node with another version of the program may encode fragments in another way.
        if take_byte(rest)? != VERSION {
            return Err(CodecError("fragment version"));
        }
        let drafts = types::take_definitions(rest)?;
        Ok((drafts.apply(|| Fragment::take(rest))?, drafts))
    }

    /// Reads what follows the definitions of types.
    fn take(rest: &mut &[u8]) -> Result<Fragment, CodecError> {
        let columns = take_list(rest, take_column)?;
        let with_key = take_flag(rest)?;
        let filter = take_optional(rest)?;
        let limit = take_varint(rest)?;

        // The row's key is one more slot, behind the columns.
        let width = columns.len() + usize::from(with_key);

        let output = take_output(rest, width)?;
        let runtime_filters = take_runtime_filters(rest, columns.len())?;

        // Release 0.3.1 first lists the slots whose content it does not need. It gets their values all the same.
        if !rest.is_empty() {
            take_slots(rest, columns.len())?;
        }
        let deferred = if rest.is_empty() { Vec::new() } else { take_slots(rest, columns.len())? };
        Ok(Fragment { columns, with_key, filter, limit, output, runtime_filters, deferred })
    }
}

/// The id and the type of a column, and what rows without it have.
fn take_column(rest: &mut &[u8]) -> Result<(u32, SqlType, Datum), CodecError> {
    Ok((take_varint(rest)? as u32, take_type(rest)?, take_value(rest)?))
}

/// The keys that joins want, for slots below `width`; a node that knows none sends nothing.
fn take_runtime_filters(
    rest: &mut &[u8],
    width: usize,
) -> Result<Vec<(usize, Arc<KeyFilter>)>, CodecError> {
    if rest.is_empty() {
        return Ok(Vec::new());
    }
    take_list(rest, |rest| Ok((take_slot(rest, width)?, Arc::new(KeyFilter::take(rest)?))))
}

// What comes out of a fragment, as bytes.

const EMIT: u8 = 0;
const PARTIAL: u8 = 1;
const TOP: u8 = 2;

/// What comes out; `width`: how many slots there are.
fn take_output(rest: &mut &[u8], width: usize) -> Result<Output, CodecError> {
    Ok(match take_byte(rest)? {
        EMIT => Output::Emit(take_slots(rest, width)?),
        TOP => {
            let emit = take_slots(rest, width)?;
            Output::Top { emit, keys: take_list(rest, take_sort_key)? }
        }
        PARTIAL => {
            let groups = take_exprs(rest)?;
            Output::Partial { groups, calls: take_list(rest, take_call)? }
        }
        _ => return Err(CodecError("fragment: kind of output")),
    })
}

fn put_output(out: &mut Vec<u8>, output: &Output) {
    match output {
        Output::Emit(slots) => {
            out.push(EMIT);
            put_slots(out, slots);
        }
        // `SELECT count(*) … GROUP BY a`: the shard aggregates its own rows.
        Output::Partial { groups, calls } => {
            out.push(PARTIAL);
            put_exprs(out, groups);
            put_varint(out, calls.len() as u64);
            for call in calls {
                put_signature(out, call.function.name, call.function.args);
                put_exprs(out, &call.args);
                put_optional(out, call.filter.as_ref());
                put_type(out, call.ty);
            }
        }
        // `ORDER BY a LIMIT 5`: the shard sends its first rows in this order.
        Output::Top { emit, keys } => {
            out.push(TOP);
            put_slots(out, emit);
            put_varint(out, keys.len() as u64);
            for (key, desc, nulls_first) in keys {
                put_expr(out, key);
                out.extend([u8::from(*desc), u8::from(*nulls_first)]);
            }
        }
    }
}

pub(super) fn put_slots(out: &mut Vec<u8>, slots: &[usize]) {
    put_varint(out, slots.len() as u64);
    slots.iter().for_each(|slot| put_varint(out, *slot as u64));
}

/// Slots below `width`.
pub(super) fn take_slots(rest: &mut &[u8], width: usize) -> Result<Vec<usize>, CodecError> {
    take_list(rest, |rest| take_slot(rest, width))
}

/// An expression, whether it is descending, and whether NULLs come first.
fn take_sort_key(rest: &mut &[u8]) -> Result<(Expr, bool, bool), CodecError> {
    Ok((get_expr(rest)?, take_flag(rest)?, take_flag(rest)?))
}

pub(super) fn take_call(rest: &mut &[u8]) -> Result<PartialCall, CodecError> {
    Ok(PartialCall {
        function: take_aggregate(rest)?,
        args: take_exprs(rest)?,
        filter: take_optional(rest)?,
        ty: take_type(rest)?,
    })
}

fn take_aggregate(rest: &mut &[u8]) -> Result<&'static Aggregate, CodecError> {
    let (name, args) = take_signature(rest)?;
    let found = functions::aggregates(&name).iter().find(|a| a.args == args.as_slice());
    found.copied().ok_or(CodecError("fragment: unknown aggregate"))
}
