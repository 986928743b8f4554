//! Describe, Execute and Close of portals, and DECLARE and FETCH as statements of a client.

use super::Session;
use crate::common::api::PortalDescription;
use crate::common::sink::{NoSink, RowKeeper, RowSink};
use crate::execute::job::{Job, JobResult, Output};
use crate::execute::reading::Reading;
use crate::portal::Portal;
use crate::portal::current_row::STREAMED_ROWS;
use crate::portal::cursors::{Fetched, fetched, finish_held};
use crate::portal::declare::{DeclareContext, Declared};
use crate::portal::suspended::{Advances, Batch, Progress, Sender, Suspended, advance};
use crate::prepare::classify::Class;
use crate::prepare::planning::CachedPlan;
use crate::prepare::prepared::Statement;
use crate::state::errors;
use crate::transaction::State;
use base::BoxFuture;
use grammar::Utility;
use grammar::ast::{self, FetchDirection, Statement as Ast};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, sqlstate};

impl Session {
    /// Describe of a portal.
    pub fn describe_portal(&mut self, name: &str) -> SqlResult<PortalDescription> {
        if let Some(known) = self.gateway.replay.as_ref().and_then(|replay| replay.portals.front())
        {
            return Ok(known.clone());
        }
        let describe = |portal: &Portal| PortalDescription {
            fields: portal.fields.clone(),
            formats: portal.formats.clone(),
        };
        self.shared.portals.of(name, describe).ok_or_else(|| no_portal(name))
    }

    /// Close of a portal; a name that is not there is no error.
    pub fn close_portal(&mut self, name: &str) {
        self.shared.portals.take(name);
    }

    /// Execute: runs a portal to its end or for `max_rows` rows (0: no limit).
    pub async fn execute(
        &mut self,
        portal: &str,
        max_rows: u64,
        sync_follows: bool,
        sink: &mut dyn RowSink,
    ) -> SqlResult<()> {
        let (mut replay, mut observation) =
            (self.gateway.replay.take(), self.gateway.observation.take());
        let result = if let Some(replay) = &mut replay {
            self.replay(replay, true, sink)
        } else {
            self.shared.cancel.begin_message();
            self.follow_read_at().await;
            let work = std::pin::pin!(self.execute_portal(portal, max_rows, sync_follows, sink));
            txn::Footprint::record(observation.as_mut().map(|own| &mut own.footprint), work).await
        };
        (self.gateway.replay, self.gateway.observation) = (replay, observation);

        if result.is_err() {
            self.statement_failed().await;
        }
        self.send_reports(sink);
        result
    }

    async fn execute_portal(
        &mut self,
        name: &str,
        max_rows: u64,
        sync_follows: bool,
        sink: &mut dyn RowSink,
    ) -> SqlResult<()> {
        // The portal is taken out while it runs, because its statement uses the session.
        let Some(mut portal) = self.shared.portals.take(name) else { return Err(no_portal(name)) };

        let statement = portal.statement.clone();
        if statement.is_empty() {
            self.shared.portals.put(name, portal);
            sink.empty_query();
            return Ok(());
        }

        // A savepoint may bring its transaction back.
        if let Err(error) = self.check_not_failed(&statement) {
            self.shared.portals.put(name, portal);
            return Err(error);
        }
        self.begin_activity(&statement.text);
        self.shared
            .cursors
            .runs_unnamed
            .store(name.is_empty(), std::sync::atomic::Ordering::Relaxed);

        let has_rows = portal.fields.is_some();
        let result = match portal.progress {
            _ if portal.is_declared => {
                self.shared.portals.put(name, portal);
                let result = Box::pin(self.execute_cursor(name, max_rows, sink)).await;
                self.end_activity();
                return result;
            }
            // A command without rows runs once.
            Progress::Done if !has_rows => Err(errors::portal_cannot_run(name)),
            Progress::Fresh if max_rows == 0 || !has_rows => {
                let output = Output { announce: false, formats: &portal.formats };

                // With Sync as the next message the statement is a transaction by itself, and so is one like VACUUM.
                let needs_no_block =
                    || statement.ast.as_ref().and_then(Ast::needs_no_block).is_some();
                let alone = self.is_idle() && (sync_follows || needs_no_block());
                let may_end = !alone && self.join_pipeline(&statement);

                portal.progress = Progress::Done;
                let result = self.run(&statement, &portal.params, output, alone, sink).await;
                if may_end && let State::Implicit(open) = &mut self.state {
                    (open.can_end, open.endings) = (false, 0);
                }
                result
            }
            _ => self.execute_part(name, &mut portal, max_rows, sink).await,
        };

        self.end_activity();
        // COMMIT and ROLLBACK have closed all portals; this one included.
        if result.is_ok() && !self.is_idle() {
            self.shared.portals.put(name, portal);
        }
        result
    }

