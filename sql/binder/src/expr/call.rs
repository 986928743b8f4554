//! Calls by name: scalar functions, aggregates, window functions, set-returning functions, functions
//! of the session, and types used as functions.

use super::arguments::Args;
use super::host_call::{denied_call, session_function};
use super::resolve_call::{AnyFunction, Meaning, ResolvedCall};
use crate::Binder;
use crate::coerce::category;
use crate::deparse::tree::Form;
use crate::errors::{sets_not_allowed, too_many_dots, unsupported_argument};
use crate::make::{function_call, type_oids};
use crate::polymorphic::{Polymorphic, check_known, polymorphic};
use crate::query::Clause;
use crate::resolve::{self, Choice, Signature};
use crate::scope::{Scope, fold};
use functions::postgres::has_cast;
use functions::{Body, Function};
use grammar::ast::{self, Span};
use plan::expr::{Expr, ExprKind};
use plan::logical::{FunctionSource, SortKey};
use types::textsearch::config::{self, Stems};
use types::{Datum, Oid, SqlError, SqlResult, SqlType, oid, sqlstate};

impl Binder<'_> {
    /// A qualified function needs USAGE on its schema. Stored definitions name those of users by OID instead.
    pub(crate) fn check_function_schema(&self, name: &CallName) -> SqlResult<()> {
        let Some(schema) = name.schema.as_deref().filter(|own| *own != "pg_catalog") else {
            return Ok(());
        };
        self.context.catalog.check_schema(schema).map_err(|error| self.place(error, name.span))
    }

    pub(super) fn function(&mut self, call: &ast::Function, scope: &Scope<'_>) -> SqlResult<Expr> {
        if let (Some((oid, typmod)), [arg]) =
            (grammar::referenced_assignment(call.name.last()), &call.args[..])
        {
            let value = self.expr(&arg.value, scope)?;
            return self.assign(value, SqlType { oid, typmod }, "");
        }

        let name = call_name(&call.name)?;
        self.check_function_schema(&name)?;
        if let Some(aggregate) = self.json_aggregate_call(call, &name, scope)? {
            return Ok(aggregate);
        }
        if let Some(over) = &call.over {
            return self.window_call(call, &name, over, scope);
        }

        // A stored text that names a function by its OID means one of a user, and no built-in one.
        let is_plain = name.oid.is_none();
        if is_plain && name.may_be_in_pg_catalog() {
            if let Some(expr) = self.keyword_call(call, &name, scope)? {
                return Ok(expr);
            }
            if is_aggregate(call, &name) && !self.hides_aggregate(&name) {
                let is_written = self.is_user_aggregate(&name);
                return self.aggregate(call, &name, is_written, scope);
            }
        }

        if self.is_user_aggregate(&name) {
            return self.aggregate_or_function(call, &name, scope);
        }

        if self.citext_of(&name).is_some() && self.host_functions_named(&name).is_empty() {
            let bound = self.aggregate(call, &name, false, scope)?;
            if oid::is_citext(types::code_of(bound.ty.oid)) {
                return Ok(bound);
            }
        }

        // DISTINCT, FILTER and the like belong to aggregates.
        self.check_plain_call(call, &name)?;
        let args = self.arguments(call, &name, scope)?;
        self.call(&name, args)
    }

    /// The positional arguments of a call.
    pub fn call_args(&mut self, call: &ast::Function, scope: &Scope<'_>) -> SqlResult<Vec<Expr>> {
        if call.star {
            return Err(unsupported_argument("*"));
        }
        if let Some(arg) = call.args.iter().find(|arg| arg.variadic) {
            return Err(unsupported_argument(arg));
        }
        call.args.iter().map(|arg| self.expr(&arg.value, scope)).collect()
    }

    /// A call of a function by name from another construct (`LIKE … ESCAPE`, EXTRACT).
    pub fn call_named(&mut self, name: &str, args: Vec<Expr>, span: Span) -> SqlResult<Expr> {
        self.call(&CallName { span, end: span, ..CallName::built_in(name) }, args)
    }

    pub(super) fn named_call(
        &mut self,
        name: &str,
        args: &[&ast::Expr],
        span: Span,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let args = self.exprs(args, scope)?;
        self.call_named(name, args, span)
    }

    /// Resolves and builds a call of a scalar, set-returning or session function.
    pub(crate) fn call(&mut self, name: &CallName, args: impl Into<Args>) -> SqlResult<Expr> {
        let args = args.into();
        if let Some(construct) = self.json_call(name, &args)? {
            return Ok(construct);
        }

        let resolved = match self.resolve_call(name, args)? {
            Meaning::Call(resolved) => resolved,
            Meaning::Cast(cast) => return Ok(cast),
        };
        let ResolvedCall { function, args, declared, is_repeated, written } = resolved;
        let function = match function {
            AnyFunction::Builtin(own) if self.may_describe_large_object(own, &args) => {
                AnyFunction::Host(session_function(own).into())
            }
            other => other,
        };

        let mut result_name = None;
        let built = match function {
            AnyFunction::Builtin(function) => {
                // The EXECUTE privilege of built-in functions can be revoked, too.
                let is_admitted = self.admit_call(function.oid(), function.returns_set());
                let built = self.builtin_call(function, args, declared, is_repeated);
                built.map(|built| if is_admitted { built } else { denied_call(function, built) })
            }
            AnyFunction::Host(function) => {
                result_name.clone_from(&function.result_name);
                self.host_call(name, function, &declared, args, is_repeated)
            }
        };

        // Calls among the arguments were bound before this one.
        self.result_name = result_name;
        let built = built.map_err(|error| self.place_misplaced(error, name))?;
        Ok(match written {
            Some(written) => self.with_written_args(built, &written),
            None => built,
        })
    }

    /// The comment of a large object is not in the catalog, so only the session can read it, by its transaction.
    fn may_describe_large_object(&self, function: &Function, args: &[Expr]) -> bool {
        function.name == "obj_description"
            && !self.is_recording()
            && match args.get(1).and_then(Expr::as_const) {
                Some(class) => matches!(class, Datum::Text(name) if &**name == "pg_largeobject"),
                None => self.context.catalog.has_large_object_comments(),
            }
    }

    /// `is_repeated`: the last parameter is given value by value.
    fn builtin_call(
        &mut self,
        function: &'static Function,
        mut args: Vec<Expr>,
        mut declared: Vec<Oid>,
        mut is_repeated: bool,
    ) -> SqlResult<Expr> {
        if function.name == "pg_collation_for" {
            self.has_collations.set(true);
            // A literal has a collation only by COLLATE.
            if matches!(args.first(), Some(Expr { kind: ExprKind::Call(..), .. })) {
                args[0] = self.decided(args[0].clone())?;
            }
            if args.first().is_some_and(|arg| arg.ty.oid == oid::UNKNOWN) && !self.is_recording() {
                return Ok(Expr::null(SqlType::TEXT));
            }
        }

        self.note_name_arguments(function.name, &args);

        // Shards know the built-in configurations of text search alone.
        let function = match declared.first() {
            Some(&(oid::REGCONFIG | oid::REGDICTIONARY)) if !self.checks_immutability => {
                args[0] = self.implicit(args[0].clone(), SqlType::new(declared[0]))?;
                let stems = self.context.catalog.stems();
                if let ExprKind::Const(Datum::Oid(own)) = &mut args[0].kind
                    && stems.unrevised() == Stems::Postgres18
                    && !stems.revise(*own, declared[0])
                    && !self.is_kept()
                    && !function.name.starts_with("reg")
                {
                    *own = config::twin_of(*own, declared[0]).unwrap_or(*own);
                }
                let is_revised = |own: Oid| {
                    config::is_revised(own, declared[0]) && stems != Stems::Legacy
                        || stems.revise(own, declared[0])
                        || self.context.catalog.has_ascii_letters()
                };
                let is_built_in = matches!(args[0].as_const(), Some(&Datum::Oid(own @ ..=types::BUILT_IN_MAX)) if !is_revised(own));
                if is_built_in { function } else { functions::with_catalog(function) }
            }
            _ => function,
        };

        if function.name == "satisfies_hash_partition" && !self.is_recording() {
            (args, is_repeated) = self.hashed_key(args, is_repeated)?;
            declared.resize(args.len(), oid::ANY);
        }

        // An array in the place of many arguments.
        let function = match function.variadic && !is_repeated {
            true => functions::taking_array(function),
            false => function,
        };
        self.build_call(self.variant_of(function), &declared, args)
    }

    /// Shards know neither the session's version nor the database's locale, so what depends on them is another function.
    fn variant_of(&self, function: &'static Function) -> &'static Function {
        let catalog = self.context.catalog;
        let has_unicode_letters = || {
            catalog
                .collation(types::collation::DEFAULT)
                .is_some_and(|own| own.locale.has_unicode_letters())
        };
        let is_kept = self.is_stored || self.checks_immutability;

        let name = match function.name {
            _ if self.is_recording() => return function,
            "quote_ident" if !is_kept && self.context.settings.quotes_all_identifiers => {
                "quote_ident.all"
            }
            "age" | "quote_ident" if is_kept || !catalog.postgres_version().is_18() => {
                return function;
            }
            "quote_ident" => "quote_ident.newer",
            "age" if function.args == [oid::TIMESTAMP; 2] => "age.infinite",
            "age" if function.args == [oid::TIMESTAMPTZ; 2] => "age.infinite_zoned",
            name if name.starts_with("pg_trgm.") && has_unicode_letters() => name,
            _ => return function,
        };

        functions::lookup(name)
            .iter()
            .copied()
            .find(|own| own.args == [oid::INTERNAL])
            .unwrap_or(function)
    }

    /// Functions that are not allowed where they stand.
    fn place_misplaced(&self, error: SqlError, name: &CallName) -> SqlError {
        match error.code == sqlstate::FEATURE_NOT_SUPPORTED {
            true => self.place(error, name.span),
            false => error,
        }
    }
}

