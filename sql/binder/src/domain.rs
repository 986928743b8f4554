//! Conditions of domains: CHECK expressions over VALUE. They are evaluated wherever a value becomes
//! one of the domain's, on shards too, so they see built-in functions and nothing of the catalog. Those
//! that call functions of users are left to the session ([`types::ObjectNames::domain_condition`]).

use crate::query::{Clause, Level};
use crate::scope::{Item, Scope, ScopeColumn};
use crate::{BindContext, Binder, Stored, StoredPart};
use grammar::{Binding, Bindings, ast};
use plan::catalog_view::HostFunction;
use plan::eval::{Env, eval_row};
use plan::expr::{Expr, ExprKind};
use plan::{CatalogView, Relation};
use schema::Table;
use std::cell::Cell;
use std::ops::Range;
use std::sync::{Arc, LazyLock};
use types::cache::{Cache, SharedCache};
use types::memory::{Meter, share};
use types::{Datum, Domain, Oid, Settings, SqlError, SqlResult, SqlType, sqlstate};

/// A condition with the name of its constraint.
type Condition = (String, Meaning);

/// How a condition is evaluated.
enum Meaning {
    Plain(Expr, String),
    /// It names something of the catalog.
    Text(String),
}

/// Bound conditions take at most the memory budget divided by this.
const BUDGET_SHARE: usize = 64;

/// Bound conditions by the address of the domain's definition. The entry holds that, so no other gets its address.
static BOUND: LazyLock<SharedCache<usize, (Arc<Domain>, Arc<Vec<Condition>>)>> =
    LazyLock::new(|| Cache::new(share(BUDGET_SHARE), usize::MAX).shared());

/// How deep conditions may nest. One may cast to its own domain.
pub const DOMAIN_DEPTH_MAX: u32 = 100;

thread_local! {
    static DEPTH: Cell<u32> = const { Cell::new(0) };
    /// Until the outermost check ends: constant folding ignores errors, so each level would try twice.
    static IS_TOO_DEEP: Cell<bool> = const { Cell::new(false) };
}

struct DepthGuard;

impl DepthGuard {
    fn new() -> SqlResult<DepthGuard> {
        let (depth, guard) = (DEPTH.replace(DEPTH.get() + 1), DepthGuard);
        IS_TOO_DEEP.set(depth >= DOMAIN_DEPTH_MAX || depth > 0 && IS_TOO_DEEP.get());
        if IS_TOO_DEEP.get() { Err(grammar::too_deep()) } else { Ok(guard) }
    }
}

impl Drop for DepthGuard {
    fn drop(&mut self) {
        DEPTH.set(DEPTH.get() - 1);
    }
}

/// Fails when a value does not satisfy the conditions of a domain ([`types::DomainChecker`]).
pub fn check_domain_value(
    type_oid: Oid,
    domain: &Arc<Domain>,
    value: &Datum,
    settings: &Settings,
) -> SqlResult<()> {
    let _nested = DepthGuard::new()?;
    let row = std::slice::from_ref(value);
    for (name, condition) in conditions(domain)?.iter() {
        let violation = || violation(type_oid, name, settings);
        let holds = match condition {
            // It was bound without a database, and so without its locale.
            Meaning::Plain(_, text)
                if let Some(names) =
                    settings.names.as_ref().filter(|names| names.0.has_locale())
                    && types::type_by_oid(types::base_oid(domain.base.oid))
                        .is_some_and(|info| info.collation != 0) =>
            {
                names.0.domain_condition(domain.base, text, value, &violation)?
            }
            // Nor was it bound for a role.
            Meaning::Plain(_, text)
                if let Some(names) =
                    settings.names.as_ref().filter(|names| names.0.denies_built_in_function()) =>
            {
                names.0.domain_condition(domain.base, text, value, &violation)?
            }
            Meaning::Plain(condition, _) => eval_row(condition, row, &Env::bare(settings))?,
            // Only the session can look up what the text names.
            Meaning::Text(text) => match &settings.names {
                Some(names) => names.0.domain_condition(domain.base, text, value, &violation)?,
                None => {
                    let message =
                        "the condition of the domain calls a function that is not known here";
                    return Err(SqlError::not_supported(message));
                }
            },
        };

        // NULL passes, as in every CHECK.
        if matches!(holds, Datum::Bool(false)) {
            return Err(violation());
        }
    }
    Ok(())
}

/// True for a domain whose conditions call a user-defined function.
pub(crate) fn calls_functions(type_oid: Oid) -> bool {
    types::domain_of(type_oid).is_some_and(|domain| {
        domain.checks.iter().any(|(_, text)| !grammar::References::of(text).functions.is_empty())
    })
}

