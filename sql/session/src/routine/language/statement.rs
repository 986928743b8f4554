//! Statements that functions run, in the transaction of the statement that calls them.

use super::cache::current_view;
use super::cursors::{NestedReader, is_about_cursor};
use super::prepared::is_about_prepared;
use super::retry::{NestedRun, with_current_plan};
use super::{Call, plain_calls};
use crate::audit::Origin;
use crate::execute::reading::Reading;
use crate::prepare::classify::{Class, classify};
use crate::prepare::planning::{CachedPlan, PlannedStatement, plan_in_function};
use crate::prepare::prepared::SYNTAX_BYTES;
use crate::prepare::text::parse_body;
use crate::state::inputs::Inputs;
use crate::transaction::Transaction;
use crate::utility::{Code, Command, Language};
use binder::{Parameters, TextIndex};
use executor::host::SessionCalls;
use executor::spill::ResultRows;
use executor::{calculated_value, is_calculated};
use grammar::ast::Statement;
use grammar::{ParsedStatement, function_body};
use parking_lot::Mutex;
use plan::HostFunction;
use plan::eval::Env;
use plan::expr::{Expr, ExprKind};
use rustc_hash::FxBuildHasher;
use std::hash::BuildHasher;
use std::sync::Arc;
use types::{Datum, Oid, Settings, SqlError, SqlResult, SqlType};

/// A longer body is parsed again in each transaction.
const LASTING_BYTES_MAX: usize = 8 << 10;

/// The statements of a function with their plans.
pub(super) struct Cached {
    text: String,
    index: TextIndex,
    statements: Vec<(ParsedStatement, Mutex<Option<Arc<PlannedStatement>>>)>,
    /// The committed catalog and the definition that it was read for, and the types of the arguments.
    catalog: u64,
    function: Option<Arc<catalog::Function>>,
    args: Vec<Oid>,
    /// It may mean the same in the next transaction.
    is_lasting: bool,
}

/// Types of the columns, and rows.
type Rows = (Vec<SqlType>, ResultRows);

impl Cached {
    /// The body of the function that is called.
    pub(super) async fn of(call: &mut Call<'_>) -> SqlResult<Arc<Cached>> {
        // A polymorphic function has other plans for other types of arguments, and one of RECORD for other columns.
        let (view, called, text) =
            (current_view(call.shared, call.transaction), call.function, call.body());
        let types_key = call.shared.guc.lock().derived().types_key;
        let mode = (called.has_inverse(), &called.columns);
        let surroundings = FxBuildHasher.hash_one((&called.args, types_key, view.role, mode));
        let (key, function) =
            ((called.oid, called.collation, surroundings), view.catalog.function(called.oid));

        // The function may have been replaced since the last call.
        let is_same = |known: &&Arc<Cached>| {
            known.catalog == view.catalog.base_id()
                && known.function.as_ref().map(Arc::as_ptr) == function.map(Arc::as_ptr)
                && known.args == called.args
                && known.text == text
        };
        if let Some(cached) = call.transaction.functions.code().bodies.get(&key).filter(is_same) {
            return Ok(cached.clone());
        }

        let statements = Box::pin(parse_body(call.shared, text)).await?;
        let cached = Arc::new(Cached {
            catalog: view.catalog.base_id(),
            function: function.cloned(),
            args: called.args.clone(),
            is_lasting: text.len() <= LASTING_BYTES_MAX,
            ..Cached::new(text, statements)
        });
        call.transaction.functions.make_room(text.len() * SYNTAX_BYTES);
        call.transaction.functions.code().bodies.insert(key, cached.clone());
        call.transaction.functions.has_new_bodies = true;
        Ok(cached)
    }

    /// True if it may be kept for the next transaction.
    pub(super) fn may_last(&self) -> bool {
        let may_last = |planned: &Arc<PlannedStatement>| planned.is_cacheable();
        self.is_lasting
            && self.statements.iter().all(|(_, known)| known.lock().as_ref().is_none_or(may_last))
    }

    /// A text that is no function's body.
    pub(super) fn read(text: &str) -> SqlResult<Cached> {
        let cached = Cached::new(text, function_body(text)?);
        if cached.statements.is_empty() {
            return Err(SqlError::new(types::sqlstate::SYNTAX_ERROR, "the query is empty"));
        }
        Ok(cached)
    }