pub(super) fn spread_all<'f>(
    candidates: impl Iterator<Item = (usize, &'f [Oid], bool)>,
    count: usize,
) -> (Vec<Signature>, Vec<usize>) {
    let mut signatures = Vec::new();
    let mut declared = Vec::new();
    for (i, args, variadic) in candidates {
        if let Some(spread) = resolve::spread(args, variadic, count) {
            signatures.push(spread);
            declared.push(i);
        }
    }
    (signatures, declared)
}

/// The direction of an item of ORDER BY, with PostgreSQL's default for NULLs.
#[derive(Clone, Copy)]
pub(crate) struct SortOrder {
    desc: bool,
    nulls_first: bool,
    /// `USING ~<~` or `USING ~>~`, which sort texts by their bytes.
    is_bytewise: bool,
}

impl SortOrder {
    pub(crate) fn of(item: &ast::OrderByExpr) -> SqlResult<SortOrder> {
        let using = match &item.sort {
            Some(ast::OrderBySort::Using(operator)) => Some(operator.symbol()),
            _ => None,
        };
        if let Some(symbol) = using.filter(|symbol| !matches!(*symbol, "~<~" | "~>~")) {
            let message = format!("operator {symbol} is not a valid ordering operator");
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message).with_hint(
                "Ordering operators must be \"<\" or \">\" members of btree operator families.",
            ));
        }
        let desc = matches!(item.sort, Some(ast::OrderBySort::Desc)) || using == Some("~>~");
        Ok(SortOrder {
            desc,
            nulls_first: item.nulls_first.unwrap_or(desc),
            is_bytewise: using.is_some(),
        })
    }

    pub(crate) fn key(self, binder: &mut Binder<'_>, expr: Expr) -> SortKey {
        let is_collated = self.is_bytewise
            && binder.has_collations.get()
            && crate::collations::is_collatable(expr.ty);
        let expr = if is_collated { binder.bytewise(expr) } else { expr };
        SortKey { expr, desc: self.desc, nulls_first: self.nulls_first, rules: None }
    }
}