/// The error for a value that does not satisfy the constraint of this name.
fn violation(type_oid: Oid, name: &str, settings: &Settings) -> SqlError {
    let shown = types::type_in_sight(type_oid, settings);
    let message = format!("value for domain {shown} violates check constraint \"{name}\"");
    let error = SqlError::new(sqlstate::CHECK_VIOLATION, message).with_constraint(name);
    types::about_domain(error, type_oid, settings)
}

fn conditions(domain: &Arc<Domain>) -> SqlResult<Arc<Vec<Condition>>> {
    let place = Arc::as_ptr(domain) as usize;
    if let Some((_, found)) = BOUND.get(&place) {
        return Ok(found);
    }

    let meter = Meter::start();
    let mut bound = Vec::with_capacity(domain.checks.len());
    for (name, text) in &domain.checks {
        let ast = grammar::parse_expression(text)?;
        let meaning = match bind_plain_condition(&ast, text, domain.base) {
            Ok(bound) if !needs_operators(text, domain.base) && !bound.any(&needs_session) => {
                Meaning::Plain(bound, text.clone())
            }
            // It was checked when it was made.
            _ => Meaning::Text(text.clone()),
        };
        bound.push((name.clone(), meaning));
    }

    // Two threads may bind the same conditions at once, which does no harm.
    let bound = Arc::new(bound);
    BOUND.insert(place, (domain.clone(), bound.clone()), meter.bytes());
    Ok(bound)
}

fn needs_session(expr: &Expr) -> bool {
    matches!(expr.kind, ExprKind::Host(..))
}

/// Without a catalog, a built-in operator could take the place of a user's. That is right for those of `citext`.
fn needs_operators(text: &str, base: SqlType) -> bool {
    let is_operator = |binding: &Binding| matches!(binding, Binding::Operator { .. });
    !types::oid::is_citext(types::base_oid(base.oid))
        && Bindings::of(text).is_some_and(|bindings| bindings.iter().any(is_operator))
}

/// Binds a condition that needs no catalog.
fn bind_plain_condition(ast: &ast::Expr, text: &str, base: SqlType) -> SqlResult<Expr> {
    let settings = Settings::default();
    let context = BindContext::new(text, &NoCatalog, &settings);
    bind_domain_condition(ast, base, &context)
}

/// Binds a condition of a domain over values of a type: they are in the first slot.
pub fn bind_domain_condition(
    ast: &ast::Expr,
    base: SqlType,
    context: &BindContext<'_>,
) -> SqlResult<Expr> {
    let mut binder = Binder::new(context);
    binder.is_stored = true;
    let scope = binder.domain_value(base);
    binder.push_level(Clause::Stored(Stored::Check));
    let bound = binder.condition(ast, "CHECK", &scope)?;
    let mut bound = binder.collate_stored(bound)?;

    // The only column is the value itself, which is in the first slot when the condition runs.
    bound.rewrite(&mut |expr| {
        if let ExprKind::Column(..) = expr.kind {
            expr.kind = ExprKind::Slot(0);
        }
    });
    Ok(bound)
}

/// What does not stay as it is in the text of a condition that was checked before: see
/// [`parts_of`](crate::parts_of).
pub fn parts_of_domain_condition(
    base: SqlType,
    context: &BindContext<'_>,
) -> SqlResult<Vec<(Range<usize>, StoredPart)>> {
    let mut binder = Binder::new(context);
    let scope = binder.domain_value(base);
    binder.levels.push(Level::default());
    binder.parts(&scope, Some(SqlType::BOOL))
}

impl Binder<'_> {
    /// The value that a condition is about.
    pub(crate) fn domain_value(&mut self, base: SqlType) -> Scope<'static> {
        let id = self.new_column("value", base);
        let value = ScopeColumn::new("value".to_owned(), id, base);

        // A condition says `value`, and never a table name in front of it.
        let item = Item::new(String::new(), vec![value]);
        Scope::of(vec![item])
    }
}

/// What conditions of domains see of the catalog.
struct NoCatalog;

impl CatalogView for NoCatalog {
    fn relation(&self, _: Option<&str>, _: &str) -> Option<Relation> {
        None
    }

    fn relation_by_oid(&self, _: Oid) -> Option<Relation> {
        None
    }

    fn schema_name(&self, _: Oid) -> Option<String> {
        None
    }

    fn schema_exists(&self, _: &str) -> bool {
        false
    }

    fn referencing(&self, _: Oid) -> Vec<Arc<Table>> {
        Vec::new()
    }

    fn reg_oid(&self, _: Oid, _: &str) -> Option<Oid> {
        None
    }

    fn host_functions(&self, _: Option<&str>, _: &str) -> Vec<Arc<HostFunction>> {
        Vec::new()
    }

    fn with_search_path(&self, _: &[String]) -> Arc<dyn CatalogView> {
        Arc::new(NoCatalog)
    }
}