    /// The statements of a text, still without plans.
    pub(super) fn new(text: &str, statements: Vec<ParsedStatement>) -> Cached {
        let statements = statements.into_iter().map(|parsed| (parsed, Mutex::new(None)));
        Cached {
            text: text.to_owned(),
            index: TextIndex::new(text),
            statements: statements.collect(),
            catalog: 0,
            function: None,
            args: Vec::new(),
            is_lasting: false,
        }
    }

    fn text_of(&self, parsed: &ParsedStatement) -> &str {
        self.text.get(parsed.text.clone()).unwrap_or(&self.text)
    }

    pub(super) fn len(&self) -> usize {
        self.statements.len()
    }
}

/// A statement of a body that only computes a value, for a caller that needs it very often.
pub(super) struct Calculation {
    planned: Arc<CachedPlan>,
    calls: Box<dyn SessionCalls>,
    settings: Settings,
}

impl Calculation {
    /// `None` for any other statement. It has just run, which has checked its privileges.
    pub(super) fn of(call: &mut Call<'_>, cached: &Cached, at: usize) -> Option<Calculation> {
        let view = current_view(call.shared, call.transaction);
        let planned = Arc::new(cached.statements[at].1.lock().as_ref()?.for_view(&view)?);
        if view.is_audited || planned.plan.fails.is_some() || !is_calculated(&planned.plan) {
            return None;
        }
        let calls = plain_calls(&view, &planned.plan, call.transaction)?;
        let settings = Settings { names: Some(types::Names(view)), ..call.shared.settings() };
        Some(Calculation { planned, calls, settings })
    }

    /// A trial, which has no effect; `None` if the statement has to run.
    pub(super) fn value(&self, params: &[Datum], transaction: &mut Transaction) -> Option<Datum> {
        let (functions, calls) = (&*self.planned.view, &*self.calls);
        let env = Env { params, functions, calls: Some(calls), ..Env::bare(&self.settings) };
        calls.is_current(transaction).then(|| calculated_value(&self.planned.plan, &env).ok())?
    }
}

/// Runs one statement of a function's body.
pub(super) async fn run_statement(
    call: &mut Call<'_>,
    cached: &Cached,
    at: usize,
) -> SqlResult<(Vec<SqlType>, Vec<Vec<Datum>>)> {
    run_spilling(call, cached, at, false).await.map(|(types, rows)| (types, rows.first))
}

/// The same for a caller that may read rows from a file.
pub(super) async fn run_spilling(
    call: &mut Call<'_>,
    cached: &Cached,
    at: usize,
    may_spill: bool,
) -> SqlResult<Rows> {
    // Each statement of a VOLATILE function sees what others have committed before it.
    let is_fresh = call.is_volatile();
    call.transaction.txn.next_in_function(is_fresh);
    let (parsed, _) = &cached.statements[at];

    if let Some(statement) = planned_node(parsed) {
        // The value is in the first row of the last statement.
        let is_value = at + 1 == cached.len()
            && !call.function.returns_set
            && call.function.returns.oid != types::oid::VOID;
        return with_current_plan!(call, {
            let planned = plan(call, statement, cached, at)?;
            let limit = if is_value { 1 } else { usize::MAX };
            let rows = run_plan(call, &planned, limit, may_spill && !is_value).await;
            (planned, rows)
        });
    }

    // Commands such as CREATE TABLE have no plan.
    let code = Code { language: Language::Sql, is_volatile: is_fresh };
    let (shared, transaction) = (call.shared, &mut *call.transaction);
    if is_about_prepared(parsed) {
        Command(&parsed.ast).check_allowed(code)?;
        NestedReader { shared, transaction }.run_prepared(parsed, &cached.text).await?;
        return Ok(Rows::default());
    }
    if is_about_cursor(parsed) {
        Command(&parsed.ast).check_allowed(code)?;
        let mut cursors = NestedReader { shared, transaction };
        Box::pin(cursors.run(parsed, &cached.text, &call.function.args, &call.args)).await?;
        return Ok(Rows::default());
    }

    let parameters = parameters(call.function, &call.function.args);
    let inputs = Inputs::Arguments(&parameters, &call.function.args, &call.args);
    Command(&parsed.ast).run_in_function(shared, transaction, &cached.text, inputs, code).await?;
    Ok(Rows::default())
}

