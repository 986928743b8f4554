//! The `ctid` of a row that a statement has written. RETURNING computes the key again from the row's values.

use crate::make::{function_call, int4, oid_constant};
use base::codec::Direction;
use base::layout::{PRIMARY_INDEX, index_prefix};
use functions::{EvalContext, Function, Volatility};
use plan::expr::{Callee, ColId, Expr, ExprKind};
use plan::logical::LogicalPlan;
use plan::routes::{PlaceInNamed, Routes};
use schema::descriptor::Table;
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType, oid};

/// Takes the storage id and the hash buckets, then each column's value, key type and whether it descends. Other nodes
/// do not know it, and are never sent a stable function.
static ROW_KEY: Function = Function {
    volatility: Volatility::Stable,
    ..Function::new("row_key", &[oid::ANY], oid::BYTEA, row_key)
};

fn row_key(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let malformed = || Err(SqlError::internal("a row's key has other arguments"));
    let [Datum::Oid(storage), Datum::Int4(buckets), columns @ ..] = args else {
        return malformed();
    };

    let mut key = index_prefix(*storage, PRIMARY_INDEX);
    for column in columns.chunks(3) {
        let [value, Datum::Oid(ty), Datum::Bool(descends)] = column else { return malformed() };
        let direction = if *descends { Direction::Desc } else { Direction::Asc };
        types::key::put(value, SqlType::new(*ty), direction, &mut key);
    }
    schema::buckets::insert_bucket(*buckets as u8, &mut key);
    Ok(Datum::Bytea(key.into()))
}

/// The same by the storage id and the row id, in a table with a former key.
static ROW_ID_KEY: Function = Function {
    volatility: Volatility::Stable,
    ..Function::new("row_id_key", &[oid::OID, oid::INT8], oid::BYTEA, row_id_key)
};

fn row_id_key(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<Datum> {
    let [Datum::Oid(storage), row_id] = args else {
        return Err(SqlError::internal("a row's key has other arguments"));
    };
    let mut key = index_prefix(*storage, PRIMARY_INDEX);
    schema::former_key::begin_key(row_id, 1, &mut key);
    types::key::put(row_id, SqlType::INT8, Direction::Asc, &mut key);
    Ok(Datum::Bytea(key.into()))
}

/// A row that a write gives to RETURNING.
pub(crate) struct WrittenRow<'a> {
    table: &'a Table,
    /// By their positions in that table.
    columns: &'a [ColId],
    /// If it may lie in other tables: the column that tells in which, and all of them.
    holders: Option<(ColId, Vec<&'a Arc<Table>>)>,
}

impl<'a> WrittenRow<'a> {
    /// The row with this column: a new one, or the one that ON CONFLICT has replaced.
    pub(crate) fn of(rel: &'a LogicalPlan, column: ColId) -> Option<WrittenRow<'a>> {
        let leaves = |routes: &'a Arc<Routes>| Vec::from_iter(routes.tree.leaves());
        let (target, old, holders) = match rel {
            LogicalPlan::Insert(insert) => {
                let old = insert
                    .conflict
                    .as_ref()
                    .and_then(|conflict| Some(&conflict.update.as_ref()?.old));
                (&insert.target, old, insert.placed.zip(insert.routes.as_ref().map(leaves)))
            }
            LogicalPlan::Update(update) => {
                (&update.target, None, update.placed.zip(update.moves.as_ref().map(leaves)))
            }
            LogicalPlan::Merge(merge) => {
                let holders = merge.holders.as_ref().map(|all| match &all.routes {
                    Some(routes) => leaves(routes),
                    None => all.targets.iter().map(|target| &target.table).collect(),
                });
                (&merge.target, None, Some(merge.outcome.placed).zip(holders))
            }
            _ => return None,
        };

        let columns = old.into_iter().chain([&target.new]).find(|row| row.contains(&column))?;
        Some(WrittenRow { table: &target.table, columns, holders })
    }

    /// `None` if a table that may hold it has a key of other columns.
    pub(crate) fn key(&self) -> Option<Expr> {
        let Some((placed, holders)) = &self.holders else { return self.key_in(self.table) };
        let equals = Callee::Operator(functions::operator("=", oid::OID, oid::OID)?);
        let when = |holder: &&Arc<Table>| {
            let args = vec![Expr::column(*placed, SqlType::OID), oid_constant(holder.oid)];
            Some((Expr::new(ExprKind::Call(equals, args), SqlType::BOOL), self.key_in(holder)?))
        };

        let whens = holders.iter().map(when).collect::<Option<_>>()?;
        Some(Expr::new(ExprKind::Case { whens, otherwise: None }, SqlType::BYTEA))
    }

    fn key_in(&self, holder: &Table) -> Option<Expr> {
        let place = PlaceInNamed::new(holder, self.table);
        let mut args =
            vec![oid_constant(holder.storage_id), int4(holder.buckets(PRIMARY_INDEX).into())];
        for part in &holder.key {
            let at = place.positions[holder.position(part.column)?]?;
            let ty = self.table.columns[at].ty;
            let descends = Expr::bool(part.direction == Direction::Desc);
            args.extend([
                Expr::column(self.columns[at], ty),
                oid_constant(part.key_type(ty).oid),
                descends,
            ]);
        }
        if !holder.has_former_key {
            return Some(function_call(&ROW_KEY, args, SqlType::BYTEA));
        }

        let row_id = args.drain(2..5).next()?;
        let by_id = function_call(&ROW_ID_KEY, vec![args[0].clone(), row_id], SqlType::BYTEA);
        let keys = vec![by_id, function_call(&ROW_KEY, args, SqlType::BYTEA)];
        Some(Expr::new(ExprKind::Coalesce(keys), SqlType::BYTEA))
    }
}
