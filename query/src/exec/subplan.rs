//! Running the subqueries of expressions, and the calls into the session.

use super::awaited::Question;
use super::batch::{Batch, row_count};
use super::chains::Chains;
use super::errors::ExecResult;
use super::eval::{Env, eval_row, eval_scalar};
use super::group_table::GroupTable;
use super::hash_key;
use super::op::{build, call_host};
use super::state::Cx;
use super::values::flat_array;
use crate::plan::expr::Expr;
use crate::plan::physical::{Awaited, SubPlan, SubPlanKind, Test};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

/// Bytes of a row's entry in the table of a quantified subquery.
const ENTRY_BYTES: usize = 48;

/// Rows of a quantified subquery.
pub(super) struct Rows {
    batches: Vec<Batch>,
    /// Rows by the values that the test compares, where it compares any.
    by_value: Option<ByValue>,
    /// Rows with a NULL among these values: they may leave the result open.
    with_null: Vec<Place>,
}

/// Batch and row.
type Place = (u32, u32);

/// The places of rows by a key.
#[derive(Default)]
struct ByValue {
    keys: GroupTable,
    chains: Chains,
    /// By the numbers that `chains` gives to rows.
    places: Vec<Place>,
}

impl ByValue {
    fn push(&mut self, key: &[u8], place: Place) {
        self.chains.push(self.keys.number(key).0);
        self.places.push(place);
    }

    fn get(&self, key: &[u8]) -> impl Iterator<Item = &Place> {
        let rows = self.keys.find(key).into_iter().flat_map(|group| self.chains.rows(group));
        rows.map(|row| &self.places[row])
    }
}

impl Cx<'_> {
    /// Finds what an evaluation waits for.
    pub(super) async fn answer(&mut self, question: &Question) -> ExecResult<Datum> {
        let plan = self.state.plan.clone();
        match plan.awaited.get(question.at) {
            Some(Awaited::Call(function)) => call_host(function, question.args.clone(), self).await,
            Some(Awaited::Query(sub)) => self.run_subquery(sub, question).await,
            None => Err(SqlError::internal("it is not known what the expression waits for").into()),
        }
    }

    async fn run_subquery(&mut self, sub: &SubPlan, question: &Question) -> ExecResult<Datum> {
        // The subquery reads these as outer values.
        for (outer, value) in sub.params.iter().zip(&question.args) {
            self.state.outer[*outer] = value.clone();
        }

        match &sub.kind {
            SubPlanKind::Scalar => {
                // A second row is an error, so there is no need to read further.
                let rows = self.subquery_rows(sub, 2).await?;
                match row_count(&rows) {
                    0 => Ok(Datum::Null),
                    1 => Ok(rows[0].get(0, 0)),
                    _ => Err(too_many_rows().into()),
                }
            }
            SubPlanKind::Exists => Ok(Datum::Bool(!self.subquery_rows(sub, 1).await?.is_empty())),
            SubPlanKind::Array(element) => self.subquery_array(sub, *element).await,
            SubPlanKind::Any(test) => self.quantified(sub, test, true, question).await,
            SubPlanKind::All(test) => self.quantified(sub, test, false, question).await,
            SubPlanKind::Match(test, otherwise) => {
                let rows = self.tested_rows(sub, test, question).await?;
                let env = self.state.env();
                match rows.find(test, true, &question.args, &env)?.0 {
                    Some((batch, row)) => Ok(rows.batches[batch as usize].get(0, row as usize)),
                    None => Ok(eval_scalar(otherwise, &env)?),
                }
            }
        }
    }

    /// ARRAY(SELECT …)
    async fn subquery_array(&mut self, sub: &SubPlan, element: SqlType) -> ExecResult<Datum> {
        let rows = self.subquery_rows(sub, usize::MAX).await?;
        let values = rows.iter().flat_map(|b| (0..b.rows).map(|row| b.get(0, row)));
        let values: Vec<Datum> = values.collect();

        // Arrays become parts of an array with one more dimension.
        let is_part =
            |value: &Datum| matches!(value, Datum::Array(part) if part.element_oid == element.oid);
        if values.iter().any(is_part) {
            return Ok(functions::array_of_arrays(&values)?);
        }
        Ok(flat_array(element.oid, values))
    }

    /// The rows of a subquery, up to the batch in which there are enough. Memory that it has used is
    /// given back.
    async fn subquery_rows(&mut self, sub: &SubPlan, enough: usize) -> ExecResult<Vec<Batch>> {
        let mark = self.state.memory_mark();
        let mut operator = build(&sub.node);
        let mut rows = Vec::new();
        let mut count = 0;

        while count < enough
            && let Some(batch) = operator.next(&sub.node, self).await?
        {
            if batch.rows > 0 {
                count += batch.rows;
                self.state.charge(batch.memory())?;
                rows.push(batch);
            }
        }

        self.state.memory_reset(mark);
        Ok(rows)
    }

    /// `x op ANY (…)` and `x op ALL (…)`. Three-valued: ANY is true as soon as one test is, ALL false
    /// as soon as one is false.
    async fn quantified(
        &mut self,
        sub: &SubPlan,
        test: &Test,
        any: bool,
        question: &Question,
    ) -> ExecResult<Datum> {
        let rows = self.tested_rows(sub, test, question).await?;
        Ok(match rows.find(test, any, &question.args, &self.state.env())? {
            (Some(_), _) => Datum::Bool(any),
            (None, true) => Datum::Null,
            (None, false) => Datum::Bool(!any),
        })
    }

    /// The rows that a test is about. They are read once for equal outer values.
    async fn tested_rows(
        &mut self,
        sub: &SubPlan,
        test: &Test,
        question: &Question,
    ) -> ExecResult<Arc<Rows>> {
        let outer = &question.args[..sub.params.len()];
        if let Some(rows) = self.state.answers.rows(question.at, outer)? {
            return Ok(rows);
        }

        let batches = self.subquery_rows(sub, usize::MAX).await?;
        let rows = Arc::new(Rows::new(batches, test, question.args.len(), &self.state.env())?);

        // Without outer values the subquery has the same rows for the whole run.
        if outer.is_empty() {
            self.state.charge(rows.memory())?;
        }
        if outer.is_empty() || !sub.is_volatile {
            self.state.answers.keep_rows(question.at, outer, &rows)?;
        }
        Ok(rows)
    }
}