// The name of a called function, and what it says by itself.

/// A call's name, taken apart.
#[derive(Clone, Debug)]
pub struct CallName {
    pub schema: Option<String>,
    pub name: String,
    pub span: Span,
    /// Where the name ends that begins at `span`.
    pub end: Span,
    /// A stored text says which function of a user it means.
    pub oid: Option<Oid>,
}

impl CallName {
    /// A name without a schema.
    pub(crate) fn plain(name: &str, span: Span) -> CallName {
        CallName { schema: None, name: name.to_owned(), span, end: span, oid: None }
    }

    /// A function of `pg_catalog` that a construct stands for. It has no place in the text.
    pub(crate) fn built_in(name: &str) -> CallName {
        CallName { schema: Some("pg_catalog".to_owned()), ..CallName::plain(name, Span::empty()) }
    }

    /// The name of the function with this OID. `shown`: what errors call it.
    pub(crate) fn of_oid(oid: Oid, shown: &str) -> CallName {
        CallName { oid: Some(oid), ..CallName::plain(shown, Span::empty()) }
    }

    /// True unless another schema than `pg_catalog` stands in front of the name.
    pub(crate) fn may_be_in_pg_catalog(&self) -> bool {
        self.schema.as_deref().is_none_or(|schema| schema == "pg_catalog")
    }
}

