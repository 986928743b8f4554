//! Prepared statements: a text, its syntax tree, and the plan made from it for the catalog of the
//! moment.

use super::catalog_write::CatalogWrite;
use super::classify::{Class, classify};
use super::executed::explains_execute;
use super::options::Source;
use super::planning::{CachedPlan, PlannedStatement, Purpose, plan_statement};
use super::statement_cache::StatementKey;
use super::text::missing_parameter;
use crate::audit::Origin;
use crate::common::sink::Field;
use crate::monitor::Fingerprint;
use crate::resolve::statement_context::StatementContext;
use crate::state::offload::{self, LONG_TEXT_BYTES};
use crate::utility::Command;
use base::memory::Reclaim;
use binder::TextIndex;
use bytestring::ByteString;
use grammar::ParsedStatement;
use grammar::ast::{self, SessionCommand};
use parking_lot::{Mutex, RwLock};
use std::ops::{Deref, Range};
use std::sync::{Arc, OnceLock};
use types::{Datum, Oid, Settings, SqlError, SqlResult, SqlType, text};

/// About what a syntax tree takes for each byte of its text.
pub(crate) const SYNTAX_BYTES: usize = 64;

/// A statement as all sessions of the process share it.
pub struct SharedStatement {
    /// The whole query string that it came in: positions in errors count from its start.
    pub sql: ByteString,
    /// The index of that string, if it has other statements too.
    index: Option<Arc<TextIndex>>,
    /// Itself as the client wrote it.
    text: ByteString,
    /// Where the command that it is, or is a part of, stands in the string.
    place: Range<usize>,
    /// `None` for an empty query.
    pub ast: Option<ast::Statement>,
    pub(crate) class: Class,
    /// Types of parameters that the client declared; 0 is undeclared.
    params: Vec<Oid>,
    pub(crate) purpose: Purpose,
    fingerprint: OnceLock<Fingerprint>,
    /// Set once the statement cache has it.
    pub(super) cached_as: OnceLock<StatementKey>,
    /// The newest plan.
    planned: RwLock<Option<Arc<PlannedStatement>>>,
}

impl SharedStatement {
    /// A statement of a query string.
    pub(crate) fn new(
        sql: ByteString,
        parsed: ParsedStatement,
        params: Vec<Oid>,
    ) -> SharedStatement {
        let (class, ast, place) = (classify(&parsed.ast), Some(parsed.ast), parsed.text);

        let text = sql.get(place.clone()).map(|text| sql.slice_ref(text)).unwrap_or_default();
        SharedStatement {
            sql,
            index: None,
            text,
            place,
            ast,
            class,
            params,
            purpose: Purpose::Plain,
            fingerprint: OnceLock::new(),
            cached_as: OnceLock::new(),
            planned: RwLock::new(None),
        }
    }

    pub(crate) fn fingerprint(&self) -> &Fingerprint {
        self.fingerprint.get_or_init(|| Fingerprint::of(&self.text, self.class == Class::Plan))
    }

