//! Rows that the session makes up, such as those of `pg_class`.

use super::{Step, mismatch};
use crate::errors::ExecResult;
use crate::host::WantedRows;
use crate::state::Cx;
use plan::batch::{Batch, BatchBuilder};
use plan::eval::{Env, eval_scalar};
use plan::physical::{KeyColumn, Op, PhysicalPlan};
use types::{Datum, Oid, SqlResult};

/// Rows of a virtual table or a sequence.
#[derive(Default)]
pub(super) struct HostRowsOp {
    done: bool,
    /// The next part of a transition table.
    part: usize,
    /// Where stored rows go on.
    resume: Option<(Oid, u64)>,
}

impl Step for HostRowsOp {
    async fn step(&mut self, node: &PhysicalPlan, cx: &mut Cx<'_>) -> ExecResult<Option<Batch>> {
        let Op::HostRows { relation, columns, equal, ignores_duplicates, .. } = &node.op else {
            return mismatch();
        };

        if let plan::catalog_view::Relation::Table(table) = relation
            && let Some(all) = cx.state.host.transition_table(table)
        {
            let Some(rows) = all.part(self.part).await? else { return Ok(None) };
            self.part += 1;
            let mut out = BatchBuilder::new(&node.types);
            for row in rows.iter() {
                out.push(columns.iter().map(|at| row.get(*at).cloned().unwrap_or(Datum::Null)));
            }
            return Ok(Some(out.finish()));
        }

        // Mostly the session gives all rows at once.
        if std::mem::replace(&mut self.done, true) && self.resume.is_none() {
            return Ok(None);
        }

        // The host can leave out rows whose keys have other values.
        let keys = |env: &Env<'_>| -> SqlResult<Vec<(usize, Vec<Datum>)>> {
            equal.iter().map(|(place, key)| Ok((*place, key_values(key, env)?))).collect()
        };
        let mut equal = cx.evaluate(keys).await?;

        // The same for rows without a partner in a join.
        let runtime_filters = cx.state.runtime_filters.of_made(node.id);
        equal.extend(runtime_filters.map(|(slot, keys)| (columns[slot], keys.to_vec())));

        let host = cx.state.host.clone();
        let wanted = WantedRows {
            relation,
            columns,
            equal: &equal,
            ignores_duplicates: *ignores_duplicates,
        };
        let rows = match host.stored_rows(&wanted, &mut self.resume, cx.as_mut()) {
            Some(rows) => rows.await?,
            None => host.rows(&wanted).await?,
        };

        let mut out = BatchBuilder::new(&node.types);
        rows.into_iter().for_each(|row| out.push(row));
        Ok(Some(out.finish()))
    }
}

/// The values that a key column may have.
fn key_values(key: &KeyColumn, env: &Env<'_>) -> SqlResult<Vec<Datum>> {
    let mut out = Vec::with_capacity(key.values.len());
    for value in &key.values {
        match eval_scalar(value, env)? {
            // `a = ANY ($1)`: the column may have the value of any element.
            Datum::Array(array) if key.is_array => out.extend(array.values.iter().cloned()),
            value => out.push(value),
        }
    }
    Ok(out)
}
