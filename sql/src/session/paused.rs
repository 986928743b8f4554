//! Portals that are run piece by piece, and where their rows go.

use super::RowSink;
use super::classify::{Class, command_name};
use super::commands::RowKeeper;
use super::job::{Done, Job, Output, Reading};
use super::portal::Portal;
use super::prepared::Statement;
use super::session::Session;
use super::sink::NoSink;
use base::BoxFuture;
use executor::spill::CursorRows;
use std::collections::VecDeque;
use std::sync::Arc;
use txn::Txn;
use types::{Datum, SqlResult};

/// How far a portal has come.
pub(crate) enum Progress {
    /// Not started.
    Fresh,
    /// Not started either: a cursor whose query locks rows or calls functions that may write. The query reads
    /// through this, or as it does: it sees what was there when the cursor was declared.
    Declared(Box<Txn>),
    /// Paused between rows. Rows of the last batch that were not wanted yet wait in front.
    Paused(Box<Paused>),
    /// At its end.
    Done,
}

/// A run between two Executes.
pub(crate) struct Paused {
    /// `None` once the plan has ended and only waiting rows are left.
    pub reading: Option<Box<Reading>>,
    pub waiting: VecDeque<Vec<Datum>>,
    /// The command tag; the number in it is that of the rows sent by each Execute.
    pub tag: String,
}

impl Progress {
    /// A cursor whose query was opened: it has its snapshot.
    pub(super) fn of_cursor(reading: Box<Reading>) -> Progress {
        if !reading.run.planned.only_reads() {
            return Progress::Declared(Box::new(reading.reader));
        }
        // The number of rows takes the place of the 0 when they are sent.
        let (reading, tag) = (Some(reading), "SELECT 0".to_owned());
        Progress::Paused(Box::new(Paused { reading, waiting: VecDeque::new(), tag }))
    }
}

impl Paused {
    /// All rows are there already.
    fn at_end(keeper: RowKeeper) -> Paused {
        Paused { reading: None, waiting: keeper.rows.into(), tag: keeper.tag }
    }
}

/// Who reads on in a portal: the session, or code inside one of its statements.
pub(crate) trait Advances: Send {
    /// Begins to run a portal. `snapshot`: see [`Progress::Declared`].
    fn begin<'a>(
        &'a mut self,
        portal: &'a Portal,
        snapshot: Option<Box<Txn>>,
    ) -> BoxFuture<'a, SqlResult<Box<Paused>>>;

    /// The next rows of a plan; `None` at its end.
    fn read(&mut self, reading: Box<Reading>) -> BoxFuture<'_, SqlResult<Option<Batch>>>;
}

/// Rows, and the plan that goes on behind them.
pub(crate) type Batch = (Box<Reading>, VecDeque<Vec<Datum>>);

impl Advances for Session {
    fn begin<'a>(
        &'a mut self,
        portal: &'a Portal,
        snapshot: Option<Box<Txn>>,
    ) -> BoxFuture<'a, SqlResult<Box<Paused>>> {
        match snapshot {
            Some(snapshot) => {
                Box::pin(self.run_declared(&portal.statement, &portal.params, snapshot))
            }
            None => Box::pin(self.begin_portal(&portal.statement, &portal.params)),
        }
    }

    fn read(&mut self, reading: Box<Reading>) -> BoxFuture<'_, SqlResult<Option<Batch>>> {
        Box::pin(async move {
            let part = Job::Part { reading: Some(reading) };
            Ok(match self.run_job(part, false, &mut NoSink).await? {
                Done::Batch { reading, rows } => Some((reading, rows)),
                _ => None,
            })
        })
    }
}

/// Runs a portal until `limit` rows have gone to the taker; true at its end. As long as rows keep
/// coming it does not look whether the last one was among them.
pub(crate) async fn advance<R: Advances, T: TakeRow>(
    reader: &mut R,
    portal: &mut Portal,
    limit: u64,
    sent: &mut u64,
    taker: &mut T,
) -> SqlResult<(String, bool)> {
    // If an error ends this, the portal has no more rows.
    let mut paused = match std::mem::replace(&mut portal.progress, Progress::Done) {
        Progress::Done => return Ok((portal.empty_tag(), true)),
        Progress::Paused(paused) => paused,
        Progress::Fresh => reader.begin(portal, None).await?,
        Progress::Declared(snapshot) => reader.begin(portal, Some(snapshot)).await?,
    };

    while *sent < limit {
        if let Some(row) = paused.waiting.pop_front() {
            // WHERE CURRENT OF means the row that was taken last.
            portal.stands_on(Some(&row));
            taker.take(&row)?;
            *sent += 1;
            taker.ready().await?;
            continue;
        }

        // The plan has ended, and no row is left.
        let Some(reading) = paused.reading.take() else { break };
        if let Some((reading, rows)) = reader.read(reading).await? {
            paused.reading = Some(reading);
            paused.waiting = rows;
        }
    }

    // With all wanted rows sent, more may follow: the next Execute finds out, as in PostgreSQL.
    let tag = with_count(&paused.tag, *sent);
    let is_done = *sent < limit;

    // Behind the last row, the cursor stands on no row.
    if is_done {
        portal.stands_on(None);
    } else {
        portal.progress = Progress::Paused(paused);
    }
    Ok((tag, is_done))
}

