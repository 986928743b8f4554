//! `satisfies_hash_partition` for a table whose key has hash functions of users: the built-in function calls no
//! others, so the call computes the hashes and hands them over, each in an array.

use crate::Binder;
use plan::expr::{Expr, ExprKind};
use types::{Datum, SqlResult, SqlType, oid};

/// The table, the modulus and the remainder stand in front of the key.
const BEFORE_KEY: usize = 3;

impl Binder<'_> {
    /// The arguments with hashes in place of such values, and whether there is one for each part of the key.
    pub(super) fn hashed_key(
        &mut self,
        mut args: Vec<Expr>,
        is_repeated: bool,
    ) -> SqlResult<(Vec<Expr>, bool)> {
        // A printed definition has `('t'::regclass)::oid`.
        let constant = args.first().map(|table| match &table.kind {
            ExprKind::Cast { arg, .. } if !self.has_legacy_resolution() => &arg.kind,
            other => other,
        });
        let table = match constant {
            Some(ExprKind::Const(Datum::Oid(table))) => self.context.catalog.table_by_oid(*table),
            _ => None,
        };
        let key = table.as_ref().and_then(|table| table.partition_key.as_ref());
        let Some(key) = key.filter(|key| key.parts.iter().any(|part| part.hash != 0)) else {
            return Ok((args, is_repeated));
        };

        // `VARIADIC ARRAY[a, b]` has a value for each part, too.
        let is_list = match args.last().map(|last| &last.kind) {
            Some(ExprKind::Array(..)) => !is_repeated,
            _ => false,
        };
        if is_list && let Some(Expr { kind: ExprKind::Array(values, _), .. }) = args.pop() {
            args.extend(values);
        }

        for (arg, part) in args.iter_mut().skip(BEFORE_KEY).zip(&key.parts) {
            // The function refuses values of other types when it runs.
            let is_same = types::base_oid(arg.ty.oid) == types::base_oid(part.ty.oid);
            if part.hash != 0 && is_same {
                let hash = self.hashed_by(part.hash, arg.clone())?;
                let array = ExprKind::Array(vec![hash], false);
                *arg = Expr::new(array, SqlType::new(oid::INT8_ARRAY));
            }
        }
        Ok((args, is_repeated || is_list))
    }
}
