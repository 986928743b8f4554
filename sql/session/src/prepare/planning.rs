//! From a syntax tree to a plan that can be run any number of times, and one run of it.

use super::arbiters::OpenArbiters;
pub use super::cached_plan::CachedPlan;
pub(crate) use super::cached_plan::{PlannedStatement, Run};
use super::cached_plan::{
    denied_calls, has_slow_start, locked_tables, read_tables, runs_code, target_tables,
    written_tables,
};
use super::executed::{explained, explains_execute};
use super::literals::LiteralInput;
use super::options::{Source, options};
use super::snapshot_timing::SnapshotTiming;
use super::template::plan_pruned;
use super::unbound::{RecordedVariables, Scope, UnboundStatement};
use crate::access::ServerQuery;
use crate::audit::Origin;
use crate::common::sink::Field;
use crate::resolve::statement_context::StatementContext;
use crate::state::inputs::Inputs;
use base::Span;
use base::memory::Meter;
use binder::{BindContext, Parameters, TextIndex};
use catalog::layout::{index_span, row_span};
use catalog::{Oid, TableKind, ViewSource};
use functions::with_waiter;
use grammar::ast;
use plan::logical::LogicalPlan;
use plan::{BoundStatement, Command};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use types::{Datum, Settings, SqlResult, SqlType};

impl StatementContext {
    /// What the binder needs for a text without parameters.
    pub(crate) fn bind_context<'a>(
        &'a self,
        sql: &'a str,
        settings: &'a Settings,
    ) -> BindContext<'a> {
        BindContext::new(sql, self, settings)
    }
}

/// The text in which a statement stands, and its index if other statements stand there too.
pub(crate) type Text<'a> = (&'a str, Option<&'a TextIndex>);

/// What a statement is planned for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Purpose {
    Plain,
    /// The query of DECLARE CURSOR.
    Cursor,
    /// Simple queries that differ in their literals: see [`super::normalize`].
    Shape,
    /// The query that computes the arguments of EXECUTE.
    Arguments,
}

/// Binds and plans a query of the server's own, if its role may call the functions in it.
pub fn plan_server_query(view: &StatementContext, query: ServerQuery<'_>) -> SqlResult<CachedPlan> {
    let (view, statement) = (Arc::new(query.view(view)), grammar::parse_statement(query.sql)?);
    let planned = plan_single(&view, &statement, query.sql, query.params, &view.server_settings())?;

    // Some callers take the plan apart, and never start it.
    view.check_needs(&planned.needs)?;
    Ok(planned)
}

/// Binds and plans a statement of a user that is alone in its text.
pub(crate) fn plan_single(
    view: &Arc<StatementContext>,
    statement: &ast::Statement,
    sql: &str,
    declared: &[Oid],
    settings: &Settings,
) -> SqlResult<CachedPlan> {
    plan_statement(
        view,
        statement,
        (sql, None),
        Source::nested(sql),
        declared,
        Purpose::Plain,
        settings,
    )
}

/// The relations that binding a statement finds, as far as it gets.
pub(crate) fn relations_bound(
    view: &Arc<StatementContext>,
    statement: &ast::Statement,
    sql: &str,
    declared: &[Oid],
    settings: &Settings,
) -> Vec<Oid> {
    let noting = view.noting();
    let unbound = UnboundStatement::new(statement, (sql, None), declared, Scope::Client);
    drop(unbound.bind(None, &noting, &naming(view, settings)));

    let mut relations: Vec<Oid> = noting.uses().objects().collect();
    relations.sort_unstable();
    relations
}