/// Opens a statement of a function's body, if it is a query whose effects show how far it is read.
pub(super) async fn open_statement(
    call: &mut Call<'_>,
    cached: &Cached,
    at: usize,
) -> SqlResult<Option<Box<Reading>>> {
    let is_fresh = call.is_volatile();
    call.transaction.txn.next_in_function(is_fresh);
    let (parsed, _) = &cached.statements[at];
    let Some(statement) = planned_node(parsed) else { return Ok(None) };

    with_current_plan!(call, {
        let planned = plan(call, statement, cached, at)?;
        if !planned.has_effects_by_row() {
            return Ok(None);
        }
        let reading = Reading::open(call.shared, call.transaction, &planned, &call.args).await;
        (planned, reading.map(Some))
    })
}

/// A statement that has a plan.
pub(super) fn planned_node(parsed: &ParsedStatement) -> Option<&Statement> {
    Some(&parsed.ast).filter(|statement| classify(statement) == Class::Plan)
}

/// The plan made before, if it still fits.
fn plan(
    call: &mut Call<'_>,
    statement: &Statement,
    cached: &Cached,
    at: usize,
) -> SqlResult<Arc<CachedPlan>> {
    let (parsed, known) = &cached.statements[at];
    let view = current_view(call.shared, call.transaction);
    let mut known = known.lock();
    if let Some(planned) = known.as_ref().and_then(|known| known.for_view(&view)) {
        return Ok(Arc::new(planned));
    }

    // A statement is planned when its turn comes: the ones before it may have made its tables.
    let function = call.function;
    let is_last = at + 1 == cached.len() && cached.function.is_some();
    let parameters = parameters_at(function, &function.args, is_last);

    // A body in SQL itself was bound when it was written.
    let path = function.code.as_ref().and_then(|code| code.search_path.as_deref());
    let view = match path.map(catalog::split_stored_path) {
        Some((_, version)) if version != view.version => Arc::new(view.under(version)),
        _ => view,
    };
    let settings = Settings { reads_former_labels: path.is_some(), ..call.shared.settings() };
    let text = ((cached.text.as_str(), Some(&cached.index)), function.sources());
    let fresh = plan_in_function(&view, statement, text, &function.args, parameters, &settings)?;
    let fresh = Arc::new(fresh.with_origin(Origin::Statement(cached.text_of(parsed).into())));
    call.transaction.functions.make_room(fresh.bytes);
    *known = Some(fresh.statement().clone());
    call.transaction.functions.has_new_bodies = true;
    Ok(fresh)
}

/// What names and numbers of parameters stand for: the arguments of the call.
pub(super) fn parameters(function: &HostFunction, args: &[Oid]) -> Parameters {
    let value = |(at, ty): (usize, &Oid)| Expr::new(ExprKind::Param(at), SqlType::new(*ty));
    Parameters {
        function: function.name.clone(),
        names: function.names.clone(),
        values: args.iter().enumerate().map(value).collect(),
        collation: function.collation,
        is_immutable: function.volatility == functions::Volatility::Immutable,
        result: None,
    }
}

/// The same for a statement of the body. The last one gives the result.
pub(super) fn parameters_at(function: &HostFunction, args: &[Oid], is_last: bool) -> Parameters {
    let fields = || match types::fields_of(types::base_oid(function.returns.oid)) {
        Some(row) if function.columns.is_empty() => row.fields.iter().map(|own| own.ty).collect(),
        _ => function.columns.iter().map(|(_, ty)| *ty).collect(),
    };
    Parameters {
        result: is_last.then(|| (function.returns, fields())),
        ..parameters(function, args)
    }
}

async fn run_plan(
    call: &mut Call<'_>,
    planned: &Arc<CachedPlan>,
    limit: usize,
    may_spill: bool,
) -> SqlResult<Rows> {
    let mut frame = call.transaction.functions.take_frame();
    let (settings, params, is_volatile) =
        (&call.shared.settings(), call.args.clone(), call.is_volatile());
    let run = NestedRun {
        shared: call.shared,
        transaction: &mut *call.transaction,
        settings,
        params,
        is_volatile,
        limit,
        may_spill,
        before_error: None,
    };
    let (rows, _) = run.run(&mut frame, planned).await?;
    call.transaction.functions.keep_frame(frame);

    let types = planned.fields.iter().flat_map(|fields| fields.iter()).map(|field| field.ty);
    Ok((types.collect(), rows))
}