impl Rows {
    fn new(batches: Vec<Batch>, test: &Test, args: usize, env: &Env<'_>) -> SqlResult<Rows> {
        if test.equal.is_empty() {
            return Ok(Rows { batches, by_value: None, with_null: Vec::new() });
        }

        let mut by_value = ByValue::default();
        let mut with_null = Vec::new();

        // The test reads the arguments in front of the row's columns. These expressions read the
        // columns alone.
        let mut both = vec![Datum::Null; args];

        for (number, batch) in batches.iter().enumerate() {
            for row in 0..batch.rows {
                env.go_on(row)?;
                both.truncate(args);
                both.extend(batch.values(row));
                let place = (number as u32, row as u32);
                match key(test.equal.iter().map(|(_, column)| column), &both, env)? {
                    Some(key) => by_value.push(&key, place),
                    None => with_null.push(place),
                }
            }
        }
        Ok(Rows { batches, by_value: Some(by_value), with_null })
    }

    /// Bytes held, roughly.
    pub(super) fn memory(&self) -> usize {
        let rows = row_count(&self.batches);
        let batches: usize = self.batches.iter().map(Batch::memory).sum();
        batches + if self.by_value.is_some() { rows * ENTRY_BYTES } else { 0 }
    }

    /// A row for which the test comes out as wanted, and whether it came out as NULL before.
    fn find(
        &self,
        test: &Test,
        wanted: bool,
        args: &[Datum],
        env: &Env<'_>,
    ) -> SqlResult<(Option<Place>, bool)> {
        let mut both = args.to_vec();
        let mut unknown = false;
        let mut decides = |(number, row): Place| -> SqlResult<bool> {
            env.go_on(row as usize)?;
            both.truncate(args.len());
            both.extend(self.batches[number as usize].values(row as usize));
            match eval_row(&test.test, both.as_slice(), env)? {
                Datum::Bool(found) => Ok(found == wanted),
                // A test that is NULL decides nothing, but it makes the answer unknown.
                _ => {
                    unknown = true;
                    Ok(false)
                }
            }
        };

        // Only rows with equal values decide, if the values to look for are all there.
        let value = match &self.by_value {
            Some(_) => key(test.equal.iter().map(|(argument, _)| argument), args, env)?,
            None => None,
        };

        let found = self.first(value, &mut decides)?;
        Ok((found, unknown))
    }

    /// The first row that decides, among those that may equal the value if there is one.
    fn first(
        &self,
        value: Option<Vec<u8>>,
        mut decides: impl FnMut(Place) -> SqlResult<bool>,
    ) -> SqlResult<Option<Place>> {
        if let (Some(by_value), Some(value)) = (&self.by_value, value) {
            // Rows with a NULL equal no value, and yet they may leave the answer open.
            for place in by_value.get(&value).chain(&self.with_null) {
                if decides(*place)? {
                    return Ok(Some(*place));
                }
            }
            return Ok(None);
        }

        for (number, batch) in self.batches.iter().enumerate() {
            for row in 0..batch.rows {
                let place = (number as u32, row as u32);
                if decides(place)? {
                    return Ok(Some(place));
                }
            }
        }
        Ok(None)
    }
}

/// Hash key of the values of expressions; `None` where one is NULL.
fn key<'e>(
    exprs: impl Iterator<Item = &'e Expr>,
    row: &[Datum],
    env: &Env<'_>,
) -> SqlResult<Option<Vec<u8>>> {
    let mut out = Vec::new();
    for expr in exprs {
        match eval_row(expr, row, env)? {
            // NULL equals nothing, so a row with it cannot be found by its hash.
            Datum::Null => return Ok(None),
            value => hash_key::put(&value, expr.ty, &mut out)?,
        }
    }
    Ok(Some(out))
}

/// A scalar subquery with two rows.
fn too_many_rows() -> SqlError {
    SqlError::new(
        sqlstate::CARDINALITY_VIOLATION,
        "more than one row returned by a subquery used as an expression",
    )
}
