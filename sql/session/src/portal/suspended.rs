//! Portals that are run piece by piece, and where their rows go.

use super::Portal;
use crate::common::sink::{Field, Format, RowKeeper, RowSink, send_reformatted};
use crate::execute::reading::Reading;
use crate::prepare::classify::Class;
use crate::state::session_state::SessionState;
use base::BoxFuture;
use executor::spill::CursorRows;
use grammar::ast;
use std::collections::VecDeque;
use types::{Datum, Settings, SqlResult};

/// How far a portal has come.
pub(crate) enum Progress {
    /// Not started.
    Fresh,
    /// Suspended between rows. Rows of the last batch that were not wanted yet wait in front.
    Suspended(Box<Suspended>),
    /// At its end.
    Done,
}

/// A run between two Executes.
pub(crate) struct Suspended {
    /// `None` once the plan has ended and only waiting rows are left.
    pub reading: Option<Box<Reading>>,
    pub waiting: VecDeque<Vec<Datum>>,
    /// The command tag; the number in it is that of the rows sent by each Execute.
    pub tag: String,
}

impl Suspended {
    /// A query that has its snapshot, and the rows that were read with that.
    pub(crate) fn of_query((reading, waiting): Batch) -> Box<Suspended> {
        // The number of rows takes the place of the 0 when they are sent.
        Box::new(Suspended { reading: Some(reading), waiting, tag: "SELECT 0".to_owned() })
    }

    /// All rows are there already.
    pub(crate) fn at_end(keeper: RowKeeper) -> Suspended {
        Suspended { reading: None, waiting: keeper.rows.into(), tag: keeper.tag }
    }
}

/// Who reads on in a portal: the session, or code inside one of its statements.
pub(crate) trait Advances: Send {
    /// Begins to run a portal. `wanted`: see [`Reading::next`].
    fn begin<'a>(
        &'a mut self,
        portal: &'a Portal,
        wanted: u64,
    ) -> BoxFuture<'a, SqlResult<Box<Suspended>>>;

    /// The next rows of a plan; none at its end.
    fn read(&mut self, reading: Box<Reading>, wanted: u64) -> BoxFuture<'_, SqlResult<Batch>>;
}

/// Rows, and the plan that goes on behind them.
pub(crate) type Batch = (Box<Reading>, VecDeque<Vec<Datum>>);

/// Runs a portal until `limit` rows have gone to the taker; true at its end. As long as rows keep
/// coming it does not look whether the last one was among them.
pub(crate) async fn advance<R: Advances, T: TakeRow>(
    reader: &mut R,
    portal: &mut Portal,
    limit: u64,
    sent: &mut u64,
    taker: &mut T,
) -> SqlResult<(String, bool)> {
    if portal.undo.trail.is_some() && Box::pin(replay(portal, limit, sent, taker)).await? {
        let is_done = *sent < limit;
        return Ok((with_count(&portal.empty_tag(), *sent), is_done));
    }

    // If an error ends this, the portal has no more rows.
    let mut suspended = match std::mem::replace(&mut portal.progress, Progress::Done) {
        Progress::Done => return Ok((portal.empty_tag(), true)),
        Progress::Suspended(suspended) => suspended,
        Progress::Fresh => reader.begin(portal, limit - *sent).await?,
    };

    taker.begin_batch()?;
    while *sent < limit {
        if let Some(row) = suspended.waiting.pop_front() {
            // WHERE CURRENT OF means the row that was taken last.
            portal.stands_on(Some(&row));
            taker.take(&row)?;
            *sent += 1;
            if let Some(trail) = &mut portal.undo.trail {
                trail.rows.push(&row);
                trail.next += 1;
                Box::pin(trail.rows.settle()).await?;
            }
            taker.ready().await?;
            continue;
        }

        // The plan has ended, and no row is left.
        let Some(reading) = suspended.reading.take() else { break };
        portal.undo.note_read(&reading.run.planned);
        let (reading, rows) = reader.read(reading, limit - *sent).await?;
        suspended.reading = (!rows.is_empty()).then_some(reading);
        suspended.waiting = rows;
        taker.begin_batch()?;
    }

    // With all wanted rows sent, more may follow: the next Execute finds out, as in PostgreSQL.
    let tag = with_count(&suspended.tag, *sent);
    let is_done = *sent < limit;

    // Behind the last row, the cursor stands on no row.
    if is_done {
        portal.stands_on(None);
    } else {
        portal.progress = Progress::Suspended(suspended);
    }
    Ok((tag, is_done))
}

/// Hands out the rows again that an undone attempt has taken. True if the query has nothing to add.
async fn replay<T: TakeRow>(
    portal: &mut Portal,
    limit: u64,
    sent: &mut u64,
    taker: &mut T,
) -> SqlResult<bool> {
    const PAGE_ROWS: u64 = 256;

    taker.begin_batch()?;
    while let Some(trail) = &mut portal.undo.trail {
        let end = trail.next + (limit - *sent).min(PAGE_ROWS) as usize;
        let rows = trail.rows.rows(trail.next, end).await?;
        if rows.is_empty() {
            break;
        }

        trail.next += rows.len();
        for row in rows {
            portal.stands_on(Some(&row));
            taker.take(&row)?;
            *sent += 1;
            taker.ready().await?;
        }
    }
    portal.undo.drop_spent_trail();

    let is_done = matches!(portal.progress, Progress::Done);
    if is_done && *sent < limit {
        portal.stands_on(None);
    }
    Ok(is_done)
}

impl Portal {
    /// The query of a cursor has got its snapshot.
    pub(crate) fn open(&mut self, mut reading: Box<Reading>) {
        if !self.is_one_way {
            reading.allow_scrolling();
        }
        if let Some((current, moves)) = self.current.as_ref().zip(reading.moves.take()) {
            current.watch(moves);
        }
        self.progress = Progress::Suspended(Suspended::of_query((reading, VecDeque::new())));
    }

    /// The tag of an Execute that finds the portal at its end.
    fn empty_tag(&self) -> String {
        match &self.statement.ast {
            Some(ast) if self.statement.class != Class::Plan => ast.tag(),
            Some(ast::Statement::Dml(dml)) if matches!(**dml, ast::Dml::Insert(_)) => {
                "INSERT 0 0".to_owned()
            }
            Some(write @ ast::Statement::Dml(_)) => format!("{} 0", write.tag()),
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
    /// The plan may have run since the last row.
    fn begin_batch(&mut self) -> SqlResult<()> {
        Ok(())
    }
    fn take(&mut self, row: &[Datum]) -> SqlResult<()>;
    fn ready(&mut self) -> impl Future<Output = SqlResult<()>> + Send;
}

/// Rows go to the client.
pub(crate) struct Sender<'a> {
    pub sink: &'a mut dyn RowSink,
    /// How many columns it sees: more may follow.
    pub columns: usize,
    pub shared: &'a SessionState,
    pub fields: &'a [Field],
    pub formats: &'a [Format],
    /// Those that the sink has got.
    pub settings: Settings,
    /// What the statement has made of them.
    pub changed: Option<Settings>,
}

impl TakeRow for Sender<'_> {
    fn begin_batch(&mut self) -> SqlResult<()> {
        self.changed = self.shared.changed_settings(&self.settings);
        if self.changed.is_some() { self.shared.require_gateway() } else { Ok(()) }
    }
    fn take(&mut self, row: &[Datum]) -> SqlResult<()> {
        let row = &row[..self.columns.min(row.len())];
        match &self.changed {
            Some(settings) => {
                send_reformatted(self.sink, row.to_vec(), self.fields, self.formats, settings)
            }
            None => self.sink.row(row),
        }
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