    pub(super) fn source(&self) -> Source<'_> {
        let front = self.sql.get(..self.place.start).unwrap_or_default();
        let comments = front.rsplit(';').next().unwrap_or_default();
        Source {
            comments,
            text: self.sql.get(self.place.clone()).unwrap_or_default(),
            is_top_level: true,
        }
    }

    /// The whole query string with its comments, unless that has other statements.
    pub(crate) fn audited_text(&self) -> ByteString {
        if self.index.is_some() { self.text.clone() } else { self.sql.clone() }
    }

    /// What `sharddb.statements` shows as an example.
    pub(crate) fn sample(&self) -> Option<&str> {
        (self.class == Class::Plan).then_some(&*self.text)
    }

    /// Itself as something to run without a plan; `None` for an empty query.
    pub(crate) fn command(&self) -> Option<Command<'_>> {
        self.ast.as_ref().map(Command)
    }

    /// The plan for this view of the catalog: the one made before if it still fits.
    pub(crate) fn plan(
        self: &Arc<Self>,
        view: &Arc<StatementContext>,
        settings: &Settings,
    ) -> SqlResult<Arc<CachedPlan>> {
        let known = self.planned.read().clone().filter(|known| !known.uses.has_time_constant);
        if let Some(planned) = known.and_then(|known| known.for_view(view)) {
            return Ok(Arc::new(planned));
        }

        let fresh = self.plan_unshared(view, settings, &self.params)?;

        // Other sessions have other statements under the same name.
        if !self.ast.as_ref().is_some_and(explains_execute) {
            *self.planned.write() = Some(fresh.statement().clone());
            if let Some(key) = self.cached_as.get() {
                view.shared
                    .engine
                    .statements()
                    .keep(key.clone(), fresh.is_cacheable().then(|| self.clone()));
            }
        }
        Ok(Arc::new(fresh))
    }

    /// The memory of its syntax tree and plan.
    pub(super) fn bytes(&self) -> usize {
        self.sql.len() * SYNTAX_BYTES
            + self.planned.read().as_ref().map_or(0, |planned| planned.bytes)
    }

    fn plan_unshared(
        self: &Arc<Self>,
        view: &Arc<StatementContext>,
        settings: &Settings,
        params: &[Oid],
    ) -> SqlResult<CachedPlan> {
        match self.text.len() < LONG_TEXT_BYTES {
            true => self.plan_anew(view, settings, params),
            false => self.plan_offloaded(view, settings, params.to_vec()),
        }
    }

    fn plan_anew(
        &self,
        view: &Arc<StatementContext>,
        settings: &Settings,
        params: &[Oid],
    ) -> SqlResult<CachedPlan> {
        let Some(ast) = &self.ast else {
            return Err(SqlError::internal("an empty query has no plan"));
        };
        let text = (&*self.sql, self.index.as_deref());
        let planned =
            plan_statement(view, ast, text, self.source(), params, self.purpose, settings)?;
        Ok(planned.with_origin(match self.purpose {
            Purpose::Arguments => Origin::Expression(self.audited_text()),
            _ => Origin::Statement(self.audited_text()),
        }))
    }

    /// Plans on another thread. A walk over the tree of a long text has no pause, and the planner
    /// makes dozens of them.
    fn plan_offloaded(
        self: &Arc<Self>,
        view: &Arc<StatementContext>,
        settings: &Settings,
        params: Vec<Oid>,
    ) -> SqlResult<CachedPlan> {
        let (statement, own_view, settings) = (self.clone(), view.clone(), settings.clone());
        offload::run(&view.shared, move || statement.plan_anew(&own_view, &settings, &params))
    }
}

/// One statement of a session, prepared under a name or for one use.
pub struct Statement {
    pub(crate) shared: Arc<SharedStatement>,
    /// Itself as the client wrote it.
    pub text: ByteString,
    /// Types of parameters that the client declared; 0 is undeclared.
    pub(crate) declared: Vec<Oid>,
    /// Made by PREPARE, for `pg_prepared_statements`.
    pub is_from_sql: bool,
    /// Its text asks for spans, in a comment that the shared part may lack.
    pub(crate) is_sampled: bool,
    /// When it got its name, microseconds since 2000.
    pub prepared: i64,
    /// The `types_key` of the session at its Parse message.
    pub(crate) parsed_under: Option<u64>,
    /// The columns that the client was told of first.
    pub(crate) fields: OnceLock<Option<Arc<[Field]>>>,
    /// The types that its first plan has given the parameters. All values are read as these.
    pub(crate) inferred: OnceLock<Arc<[Oid]>>,
    /// The values of its last Bind during DDL, and the texts that they were read from.
    pub(crate) sent: Mutex<Option<SentValues>>,
    /// The plan of its last use, which has those columns. No other session wants this lock.
    last_plan: Mutex<Option<Arc<PlannedStatement>>>,
}

pub(crate) struct SentValues {
    pub values: Arc<[Datum]>,
    /// `None` for NULL and for the binary format.
    pub texts: Vec<Option<String>>,
}

/// A prepared statement gives up its plan, unless the next one would hold another time.
impl Reclaim for Statement {
    fn reclaim(&self) {
        let _own = self.last_plan.lock().take_if(|planned| !planned.uses.has_time_constant);
        let _shared = self.shared.planned.write().take();
    }
}

impl Deref for Statement {
    type Target = SharedStatement;

    fn deref(&self) -> &SharedStatement {
        &self.shared
    }
}