/// Binds and plans a statement of a query string.
pub(super) fn plan_statement(
    view: &Arc<StatementContext>,
    statement: &ast::Statement,
    (sql, index): Text<'_>,
    source: Source<'_>,
    declared: &[Oid],
    purpose: Purpose,
    settings: &Settings,
) -> SqlResult<CachedPlan> {
    tracing::trace!(target: "statement", "plan_statement");
    let explained = match explains_execute(statement) {
        true => explained(view, statement, settings)?,
        false => None,
    };
    let (statement, declared) =
        explained.as_ref().map_or((statement, declared), |it| (&it.statement, &it.params));
    let settings = &naming(view, settings);

    // The plan notes what it has asked of the catalog, and serves as long as the answers are the
    // same.
    let (meter, noting) = (Meter::start(), view.noting());
    let unbound = UnboundStatement::new(statement, (sql, index), declared, Scope::Client);
    let is_cursor = purpose == Purpose::Cursor;
    let bound = BoundStatement { is_cursor, ..unbound.bind(None, &noting, settings)? };
    let literals = if purpose == Purpose::Shape { LiteralInput::of(&bound) } else { None };
    let source = explained.as_ref().map_or(source, |it| it.prepared.source());
    let mut planned = plan_bound(bound, Some(unbound), source, &meter, &noting, view, settings)?;

    // With its literals, the planner might have dropped the constant that fails, or the call that is denied.
    if let Some(own) = Arc::get_mut(&mut planned.statement)
        && own.plan.fails.is_none()
        && denied_calls(&own.plan).next().is_none()
    {
        own.literals = literals;
    }

    // The client binds only the parameters that it has declared, and no plan is made for their values.
    if binder::explains_generic_plan(statement)
        && let Some(own) = Arc::get_mut(&mut planned.statement)
    {
        own.params = own.params[..declared.len()].into();
        (own.param_types, own.bound) = (own.param_types[..declared.len()].into(), None);
    }
    if let Some(arguments) = explained.and_then(|explained| explained.arguments)
        && let Some(own) = Arc::get_mut(&mut planned.statement)
    {
        (own.arguments, own.params, own.param_types) =
            (Some(arguments), Arc::new([]), Arc::new([]));
    }
    Ok(planned)
}