/// Takes a function's name apart.
pub(crate) fn call_name(name: &ast::ObjectName) -> SqlResult<CallName> {
    match name.0.as_slice() {
        [ident] => {
            let name = fold(ident);

            // In stored texts the name includes the OID of the function.
            let oid = grammar::referenced_object(&name);
            Ok(CallName { oid, ..CallName::plain(grammar::plain_name(&name), ident.span) })
        }
        [schema, ident] => Ok(CallName {
            schema: Some(fold(schema)),
            end: ident.span,
            ..CallName::plain(&fold(ident), schema.span)
        }),
        _ => Err(too_many_dots(name)),
    }
}

/// True for aggregates. `rank` and its kin are window functions too: only WITHIN GROUP tells.
pub(crate) fn is_aggregate(call: &ast::Function, name: &CallName) -> bool {
    let may_be = !is_window(&name.name) || !call.within_group.is_empty();
    may_be && !functions::aggregates(&name.name).is_empty()
}

/// True where the schema of a built-in function is meant. Those of `information_schema` begin with
/// `_pg_`, and are found there alone.
pub(super) fn is_builtin(name: &CallName) -> bool {
    match name.schema.as_deref() {
        None | Some("pg_catalog") => !name.name.starts_with("_pg_"),
        Some("information_schema") => name.name.starts_with("_pg_"),
        Some(_) => false,
    }
}

/// Functions that are nothing but window functions.
pub(super) fn is_window(name: &str) -> bool {
    const NAMES: [&str; 11] = [
        "row_number",
        "rank",
        "dense_rank",
        "percent_rank",
        "cume_dist",
        "ntile",
        "lag",
        "lead",
        "first_value",
        "last_value",
        "nth_value",
    ];
    NAMES.contains(&name)
}

// Calls without the clauses that only aggregates have, and errors about calls.

impl Binder<'_> {
    /// What only aggregates have, in the call of a function that is none.
    pub(crate) fn check_plain_call(&self, call: &ast::Function, name: &CallName) -> SqlResult<()> {
        let (distinct, star, order) = (call.distinct, call.star, &call.order_by);

        // The first of these is told.
        let what = match call {
            _ if star => "(*) specified",
            call if !call.within_group.is_empty() => " WITHIN GROUP specified",
            _ if distinct => " DISTINCT specified",
            _ if !order.is_empty() => " ORDER BY specified",
            call if call.filter.is_some() => " FILTER specified",
            _ => return Ok(()),
        };

        // One that does not exist is missed first.
        if !self.has_function(name) && crate::json::construct_named(name).is_none() {
            // Without a star, the call fails later, when its arguments are known.
            return match star {
                true => {
                    let shown = Args::default().shown(name);
                    Err(self.place(no_function(&shown, Choice::None), name.span))
                }
                false => Ok(()),
            };
        }

        let function = &name.name;
        let what = match star {
            true => format!("{function}{what}"),
            false => what.trim_start().to_owned(),
        };
        let message = format!("{what}, but {function} is not an aggregate function");
        Err(self.error_at(name.span, sqlstate::WRONG_OBJECT_TYPE, message))
    }
}

/// The error for a call, shown with the types of its arguments, that means no function, or several.
pub(crate) fn no_function(shown: &str, choice: Choice) -> SqlError {
    if choice == Choice::Ambiguous {
        return ambiguous(shown);
    }
    SqlError::new(sqlstate::UNDEFINED_FUNCTION, format!("function {shown} does not exist"))
        .with_hint(
            "No function matches the given name and argument types. You might need to add \
             explicit type casts.",
        )
}

pub(super) fn ambiguous(shown: &str) -> SqlError {
    SqlError::new(sqlstate::AMBIGUOUS_FUNCTION, format!("function {shown} is not unique"))
        .with_hint(
            "Could not choose a best candidate function. You might need to add explicit type casts.",
        )
}

// Makes the expression of a call whose function is known.

