//! Loops over the rows of a query or a cursor.

use super::Interpreter;
use super::instruction::RowLoop;
use super::rows::{Consumer, Rows};
use grammar::plpgsql::{Query, Rounds, Target};
use std::ops::Range;
use types::{SqlError, SqlResult};

impl Interpreter<'_> {
    /// Answers the next instruction.
    pub(super) async fn rounds(&mut self, all: &RowLoop) -> SqlResult<usize> {
        match &all.rounds {
            Rounds::Rows { target, query } => {
                let consumer = if all.may_exit { Consumer::ExitingLoop } else { Consumer::Loop };
                let rows = match query {
                    Query::Static(sql) => Box::pin(self.start_rows(sql, consumer)).await?,
                    Query::Dynamic { text, using } => {
                        Box::pin(self.start_dynamic_rows(text, using, consumer)).await?
                    }
                };

                let writes = rows.writes;
                self.transaction.calls.enter_loop(writes);
                let next = self.each(target, rows, &all.body).await;
                self.transaction.calls.leave_loop(writes);
                next
            }
            Rounds::Cursor { record, cursor, arguments } => {
                Box::pin(self.each_of_cursor(*record, *cursor, arguments.as_ref(), &all.body)).await
            }
            _ => Err(SqlError::internal("a loop without a query")),
        }
    }

    /// Rounds for each row.
    pub(super) async fn each(
        &mut self,
        target: &Target,
        mut rows: Rows,
        body: &Range<usize>,
    ) -> SqlResult<usize> {
        let (mut next, mut found) = (body.end, false);
        let place = (self.line, self.doing);
        while next == body.end {
            if !self.machine().caller.spend() {
                self.pause().await?;
            }

            // The body has changed the line that errors name.
            (self.line, self.doing) = place;
            let Some(row) = self.next_of(&mut rows).await? else { break };
            found = true;
            self.put(target, &rows.columns, Some(row)).await?;
            next = self.run(body).await?;
        }

        // PostgreSQL sets the target to NULL if there were no rows.
        if !found {
            self.put(target, &rows.columns, None).await?;
        }
        self.frame.set_found(found);
        Ok(next)
    }
}