    /// Before a statement that is no transaction by itself. True if it may end that of its pipeline, as a procedure may.
    fn join_pipeline(&mut self, statement: &Statement) -> bool {
        let Some(ast) = &statement.ast else { return false };
        let is_code =
            matches!(ast, Ast::Call(_)) || matches!(ast.utility(), Some(Utility::Do { .. }));

        // SET LOCAL counts up to Sync.
        let is_set = matches!(ast, Ast::Session(command) if command.tag() == "SET");
        if self.is_idle() && (is_code || is_set) {
            self.state = State::Implicit(self.new_transaction());
        }

        let State::Implicit(open) = &mut self.state else { return false };
        open.can_end = is_code;
        is_code
    }

    /// Execute of a cursor moves it as FETCH does.
    async fn execute_cursor(
        &mut self,
        name: &str,
        max_rows: u64,
        sink: &mut dyn RowSink,
    ) -> SqlResult<()> {
        self.start_statement();
        let direction = match i64::try_from(max_rows) {
            Ok(count @ 1..) => FetchDirection::Forward(count),
            _ => FetchDirection::ForwardAll,
        };
        let shared = self.shared.clone();
        let found = fetched(self, &shared, name, &direction, false).await?;
        self.send_fetched(&found, Output { announce: false, formats: &found.formats }, sink)
            .await?;

        match found.moved.count {
            count if count == max_rows && count > 0 => sink.suspended(),
            count => sink.complete(&format!("SELECT {count}")),
        }
        Ok(())
    }

    /// Queries that were bound earlier get their snapshots, so that they do not see what the next statement does.
    #[inline(never)]
    pub(super) fn open_fresh_portals(&mut self) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(async move {
            self.kept.has_fresh_portals = false;
            if self.is_idle() {
                return Ok(());
            }

            let is_fresh =
                |own: &Portal| own.listing.is_some() && matches!(own.progress, Progress::Fresh);
            for name in self.shared.portals.names(is_fresh) {
                let Some(mut portal) = self.shared.portals.take(&name) else { continue };
                self.open_as_cursor(&name, &mut portal).await?;
                self.shared.portals.put(&name, portal);
            }
            Ok(())
        })
    }

    /// Begins the query of a portal that Bind has made, as DECLARE would. Other statements wait for their Execute.
    async fn open_as_cursor(&mut self, name: &str, portal: &mut Portal) -> SqlResult<()> {
        if portal.is_declared || portal.statement.class != Class::Plan {
            return Ok(());
        }
        let (view, settings) = (self.view(), self.settings());
        let planned = portal.statement.plan(&view, &settings)?;
        if !planned.is_query() || !can_pause(&planned) && !planned.has_locks() {
            return Ok(());
        }

        portal.track_rows(name, &view, &settings);
        let planned = Some(portal.statement.plan(&view, &settings)?);
        let open =
            Job::Open { statement: &portal.statement, planned, params: &portal.params, wanted: 0 };
        let (reading, _) = self.read_batch(open).await?;
        portal.open(reading);
        Ok(())
    }

    /// Runs a query for some rows and keeps the rest for later.
    #[inline(never)]
    fn execute_part<'a>(
        &'a mut self,
        name: &'a str,
        portal: &'a mut Portal,
        max_rows: u64,
        sink: &'a mut dyn RowSink,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            self.start_statement();
            if self.shadowing.is_some() {
                self.check_settings()?;
            }
            // What writes is run, and measured, as a whole.
            let is_first = portal.position == 0
                && !matches!(portal.progress, Progress::Done)
                && portal.statement.class == Class::Plan;
            let is_measured =
                is_first && can_pause(&*portal.statement.plan(&self.view(), &self.settings())?);
            let begun =
                is_measured.then(|| self.begin_measuring(&portal.statement, &portal.params, false));
            let settings =
                if portal.fields.is_some() { self.output_settings() } else { self.settings() };
            if let Some(fields) = &portal.fields {
                sink.begin_rows(fields, &portal.formats, &settings, false);
            }

            // 0 means all rows.
            let limit = if max_rows == 0 { u64::MAX } else { max_rows };
            let mut sent = 0;

            let (shared, fields, formats) =
                (self.shared.clone(), portal.fields.clone(), portal.formats.clone());
            let mut sender = Sender {
                sink,
                columns: portal.columns(),
                shared: &shared,
                fields: fields.as_deref().unwrap_or_default(),
                formats: &formats,
                settings,
                changed: None,
            };
            let mut costs = txn::Costs::default();
            let result = {
                let work = std::pin::pin!(async {
                    let is_fresh = matches!(portal.progress, Progress::Fresh);
                    if is_fresh && limit < STREAMED_ROWS && !name.is_empty() {
                        self.open_as_cursor(name, portal).await?;
                    }
                    advance(self, portal, limit, &mut sent, &mut sender).await
                });
                let work = std::pin::pin!(shared.info.transaction.rows.observe(work));
                costs.measure(work).await
            };
            if let Some(mut begun) = begun {
                begun.costs = costs;
                self.rows = sent;
                self.end_measuring(begun, &portal.statement, &portal.params, result.as_ref().err());
            }

            let (tag, is_done) = result?;
            portal.position += sent + u64::from(is_done);
            if is_done {
                self.send_reports(sink);
                sink.complete(&tag);
            } else {
                sink.suspended();
            }
            Ok(())
        })
    }
}

