//! Running the subqueries of expressions, and the calls into the session.

use crate::errors::ExecResult;
use crate::op::call_host;
use crate::spill::{Block, RowFile};
use crate::state::{Cx, MEMORY_MAX};
use plan::batch::{Batch, row_count};
use plan::eval::values::flat_array;
use plan::eval::{self, Env, Question, SubqueryRows, eval_row, eval_scalar};
use plan::physical::{Awaited, SubPlan, SubPlanKind, Test};
use std::borrow::Cow;
use std::sync::Arc;
use types::{Datum, SqlError, SqlType, sqlstate};

/// The rows that a test is about.
enum TestedRows {
    Held(Arc<SubqueryRows>),
    Spilled(Arc<SpilledRows>),
}

/// Rows that are too many for a table. Each test reads them anew, as in PostgreSQL.
pub(crate) struct SpilledRows {
    file: RowFile,
    blocks: Vec<Block>,
    /// The WITH queries that they come from.
    pub(crate) reads: Vec<usize>,
}

/// Most bytes of rows that get a table, which needs as much again. Reading a file for each test is so slow that
/// neither `work_mem` nor other sessions lower this.
fn held_bytes_max() -> usize {
    types::memory::share(3).min(MEMORY_MAX)
}

impl Cx<'_> {
    /// Finds what an evaluation waits for.
    pub(crate) async fn answer(&mut self, question: &Question) -> ExecResult<Datum> {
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
                let value = match row_count(&rows) {
                    0 => Datum::Null,
                    1 => rows[0].get(0, 0),
                    _ => return Err(too_many_rows().into()),
                };
                rows.into_iter().for_each(|batch| self.state.pool.recycle(batch));
                Ok(value)
            }
            SubPlanKind::Exists => Ok(Datum::Bool(!self.subquery_rows(sub, 1).await?.is_empty())),
            SubPlanKind::Array(element) => self.subquery_array(sub, *element).await,
            SubPlanKind::Any(test) => self.quantified(sub, test, true, question).await,
            SubPlanKind::All(test) => self.quantified(sub, test, false, question).await,
            SubPlanKind::Match(test, otherwise) => {
                let rows = self.tested_rows(sub, test, question).await?;
                let args = self.with_operands(sub, question).await?;
                match self.find(&rows, test, true, &args, SubqueryRows::first_column).await?.0 {
                    Some(value) => Ok(value),
                    None => Ok(eval_scalar(otherwise, &self.state.env())?),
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
        let mut operator = self.state.start_subplan(&sub.node);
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

        self.state.end_subplan(&sub.node, operator);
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
        let found = if sub.is_sequential {
            self.first_deciding(sub, test, any, question).await?
        } else {
            let rows = self.tested_rows(sub, test, question).await?;
            if matches!(&rows, TestedRows::Held(rows) if rows.is_empty()) {
                return Ok(Datum::Bool(!any));
            }
            let args = self.with_operands(sub, question).await?;
            let (row, has_null) = self.find(&rows, test, any, &args, |_, _| ()).await?;
            (row.is_some(), has_null)
        };

        Ok(match found {
            (true, _) => Datum::Bool(any),
            (false, true) => Datum::Null,
            (false, false) => Datum::Bool(!any),
        })
    }

    /// What `read` makes of a row for which the test comes out as wanted, and whether it came out as NULL before.
    async fn find<T: Send>(
        &mut self,
        rows: &TestedRows,
        test: &Test,
        wanted: bool,
        args: &[Datum],
        read: fn(&SubqueryRows, (u32, u32)) -> T,
    ) -> ExecResult<(Option<T>, bool)> {
        let among = |rows: &SubqueryRows, env: &Env<'_>| -> ExecResult<_> {
            let (place, has_null) = rows.find(test, wanted, args, env)?;
            Ok((place.map(|place| read(rows, place)), has_null))
        };
        let spilled = match rows {
            TestedRows::Held(rows) => return among(rows, &self.state.env()),
            TestedRows::Spilled(spilled) => spilled,
        };

        let mut has_null = false;
        for block in &spilled.blocks {
            self.state.pause().await?;
            let batch = Box::pin(spilled.file.get(*block)).await?;
            let env = self.state.env();
            let found = among(&SubqueryRows::new(vec![batch], test, args.len(), &env)?, &env)?;
            has_null |= found.1;
            if found.0.is_some() {
                return Ok((found.0, has_null));
            }
        }
        Ok((None, has_null))
    }

    /// What a test reads in front of the subquery's columns.
    async fn with_operands<'q>(
        &mut self,
        sub: &SubPlan,
        question: &'q Question,
    ) -> ExecResult<Cow<'q, [Datum]>> {
        let mut args = Cow::Borrowed(&question.args[..]);
        if !sub.operands.is_empty() {
            let operands =
                self.evaluate(|env| eval::values(&sub.operands, &question.args[..], env)).await?;
            args.to_mut().extend(operands);
        }
        Ok(args)
    }

    /// Runs a subquery up to the row that decides. Answers whether there is one, and whether a test was NULL.
    async fn first_deciding(
        &mut self,
        sub: &SubPlan,
        test: &Test,
        any: bool,
        question: &Question,
    ) -> ExecResult<(bool, bool)> {
        let (mark, mut operator) = (self.state.memory_mark(), self.state.start_subplan(&sub.node));
        let (mut is_decided, mut has_null, mut both) = (false, false, question.args.clone());
        while !is_decided && let Some(batch) = operator.next(&sub.node, self).await? {
            for row in 0..batch.rows {
                both.truncate(question.args.len());
                both.extend(batch.values(row));
                match self.evaluate(|env| eval_row(&test.test, &both[..], env)).await? {
                    Datum::Bool(found) if found == any => {
                        is_decided = true;
                        break;
                    }
                    value => has_null |= matches!(value, Datum::Null),
                }
            }
        }

        self.state.end_subplan(&sub.node, operator);
        self.state.memory_reset(mark);
        Ok((is_decided, has_null))
    }

    /// The rows that a test is about. They are read once for equal outer values.
    async fn tested_rows(
        &mut self,
        sub: &SubPlan,
        test: &Test,
        question: &Question,
    ) -> ExecResult<TestedRows> {
        let outer = &question.args[..sub.params.len()];
        if let Some(rows) = self.state.answers.rows(question.at, outer)? {
            return Ok(TestedRows::Held(rows));
        }
        if let Some(rows) = self.state.spilled_tests.get(&question.at) {
            return Ok(TestedRows::Spilled(rows.clone()));
        }

        let (batches, spilled) = Box::pin(self.held_or_spilled(sub)).await?;
        if let Some(rows) = spilled.map(Arc::new) {
            if outer.is_empty() {
                self.state.spilled_tests.insert(question.at, rows.clone());
            }
            return Ok(TestedRows::Spilled(rows));
        }
        let rows = Arc::new(SubqueryRows::new(
            batches,
            test,
            question.args.len() + sub.operands.len(),
            &self.state.env(),
        )?);

        // Without outer values the subquery has the same rows for the whole run.
        if outer.is_empty() {
            self.state.charge(rows.memory())?;
        }
        if !sub.has_own_rows() {
            self.state.answers.keep_rows(question.at, outer, &rows)?;
        }
        Ok(TestedRows::Held(rows))
    }

    /// All rows of a subquery, in memory or else in a file.
    async fn held_or_spilled(
        &mut self,
        sub: &SubPlan,
    ) -> ExecResult<(Vec<Batch>, Option<SpilledRows>)> {
        let (mark, mut operator) = (self.state.memory_mark(), self.state.start_subplan(&sub.node));
        let (mut held, mut bytes, mut spilled) = (Vec::new(), 0, None);

        while let Some(batch) = operator.next(&sub.node, self).await? {
            if batch.rows == 0 {
                continue;
            }
            let own = batch.memory();
            held.push(batch);
            if spilled.is_none() && bytes + own > held_bytes_max() {
                let file = RowFile::create(self.state.limits()).await?;
                let reads = sub.reads.clone();
                spilled = Some(SpilledRows { file, blocks: Vec::new(), reads });
                self.state.release(bytes);
            }

            let Some(SpilledRows { file, blocks, .. }) = &mut spilled else {
                bytes += own;
                self.state.charge(own)?;
                continue;
            };
            for batch in held.drain(..) {
                blocks.extend(file.put_all(&batch).await?);
            }
        }

        self.state.end_subplan(&sub.node, operator);
        self.state.memory_reset(mark);
        Ok((held, spilled))
    }
}

/// A scalar subquery with two rows.
fn too_many_rows() -> SqlError {
    SqlError::new(
        sqlstate::CARDINALITY_VIOLATION,
        "more than one row returned by a subquery used as an expression",
    )
}
