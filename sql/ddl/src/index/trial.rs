//! A step of DDL that is undone if it fails in an expected way, so that the statement can go another way.

use crate::Ddl;
use sql::execute::attempt::Attempt;
use types::{SqlError, SqlResult};

#[must_use]
pub(super) struct Trial {
    attempt: Attempt,
    /// How many tables the statement had locked.
    locked: usize,
}

impl Trial {
    pub(super) fn begin(ddl: &mut Ddl<'_>) -> Trial {
        Trial { attempt: Attempt::begin(ddl.shared, ddl.tx), locked: ddl.locked.len() }
    }

    /// Takes the step's result. An expected error is the inner one, and the step is undone then.
    pub(super) async fn end<T>(
        self,
        ddl: &mut Ddl<'_>,
        result: SqlResult<T>,
        is_expected: fn(&SqlError) -> bool,
    ) -> SqlResult<Result<T, SqlError>> {
        match result {
            Err(error) if is_expected(&error) => {
                self.attempt.undo(ddl.shared, ddl.tx).await?;
                ddl.locked.truncate(self.locked);
                Ok(Err(error))
            }
            done => {
                self.attempt.keep(ddl.tx);
                done.map(Ok)
            }
        }
    }
}