/// Binds and plans a statement of a function's body. `sources`: the relations that its names stand for, if that was
/// bound when it was written.
pub(crate) fn plan_in_function(
    view: &Arc<StatementContext>,
    statement: &ast::Statement,
    ((text, index), sources): (Text<'_>, &[ViewSource]),
    args: &[Oid],
    parameters: Parameters,
    settings: &Settings,
) -> SqlResult<CachedPlan> {
    let settings = &naming(view, settings);
    let (meter, noting) = (Meter::start(), view.noting());
    let scope = Scope::Function(parameters, sources.into());
    let unbound = UnboundStatement::new(statement, (text, index), args, scope);
    let bound = unbound.bind(None, &noting, settings)?;
    plan_bound(bound, Some(unbound), Source::nested(text), &meter, &noting, view, settings)
}

/// Binds and plans a statement among the variables of code.
pub(crate) fn plan_in_code(
    view: &Arc<StatementContext>,
    statement: &ast::Statement,
    text: &str,
    variables: &dyn binder::Variables,
    settings: &Settings,
) -> SqlResult<CachedPlan> {
    let settings = &naming(view, settings);
    let (meter, noting) = (Meter::start(), view.noting());
    let scope = Scope::Code(RecordedVariables::new(variables));
    let unbound = UnboundStatement::new(statement, (text, None), &[], scope);
    let bound = unbound.bind(None, &noting, settings)?;
    plan_bound(bound, Some(unbound), Source::nested(text), &meter, &noting, view, settings)
}

/// Binds and plans the value of a variable of which a part changes: see [`binder::bind_part`].
pub(crate) fn plan_part(
    view: &Arc<StatementContext>,
    (names, steps): (&[String], &[ast::AccessExpr]),
    value: &ast::Statement,
    variables: &dyn binder::Variables,
    settings: &Settings,
) -> SqlResult<CachedPlan> {
    let settings = &naming(view, settings);
    let (meter, noting) = (Meter::start(), view.noting());
    let context = noting.bind_context("", settings);
    let bound = binder::bind_part(names, steps, value, variables, &context)?;
    plan_bound(bound, None, Source::default(), &meter, &noting, view, settings)
}

/// The query that fills a new table.
pub struct FillingPlan {
    pub planned: CachedPlan,
    pub params: Arc<[Datum]>,
    /// Those of its columns; 0 where none could be derived.
    pub collations: Vec<Option<Oid>>,
}

/// Binds and plans the query of CREATE TABLE AS or SELECT INTO.
pub fn plan_filling(
    view: &Arc<StatementContext>,
    query: &ast::Statement,
    sql: &str,
    inputs: Inputs<'_>,
    settings: &Settings,
) -> SqlResult<FillingPlan> {
    let settings = &naming(view, settings);
    let (meter, noting) = (Meter::start(), view.noting());
    let (bound, params) = inputs.bind(query, noting.bind_context(sql, settings))?;

    let collations =
        bound.output.iter().map(|(id, _)| bound.columns[id.0 as usize].collation).collect();
    Ok(FillingPlan {
        planned: plan_bound(
            bound,
            None,
            Source { is_top_level: true, ..Source::nested(sql) },
            &meter,
            &noting,
            view,
            settings,
        )?,
        params,
        collations,
    })
}

/// Binds a query without parameters, and plans what `edit` makes of it.
pub(crate) fn plan_edited(
    view: &Arc<StatementContext>,
    sql: &str,
    settings: &Settings,
    edit: impl FnOnce(&mut BoundStatement),
) -> SqlResult<CachedPlan> {
    let settings = &naming(view, settings);
    let (meter, noting, query) = (Meter::start(), view.noting(), grammar::parse_statement(sql)?);
    let mut bound = binder::bind_statement(&query, &noting.bind_context(sql, settings))?;
    edit(&mut bound);
    plan_bound(bound, None, Source::default(), &meter, &noting, view, settings)
}

/// Plans the query of a view, which need not be in the catalog.
pub fn plan_view(
    view: &Arc<StatementContext>,
    definition: &catalog::View,
    settings: &Settings,
) -> SqlResult<CachedPlan> {
    let settings = &naming(view, settings);
    let (meter, noting) = (Meter::start(), view.noting());
    let context = noting.bind_context("", settings);
    plan_bound(
        binder::bind_view_query(definition, &context)?,
        None,
        Source::default(),
        &meter,
        &noting,
        view,
        settings,
    )
}

/// The same settings for constants whose values depend on the catalog.
pub(super) fn naming(view: &Arc<StatementContext>, settings: &Settings) -> Settings {
    Settings { names: Some(types::Names(view.clone())), ..settings.clone() }
}

/// Plans a statement that was bound since the start of `meter`, with the view `noting`. With `unbound`, its targets are unexpanded.
fn plan_bound(
    mut bound: BoundStatement,
    unbound: Option<UnboundStatement<'_>>,
    source: Source<'_>,
    meter: &Meter,
    noting: &StatementContext,
    view: &Arc<StatementContext>,
    settings: &Settings,
) -> SqlResult<CachedPlan> {
    let (options, application) = options(view, source, bound.explain);
    bound.options = options;

    let open_arbiters = unbound.as_ref().and_then(|own| OpenArbiters::of(&bound, own, settings));
    let statement = plan_with_partitions(bound, unbound, meter, noting, settings)?;
    Ok(CachedPlan {
        statement: Arc::new(PlannedStatement { application, open_arbiters, ..statement }),
        view: view.clone(),
    })
}

/// The same for a statement that has its options.
pub(super) fn plan_with_partitions(
    mut bound: BoundStatement,
    unbound: Option<UnboundStatement<'_>>,
    meter: &Meter,
    noting: &StatementContext,
    settings: &Settings,
) -> SqlResult<PlannedStatement> {
    if noting.may_use_partitions() {
        return plan_pruned(bound, unbound, meter, noting, settings);
    }
    planner::share_between_writes(&mut bound);
    plan_expanded(bound, meter, noting, settings)
}

/// The same for a statement whose partitions are chosen, or for a template. The view takes notes.
pub(super) fn plan_expanded(
    mut bound: BoundStatement,
    meter: &Meter,
    view: &StatementContext,
    settings: &Settings,
) -> SqlResult<PlannedStatement> {
    // The planner takes `bound`, so this is looked up first.
    let fields = fields_of(&bound);
    let param_types = bound.params.clone();

    // EXPLAIN without ANALYZE writes nothing.
    let is_explain = bound.explain.is_some_and(|options| !options.analyze);
    let written = if is_explain { Vec::new() } else { written_tables(view, &bound.rel) };
    let targets = target_tables(&bound.rel);
    let read = read_tables(view, &bound.rel);
    let locked = if is_explain { Vec::new() } else { locked_tables(&bound.rel) };
    let runs_code = runs_code(&bound.rel);

    let runs = bound.command;
    let command = if bound.explain.is_some() { Command::Explain } else { runs };

    // Privileges may change while the plan is kept, so it says what it needs, and each run checks
    // that.
    let mut needs = view.take_needs(&mut bound);
    let populated = if is_explain { Ok(()) } else { view.check_populated(&needs) };
    let refusal =
        populated.and(super::published::check(&view.catalog, &bound.rel, view.version)).err();

    let may_replan =
        !param_types.is_empty() || command == Command::Select && has_slow_start(&bound.rel);
    let kept = (may_replan && !read.is_empty() && is_small(&bound.rel)).then(|| bound.clone());
    let planner = planner::PlanContext { settings, catalog: view };
    let plan = with_waiter(view.shared.clone(), || planner::plan(bound, &planner))?;
    needs.functions.extend(denied_calls(&plan));

    // The plan keeps the errors of its constants. An interruption must not stay as one of them.
    plan::CatalogView::interrupted(view).map_or(Ok(()), Err)?;

    // A procedure may commit, and would keep its caller's snapshot from being collected.
    let timing = match is_explain || runs == Command::Call {
        true => SnapshotTiming::default(),
        false => SnapshotTiming::of(&plan, !written.is_empty() || !locked.is_empty()),
    };

    // Other sessions may use this plan too, so it says for whom and for how long it is right.
    Ok(PlannedStatement {
        timing,
        plan: Arc::new(plan),
        bound: kept,
        template: None,
        open_arbiters: None,
        first_row: Default::default(),
        arguments: None,
        literals: None,
        fields,
        params: param_types.iter().map(|ty| ty.oid).collect(),
        param_types: param_types.into(),
        command,
        runs,
        temporary: temporary_spans(view, read.iter().map(|(table, _)| table).chain(&written)),
        written,
        targets,
        read,
        views: super::cached_plan::used_views(view, &needs),
        locked,
        runs_code,
        refusal,
        needs,
        origin: Origin::Command,
        uses: view.uses(),
        checked: state_of(view).map(AtomicU64::new),
        is_private: view.catalog.is_private(),
        path: view.path.clone(),
        planner_key: view.planner_key(),
        application: None,
        bytes: meter.bytes(),
    })
}

fn temporary_spans<'a>(
    view: &StatementContext,
    tables: impl Iterator<Item = &'a Oid>,
) -> Vec<(Oid, Span)> {
    let tables = tables.filter_map(|table| view.catalog.table(*table));
    let mut spans = Vec::new();
    for table in tables.filter(|table| table.kind == TableKind::Temporary) {
        let indexes = table.secondary_indexes().map(|index| index_span(table, index));
        spans.extend(indexes.chain([row_span(table)]).map(|span| (table.schema, span)));
    }
    spans
}