impl Statement {
    /// A statement of a query string.
    pub(crate) fn new(sql: ByteString, parsed: ParsedStatement, declared: Vec<Oid>) -> Statement {
        Statement::of(Arc::new(SharedStatement::new(sql, parsed, declared)))
    }

    /// A statement of a simple query. `index`: that of a string with several statements.
    pub(crate) fn simple(
        sql: ByteString,
        index: Option<Arc<TextIndex>>,
        parsed: ParsedStatement,
    ) -> Statement {
        let shared = SharedStatement { index, ..SharedStatement::new(sql, parsed, Vec::new()) };
        Statement::of(Arc::new(shared))
    }

    /// A session's use of a statement.
    pub(crate) fn of(shared: Arc<SharedStatement>) -> Statement {
        let (text, declared) = (shared.text.clone(), shared.params.clone());
        Statement {
            shared,
            text,
            declared,
            is_from_sql: false,
            is_sampled: false,
            prepared: 0,
            parsed_under: None,
            fields: OnceLock::new(),
            inferred: OnceLock::new(),
            sent: Mutex::new(None),
            last_plan: Mutex::new(None),
        }
    }

    /// The statement inside of PREPARE or DECLARE. It has the text of the whole command.
    pub(crate) fn inner(&self, ast: ast::Statement, declared: Vec<Oid>) -> Statement {
        let parsed = ParsedStatement { ast, text: 0..self.sql.len() };
        let purpose = match self.ast {
            Some(ast::Statement::Session(SessionCommand::Declare(_))) => Purpose::Cursor,
            _ => Purpose::Plain,
        };
        let shared = SharedStatement::new(self.sql.clone(), parsed, declared);
        Statement {
            text: self.text.clone(),
            ..Statement::of(Arc::new(SharedStatement {
                purpose,
                place: self.place.clone(),
                ..shared
            }))
        }
    }

    /// The part that sessions share.
    pub(crate) fn shared(&self) -> &Arc<SharedStatement> {
        &self.shared
    }

    /// A query string without any statement.
    pub(crate) fn empty(sql: ByteString) -> Statement {
        Statement::of(Arc::new(SharedStatement {
            sql,
            index: None,
            text: "".into(),
            place: 0..0,
            ast: None,
            class: Class::Session,
            params: Vec::new(),
            purpose: Purpose::Plain,
            fingerprint: OnceLock::new(),
            cached_as: OnceLock::new(),
            planned: RwLock::new(None),
        }))
    }

    /// Types of its columns; `None` if it returns no rows.
    pub fn result_types(&self) -> Option<Vec<Oid>> {
        Some(self.fields.get()?.as_ref()?.iter().map(|field| field.ty.oid).collect())
    }

    /// Types of its parameters, as far as they are known.
    pub fn param_types(&self) -> Vec<Oid> {
        let planned = self.shared.planned.read();
        let known = self.inferred.get().or(planned.as_ref().map(|planned| &planned.params));
        known.map_or_else(|| self.declared.clone(), |params| params.to_vec())
    }

    /// True for a query string without any statement.
    pub(crate) fn is_empty(&self) -> bool {
        self.ast.is_none()
    }

    /// See [`PlannedStatement::is_cacheable`].
    pub(crate) fn is_cacheable(&self) -> bool {
        self.last_plan.lock().as_ref().is_none_or(|planned| planned.is_cacheable())
    }

    pub(crate) fn has_time_constant(&self) -> bool {
        self.last_plan.lock().as_ref().is_some_and(|planned| planned.uses.has_time_constant)
    }

    /// The plan of its last use, if that fits this view of the catalog.
    pub(crate) fn known_plan(&self, view: &StatementContext) -> Option<Arc<PlannedStatement>> {
        let known = self.last_plan.lock().clone();
        known.filter(|known| known.fits(view))
    }

    /// The plan for this view of the catalog. Its columns and the types of its parameters are always the same.
    pub(crate) fn plan(
        &self,
        view: &Arc<StatementContext>,
        settings: &Settings,
    ) -> SqlResult<Arc<CachedPlan>> {
        if let Some(statement) = self.known_plan(view) {
            return Ok(Arc::new(CachedPlan { statement, view: view.clone() }));
        }

        let mut planned = self.plan_as_written(view, settings)?;
        let inferred = self.inferred.get_or_init(|| planned.params.clone());
        if *inferred != planned.params {
            planned = Arc::new(self.shared.plan_unshared(view, settings, inferred)?);
        }

        self.check_columns(&planned)?;
        if !self.ast.as_ref().is_some_and(explains_execute) {
            *self.last_plan.lock() = Some(planned.statement().clone());
        }
        Ok(planned)
    }

