//! The rows of a subquery under ANY or ALL, and the search for one that decides.

use super::chains::Chains;
use super::group_table::GroupTable;
use super::{Env, eval_row, hash_key};
use crate::batch::{Batch, row_count};
use crate::expr::Expr;
use crate::physical::Test;
use types::{Datum, SqlResult};

/// Bytes of a row's entry in the table of a quantified subquery.
const ENTRY_BYTES: usize = 48;

/// Rows of a quantified subquery.
pub struct SubqueryRows {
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

impl SubqueryRows {
    pub fn new(
        batches: Vec<Batch>,
        test: &Test,
        args: usize,
        env: &Env<'_>,
    ) -> SqlResult<SubqueryRows> {
        if test.equal.is_empty() {
            return Ok(SubqueryRows { batches, by_value: None, with_null: Vec::new() });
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
        Ok(SubqueryRows { batches, by_value: Some(by_value), with_null })
    }

    /// The value of a row in the first column.
    pub fn first_column(&self, (batch, row): Place) -> Datum {
        self.batches[batch as usize].get(0, row as usize)
    }

    pub fn is_empty(&self) -> bool {
        self.batches.iter().all(|batch| batch.rows == 0)
    }

    /// Bytes held, roughly.
    pub fn memory(&self) -> usize {
        let rows = row_count(&self.batches);
        let batches: usize = self.batches.iter().map(Batch::memory).sum();
        batches + if self.by_value.is_some() { rows * ENTRY_BYTES } else { 0 }
    }

    /// A row for which the test comes out as wanted, and whether it came out as NULL before.
    pub fn find(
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