/// A statement with more nodes in its expressions takes too long to plan for each run.
const CUSTOM_NODES_MAX: usize = 20_000;

fn is_small(rel: &LogicalPlan) -> bool {
    let mut nodes = 0;
    rel.visit_exprs(&mut |_| nodes += 1);
    nodes <= CUSTOM_NODES_MAX
}

/// What plans are checked against, as numbers that differ when it does.
pub(super) fn state_of(view: &StatementContext) -> [u64; 2] {
    [view.catalog.id(), view.shared.engine.catalog().counts_id()]
}

fn fields_of(bound: &BoundStatement) -> Option<Arc<[Field]>> {
    if let Some(explain) = &bound.explain {
        let ty = match explain.format {
            plan::ExplainFormat::Json => SqlType::new(types::oid::JSON),
            plan::ExplainFormat::Xml => SqlType::new(types::oid::XML),
            plan::ExplainFormat::Text | plan::ExplainFormat::Yaml => SqlType::TEXT,
        };
        return Some(Arc::new([Field::computed("QUERY PLAN", ty)]));
    }

    if bound.output.is_empty() && bound.command != Command::Select {
        return None;
    }
    let fields = bound.output.iter().map(|(id, column)| Field {
        collation: bound.columns[id.0 as usize].collation.unwrap_or(0),
        field_collations: bound.columns[id.0 as usize].field_collations.clone(),
        ..field_of(column)
    });
    Some(fields.collect())
}

/// A column as clients are told of it.
pub(crate) fn field_of(column: &plan::OutputColumn) -> Field {
    Field {
        name: column.name.clone(),
        table_oid: column.table_oid,
        attnum: column.attnum,
        collation: 0,
        field_collations: Vec::new(),
        // The modifier of a record's type means something to the binder alone.
        ty: if column.ty.oid == types::oid::RECORD { SqlType::RECORD } else { column.ty },
    }
}