    /// The plan for another attempt with these values, and the values as it needs them. PostgreSQL would have waited for DDL before
    /// it read them, or described the columns of a simple query.
    pub(crate) fn replan(
        &self,
        view: &Arc<StatementContext>,
        settings: &Settings,
        (params, is_simple): (&Arc<[Datum]>, bool),
    ) -> SqlResult<(Arc<CachedPlan>, Arc<[Datum]>)> {
        let inferred = self.inferred.get().filter(|_| !self.is_from_sql);
        let Some(inferred) = inferred.filter(|_| self.known_plan(view).is_none()) else {
            return Ok((self.plan(view, settings)?, params.clone()));
        };
        let planned = self.plan_as_written(view, settings)?;
        if !is_simple {
            self.check_columns(&planned)?;
        }

        // Without its text, a value counts as written before the change.
        let sent = self.sent.lock();
        let sent = sent.as_ref().filter(|sent| Arc::ptr_eq(&sent.values, params));
        let mut values = Vec::with_capacity(params.len());
        for (at, ((value, from), to)) in
            params.iter().zip(&**inferred).zip(&*planned.param_types).enumerate()
        {
            let printed = || text::to_string(value, SqlType::new(*from), settings);
            values.push(match value {
                _ if *from == to.oid => value.clone(),
                Datum::Null => types::null_of(*to, settings)?,
                _ => {
                    let written = sent.and_then(|sent| sent.texts[at].clone());
                    text::parse(*to, &written.unwrap_or_else(printed), settings)?
                }
            });
        }
        Ok((planned, values.into()))
    }

    /// Parameters that the client has not declared get the types that their places have now.
    fn plan_as_written(
        &self,
        view: &Arc<StatementContext>,
        settings: &Settings,
    ) -> SqlResult<Arc<CachedPlan>> {
        // The sessions that share it expect constants that are read under the settings of its Parse message.
        let is_current = |key: u64| key == view.shared.guc.lock().derived().types_key;
        match self.parsed_under.is_none_or(is_current) {
            true => self.shared.plan(view, settings),
            false => self.shared.plan_unshared(view, settings, &self.shared.params).map(Arc::new),
        }
    }

    fn check_columns(&self, planned: &CachedPlan) -> SqlResult<()> {
        let first = self.fields.get_or_init(|| planned.fields.clone());
        let is_same = *first == planned.fields
            || are_same_columns(first.as_deref(), planned.fields.as_deref());
        if is_same { Ok(()) } else { Err(result_type_changed()) }
    }
}

/// Whether two results have columns of the same names and types, of whatever tables.
fn are_same_columns(a: Option<&[Field]>, b: Option<&[Field]>) -> bool {
    let columns = |fields: Option<&[Field]>| {
        let fields = fields.unwrap_or_default().iter();
        fields.map(|field| (field.name.clone(), field.ty)).collect::<Vec<_>>()
    };
    a.is_some() == b.is_some() && columns(a) == columns(b)
}

fn result_type_changed() -> SqlError {
    // Drivers know the error by its routine, and prepare the statement again.
    SqlError::not_supported("cached plan must not change result type")
        .with_routine("RevalidateCachedQuery")
}

/// The query inside a command that takes its parameters from it: DECLARE CURSOR, CREATE TABLE AS and their kin.
pub(crate) fn inner_query(statement: &Statement) -> Option<ast::Statement> {
    match statement.ast.as_ref()? {
        ast::Statement::Session(SessionCommand::Declare(declare)) => {
            Some(ast::Statement::Query(declare.query.clone()))
        }
        other
            if statement.class == Class::Ddl
                && missing_parameter(Some(other), &statement.sql, 0).is_some() =>
        {
            binder::filling_query(other).or_else(|| CatalogWrite::of(other)?.query().ok())
        }
        _ => None,
    }
}