impl Session {
    /// Begins to run a portal: what only reads is read piece by piece, everything else is run to
    /// its end at once, and its rows wait.
    pub(super) async fn begin_portal(
        &mut self,
        statement: &Arc<Statement>,
        params: &Arc<[Datum]>,
    ) -> SqlResult<Box<Paused>> {
        let mut paused = Paused { reading: None, waiting: VecDeque::new(), tag: String::new() };
        if statement.class == Class::Plan {
            let planned = statement.plan(&self.view(), &self.settings())?;
            if planned.only_reads() {
                let open = Job::Open { planned: &planned, params };
                if let Done::Open(reading) = self.run_job(open, false, &mut NoSink).await? {
                    paused.reading = Some(reading);
                }

                // The number of rows takes the place of the 0 when they are sent.
                paused.tag = "SELECT 0".to_owned();
                return Ok(Box::new(paused));
            }
        }

        // What may write is run to its end at once, whatever number of rows the client wants.
        let mut keeper = RowKeeper::default();
        let run = self.run(statement, params, Output::SIMPLE, false, &mut keeper);
        Box::pin(run).await?;
        Ok(Box::new(Paused::at_end(keeper)))
    }

    /// Runs a cursor's query to its end at the snapshot that it has.
    async fn run_declared(
        &mut self,
        statement: &Statement,
        params: &Arc<[Datum]>,
        snapshot: Box<Txn>,
    ) -> SqlResult<Box<Paused>> {
        let planned = Some(statement.plan(&self.view(), &self.settings())?);
        let (output, snapshot) = (Output::SIMPLE, Some(snapshot));
        let job = Job::Plan { statement, planned, params, output, snapshot };
        let mut keeper = RowKeeper::default();
        if let Done::Tag(tag) = self.run_job(job, false, &mut keeper).await? {
            keeper.tag = tag;
        }
        Ok(Box::new(Paused::at_end(keeper)))
    }
}

impl Portal {
    /// The tag of an Execute that finds the portal at its end.
    fn empty_tag(&self) -> String {
        match &self.statement.ast {
            Some(ast) if self.statement.class != Class::Plan => with_count(&command_name(ast), 0),
            Some(sqlparser::ast::Statement::Insert(_)) => "INSERT 0 0".to_owned(),
            Some(sqlparser::ast::Statement::Update(_)) => "UPDATE 0".to_owned(),
            Some(sqlparser::ast::Statement::Delete(_)) => "DELETE 0".to_owned(),
            _ => "SELECT 0".to_owned(),
        }
    }
}

/// A command tag with another number of rows, if it has one.
fn with_count(tag: &str, rows: u64) -> String {
    match tag.rsplit_once(' ') {
        Some((word, count)) if count.parse::<u64>().is_ok() => format!("{word} {rows}"),
        _ => tag.to_owned(),
    }
}

/// Where rows of a portal go.
pub(crate) trait TakeRow: Send {
    fn take(&mut self, row: &[Datum]) -> SqlResult<()>;
    fn ready(&mut self) -> impl Future<Output = SqlResult<()>> + Send;
}

/// Rows go to the client.
pub(crate) struct Sender<'a, S> {
    pub sink: &'a mut S,
    /// How many columns it sees: more may follow.
    pub columns: usize,
}

impl<S: RowSink> TakeRow for Sender<'_, S> {
    fn take(&mut self, row: &[Datum]) -> SqlResult<()> {
        self.sink.row(&row[..self.columns.min(row.len())])
    }
    fn ready(&mut self) -> impl Future<Output = SqlResult<()>> + Send {
        self.sink.ready()
    }
}

/// Rows are passed over.
pub(crate) struct Skipper;

impl TakeRow for Skipper {
    fn take(&mut self, _: &[Datum]) -> SqlResult<()> {
        Ok(())
    }
    async fn ready(&mut self) -> SqlResult<()> {
        Ok(())
    }
}

/// Rows are kept for a cursor that can go back.
impl TakeRow for CursorRows {
    fn take(&mut self, row: &[Datum]) -> SqlResult<()> {
        self.push(row);
        Ok(())
    }
    fn ready(&mut self) -> impl Future<Output = SqlResult<()>> + Send {
        self.settle()
    }
}

/// Rows are kept.
#[derive(Default)]
pub(crate) struct Keeper {
    pub rows: Vec<Vec<Datum>>,
}

impl TakeRow for Keeper {
    fn take(&mut self, row: &[Datum]) -> SqlResult<()> {
        self.rows.push(row.to_vec());
        Ok(())
    }
    async fn ready(&mut self) -> SqlResult<()> {
        Ok(())
    }
}