impl Binder<'_> {
    pub(super) fn build_call(
        &mut self,
        function: &'static Function,
        declared: &[Oid],
        args: Vec<Expr>,
    ) -> SqlResult<Expr> {
        // `pg_typeof('a')` is `unknown`, although the literal is text for the function.
        let is_type_question = function.name == "pg_typeof";
        let literal = |arg: &Expr| {
            arg.ty.oid == types::oid::UNKNOWN && matches!(arg.kind, ExprKind::Const(_))
        };
        let literals: Vec<bool> = args.iter().map(literal).collect();
        let (mut bound, poly) = self.converted(args, declared)?;
        for (arg, _) in bound.iter_mut().zip(literals).filter(|(_, l)| *l && is_type_question) {
            arg.ty = SqlType::new(types::oid::UNKNOWN);
        }

        let function = self.revise(function.name, &mut bound).unwrap_or(function);
        let returns = poly.or_declared(function.returns);
        // A record has the fields of the one that it stands for.
        let same = bound.iter().zip(declared).find(|(arg, declared)| {
            (returns, arg.ty.oid, **declared) == (oid::RECORD, oid::RECORD, oid::ANYELEMENT)
        });
        let ty = same.map_or(SqlType::new(returns), |(arg, _)| arg.ty);

        match function.body {
            Body::Missing => return Err(function.missing()),
            Body::Sql(text) => return self.builtin_in_sql(function, text, bound, ty),
            _ if function.returns_set() => {
                return self.set_call(FunctionSource::Set(function), bound, ty);
            }
            _ => {}
        }
        Ok(function_call(function, bound, ty))
    }

    /// Brings arguments to their declared types; what polymorphic types stand for.
    pub(super) fn converted(
        &mut self,
        args: Vec<Expr>,
        declared: &[Oid],
    ) -> SqlResult<(Vec<Expr>, Polymorphic)> {
        let actual = type_oids(&args);
        check_known(declared, &actual)?;
        let poly = polymorphic(declared, &actual).unwrap_or_default();
        let bound = args.into_iter().zip(declared);
        let bound = bound.map(|(arg, declared)| self.argument(arg, *declared, &poly));
        Ok((bound.collect::<Result<_, _>>()?, poly))
    }

    pub(super) fn set_call(
        &mut self,
        function: FunctionSource,
        args: Vec<Expr>,
        ty: SqlType,
    ) -> SqlResult<Expr> {
        // The fields of its records are known, so that `(f()).a` finds them.
        let ty = match function.row_type() {
            Some(row_type) if !row_type.fields.is_empty() && ty.oid == oid::RECORD => {
                self.record_type(row_type)
            }
            _ => ty,
        };

        if self.clause() == Clause::AggregateArgument {
            let message = "aggregate function calls cannot contain set-returning function calls";
            return Err(SqlError::not_supported(message));
        }

        // Equal calls are one column, so that they go through their values together.
        if let Some(known) = self.known_set(&function, &args) {
            return Ok(Expr::column(known, ty));
        }
        let column = self.new_column(function.name(), ty);
        self.record_form(column, || Form::Set(function.clone(), args.clone()));

        // Only in some clauses may one row become several.
        let Some(level) = self.levels.last_mut().filter(|l| l.clause.allows_sets()) else {
            return Err(sets_not_allowed(self.clause().words()));
        };
        level.sets.push((column, function, args));
        Ok(Expr::column(column, ty))
    }

    /// `float8('1')`: a type's name called with one argument is a cast.
    pub(super) fn function_style_cast(
        &mut self,
        name: &CallName,
        args: &[Expr],
    ) -> SqlResult<Option<Expr>> {
        if let Some(range) = self.range_call(name, args)? {
            return Ok(Some(range));
        }
        let [arg] = args else { return Ok(None) };
        let built_in = types::type_by_name(&name.name).filter(|info| *info.name == *name.name);
        let built_in = built_in.filter(|_| name.oid.is_none() || self.bindings.is_none());
        let made = || self.called_type(name);
        let Some(to) = built_in.map(|info| info.oid).or_else(made) else { return Ok(None) };
        let to = SqlType::new(to);

        // As in PostgreSQL, the name of a composite type is never a cast, nor is that of a domain if the cast needs a
        // function. A stored text that was bound as one stays one.
        if self.is_new_text() {
            let [from, base] = [arg.ty, to].map(|ty| types::plain_type(ty).oid);
            let converts = || from != base && has_cast(from, base, &[("castmethod", "f")]);
            if types::fields_of(to.oid).is_some() || (base != to.oid && converts()) {
                return Ok(None);
            }
        }

        // The text of a row has to be asked for by a cast.
        if types::is_row_type(arg.ty.oid) && category(to.oid) == 'S' {
            return Ok(None);
        }

        // Without such a cast the name stays that of an unknown function.
        if !crate::can_coerce(arg.ty.oid, to.oid, types::cast::CastContext::Explicit) {
            return Ok(None);
        }
        self.note_called_type(name, to.oid);
        self.explicit(arg.clone(), to).map(Some)
    }
}