/// True for a plan that runs no further than its portal is executed.
fn can_pause(planned: &CachedPlan) -> bool {
    planned.only_reads() || planned.has_effects_by_row()
}

/// `portal "x" does not exist`.
fn no_portal(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_CURSOR, format!("portal \"{name}\" does not exist"))
}

impl Advances for Session {
    fn begin<'a>(
        &'a mut self,
        portal: &'a Portal,
        wanted: u64,
    ) -> BoxFuture<'a, SqlResult<Box<Suspended>>> {
        Box::pin(self.begin_portal(&portal.statement, &portal.params, wanted))
    }

    fn read(&mut self, reading: Box<Reading>, wanted: u64) -> BoxFuture<'_, SqlResult<Batch>> {
        Box::pin(self.read_batch(Job::Part { reading: Some(reading), wanted }))
    }
}

impl Session {
    async fn read_batch(&mut self, job: Job<'_>) -> SqlResult<Batch> {
        match self.run_job(job, false, &mut NoSink).await? {
            JobResult::Batch { reading, rows } => Ok((reading, rows)),
            JobResult::Tag(_) => Err(SqlError::internal("a paused query was lost")),
        }
    }

    /// Begins to run a portal: a query is read piece by piece, everything else is run to
    /// its end at once, and its rows wait.
    async fn begin_portal(
        &mut self,
        statement: &Arc<Statement>,
        params: &Arc<[Datum]>,
        wanted: u64,
    ) -> SqlResult<Box<Suspended>> {
        if statement.class == Class::Plan {
            let planned = statement.plan(&self.view(), &self.settings())?;
            if can_pause(&planned) {
                let open = Job::Open { statement, planned: Some(planned), params, wanted };
                return self.read_batch(open).await.map(Suspended::of_query);
            }
        }

        // What may write is run to its end at once, whatever number of rows the client wants.
        let mut keeper = RowKeeper::default();
        let run = self.run(statement, params, Output::SIMPLE, false, &mut keeper);
        Box::pin(run).await?;
        Ok(Box::new(Suspended::at_end(keeper)))
    }

    /// DECLARE: the cursor sees what its transaction sees now, whenever it is read.
    pub(super) async fn declare(
        &mut self,
        outer: &Statement,
        declare: &ast::Declare,
        params: &Arc<[Datum]>,
    ) -> SqlResult<()> {
        let (shared, view, settings) =
            (self.shared.clone(), self.view().for_other_readers(), self.settings());
        let has_block = !self.is_idle();
        let declaring =
            DeclareContext { shared: &shared, view: &view, settings: &settings, has_block };
        let Declared { name, mut portal, planned } = declaring.declared(outer, declare, params)?;

        // The snapshot is taken now, whenever the rows are read.
        if planned.is_query() {
            let open = Job::Open {
                statement: &portal.statement,
                planned: Some(planned),
                params,
                wanted: 0,
            };
            let (reading, _) = self.read_batch(open).await?;
            portal.open(reading);
        }
        self.shared.portals.put(&name, portal);
        Ok(())
    }

    /// FETCH; MOVE when the rows are not wanted.
    pub(super) async fn fetch(
        &mut self,
        name: &str,
        direction: &FetchDirection,
        is_move: bool,
        output: Output<'_>,
        sink: &mut dyn RowSink,
    ) -> SqlResult<()> {
        let shared = self.shared.clone();
        let found = fetched(self, &shared, name, direction, is_move).await?;
        if is_move {
            sink.complete(&format!("MOVE {}", found.moved.count));
            return Ok(());
        }

        // BINARY counts in the simple protocol; the other one says what it wants.
        let formats = if output.announce { &*found.formats } else { output.formats };
        self.send_fetched(&found, Output { formats, ..output }, sink).await?;
        sink.complete(&format!("FETCH {}", found.moved.count));
        Ok(())
    }

    async fn send_fetched(
        &mut self,
        found: &Fetched,
        output: Output<'_>,
        sink: &mut dyn RowSink,
    ) -> SqlResult<()> {
        let Fetched { moved, fields, columns, .. } = found;
        if let Some(fields) = fields {
            sink.begin_rows(fields, output.formats, &self.output_settings(), output.announce);
        }
        for row in &moved.rows {
            // The keys behind the columns are not for the client.
            sink.row(&row[..row.len().min(*columns)])?;
            sink.ready().await?;
        }
        self.send_reports(sink);
        Ok(())
    }

    /// Answers their names: they go if the commit fails.
    pub(super) async fn finish_held_cursors(&mut self) -> SqlResult<Vec<String>> {
        let (shared, names) = (self.shared.clone(), crate::portal::cursors::to_hold(&self.shared));
        if !names.is_empty() {
            finish_held(self, &shared).await.inspect_err(|_| shared.portals.close(&names))?;
        }
        Ok(names)
    }
}
