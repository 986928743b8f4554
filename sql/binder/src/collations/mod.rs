//! Which collation each expression has, by PostgreSQL's rules: a written one wins, then one that a column has, then the
//! default. Where it is a locale, comparisons and sorts get its rules (`docs/design/storage.md#collations`).

mod exprs;
mod operators;

use crate::query::Clause;
use crate::{BindContext, Binder, Stored};
use functions::COLLATED;
use grammar::ast;
use plan::Relation;
use plan::expr::{Callee, ColId, Expr, ExprKind};
use plan::logical::LogicalPlan;
use schema::descriptor::{Collation, Table};
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::Arc;
use types::collation::{BuiltinLocale, DEFAULT, Rules};
use types::{Oid, SqlError, SqlResult, SqlType, sqlstate};

/// Where an expression has its collation from. The stronger one of two operands counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Derived {
    Nothing,
    /// A column or a type.
    Implicit(Oid),
    /// Two columns with different collations: it has none.
    Conflict(Oid, Oid),
    /// COLLATE.
    Written(Oid),
}

impl Derived {
    fn strength(self) -> u8 {
        match self {
            Derived::Nothing => 0,
            Derived::Implicit(_) => 1,
            Derived::Conflict(..) => 2,
            Derived::Written(_) => 3,
        }
    }

    fn collation(self) -> Option<Oid> {
        match self {
            Derived::Implicit(collation) | Derived::Written(collation) => Some(collation),
            Derived::Nothing | Derived::Conflict(..) => None,
        }
    }

    /// As a query around its own sees it.
    fn weakened(self) -> Derived {
        self.collation().map_or(self, Derived::Implicit)
    }
}

/// One walk over a plan or a stored expression.
struct Assigner<'b, 'a> {
    binder: &'b mut Binder<'a>,
    /// Of computed columns, and whether each is the output of a query.
    columns: BTreeMap<ColId, (Derived, bool)>,
    /// Of the columns of WITH queries.
    ctes: BTreeMap<usize, Vec<Derived>>,
    /// These columns themselves.
    cte_columns: BTreeMap<usize, Vec<ColId>>,
    /// Of the fields of the row constructor that was walked last.
    last_row: Vec<Oid>,
    known: BTreeMap<Oid, Option<Arc<Collation>>>,
    /// Another walk may follow, and has to find each COLLATE.
    keeps_written: bool,
}

impl<'b, 'a> Assigner<'b, 'a> {
    fn new(binder: &'b mut Binder<'a>, keeps_written: bool) -> Self {
        Assigner {
            binder,
            columns: BTreeMap::new(),
            ctes: BTreeMap::new(),
            cte_columns: BTreeMap::new(),
            last_row: Vec::new(),
            known: BTreeMap::new(),
            keeps_written,
        }
    }

    fn collation(&mut self, derived: Derived) -> Option<Arc<Collation>> {
        let (oid, catalog) = (derived.collation()?, self.binder.context.catalog);
        self.known.entry(oid).or_insert_with(|| catalog.collation(oid)).clone()
    }

    /// The rules by which values of a type are ordered; `None` for their bytes.
    fn order(&mut self, derived: Derived, ty: SqlType) -> Option<Rules> {
        self.collation(derived)?
            .locale
            .rules()
            .filter(|_| has_texts(ty))
            .map(|rules| rules.for_type(ty.oid))
    }

    /// The same for equality.
    fn equality(&mut self, derived: Derived, ty: SqlType) -> Option<Rules> {
        self.order(derived, ty).filter(|rules| !rules.is_deterministic())
    }

    /// The rules for small and capital letters; `None` where each letter is mapped by itself, in every language alike.
    fn case_rules(&mut self, derived: Derived) -> Option<Rules> {
        let ascii = self.knows_only_ascii(derived).then(|| BuiltinLocale::Ascii.case_rules());
        ascii.or_else(|| self.collation(derived)?.locale.case_rules())
    }

    /// True for the collation `C` and its kin.
    fn knows_only_ascii(&mut self, derived: Derived) -> bool {
        self.binder.context.catalog.has_revised_text_rules()
            && self.collation(derived).is_some_and(|found| found.locale.is_written_as_c())
    }

    /// That of two operands together.
    fn both(&mut self, a: Derived, b: Derived) -> SqlResult<Derived> {
        Ok(match (a.strength().cmp(&b.strength()), a, b) {
            (Ordering::Less, ..) => b,
            (_, Derived::Written(x), Derived::Written(y)) if x != y => {
                return Err(self.mismatch("explicit", x, y));
            }
            // What a column was given on purpose counts more than the default.
            (_, Derived::Implicit(DEFAULT), Derived::Implicit(_)) => b,
            (_, Derived::Implicit(x), Derived::Implicit(y)) if x != y && y != DEFAULT => {
                Derived::Conflict(x, y)
            }
            _ => a,
        })
    }

    /// Sorts and groups need a collation before they have seen a row.
    fn needed(&mut self, derived: Derived) -> SqlResult<Derived> {
        let Derived::Conflict(a, b) = derived else { return Ok(derived) };
        Err(self.mismatch("implicit", a, b).with_hint("You can choose the collation by applying the COLLATE clause to one or both expressions."))
    }

    fn mismatch(&mut self, kind: &str, a: Oid, b: Oid) -> SqlError {
        let [a, b] = [a, b].map(|oid| {
            self.collation(Derived::Implicit(oid))
                .map(|found| found.name.clone())
                .unwrap_or_default()
        });
        SqlError::new(
            sqlstate::COLLATION_MISMATCH,
            format!("collation mismatch between {kind} collations \"{a}\" and \"{b}\""),
        )
    }

    /// What values of a type have by themselves.
    fn of_type(&self, ty: SqlType) -> Derived {
        let own = types::type_by_oid(types::plain_type(ty).oid).map_or(0, |info| info.collation);
        match self.binder.declared_collation(0, ty) {
            Some(collation) => Derived::Implicit(collation),
            None if own != 0 => Derived::Implicit(own),
            None if has_texts(ty) => Derived::Implicit(DEFAULT),
            None => Derived::Nothing,
        }
    }

    /// As its own query sees it.
    fn of_column(&self, column: ColId) -> Derived {
        let meta = self.binder.meta(column);
        let computed = self.columns.get(&column).map(|(derived, _)| *derived);
        computed.or(meta.collation.map(Derived::Implicit)).unwrap_or_else(|| self.of_type(meta.ty))
    }

    /// A row keeps the collations of the values that it was made of.
    fn note_fields(&mut self, column: ColId, fields: Vec<Oid>) {
        if !fields.is_empty() {
            self.binder.meta_mut(column).field_collations = fields;
        }
    }

    fn note(&mut self, column: ColId, derived: Derived, is_output: bool) {
        let ty = self.binder.meta(column).ty;
        if !has_texts(ty) {
            return;
        }
        let derived =
            if derived == Derived::Nothing || is_jsonb(ty) { self.of_type(ty) } else { derived };
        self.columns.insert(column, (derived, is_output));
        if is_collatable(ty) {
            self.binder.meta_mut(column).collation = Some(derived.collation().unwrap_or(0));
        }
    }
}

impl Binder<'_> {
    /// Makes a statement follow its collations.
    pub(crate) fn apply_collations(&mut self, rel: &mut LogicalPlan) -> SqlResult<()> {
        // Most statements in a database without a locale have none.
        if !self.has_collations.get() {
            return Ok(());
        }
        let mut quals = std::mem::take(&mut self.accesses.get_mut().security_quals);
        let mut assigner = Assigner::new(self, false);
        assigner.rel(rel)?;

        // The conditions of policies are not in the plan yet.
        quals.iter_mut().try_for_each(|qual| assigner.expr(&mut qual.condition).map(|_| ()))?;
        self.accesses.get_mut().security_quals = quals;
        Ok(())
    }

    /// The same for an expression over a table's columns: not all places of those are seen with the statement.
    pub(crate) fn collate_stored(&mut self, mut expr: Expr) -> SqlResult<Expr> {
        if self.has_collations.get() && !self.is_recording() && !expr.has_subquery() {
            Assigner::new(self, true).expr(&mut expr)?;
        }
        Ok(expr)
    }

    /// The type `name` has the collation `C`, which matters to the functions and operators that know letters.
    pub(crate) fn note_name_arguments(&self, callee: &str, args: &[Expr]) {
        if (exprs::maps_case(callee) || exprs::matches_pattern(callee))
            && args.iter().any(|arg| arg.any(&|part| part.ty.oid == types::oid::NAME))
        {
            self.has_collations.set(true);
        }
    }

    /// The collation of a column, or else of its domain; `None` if COLLATE gave it none.
    pub(crate) fn declared_collation(&self, own: Oid, ty: SqlType) -> Option<Oid> {
        let of_domain = || {
            (ty.oid > types::BUILT_IN_MAX).then(|| self.context.catalog.domain_collation(ty.oid))?
        };
        let found = Some(own).filter(|own| *own != 0).or_else(of_domain);
        self.has_collations.set(self.has_collations.get() || found.is_some());
        found
    }

    /// The same for a field of a table's rows, by its place.
    pub(crate) fn field_collation(&self, row: Oid, at: usize) -> Option<Oid> {
        let row = Some(types::base_oid(row)).filter(|row| *row > types::BUILT_IN_MAX)?;
        let Relation::Table(table) = self.context.catalog.relation_of_rows(row)? else {
            return None;
        };
        let column = table.visible_columns().nth(at)?;
        self.declared_collation(column.collation, column.ty)
    }

    /// Gives a parameter of this type a collation, unless that is 0 or the type has none.
    pub(crate) fn collate_param(&mut self, at: usize, ty: SqlType, collation: Oid) {
        if collation != 0 && is_collatable(ty) && !self.param_collations.contains(&(at, collation))
        {
            self.param_collations.push((at, collation));
            self.has_collations.set(true);
        }
    }

    /// Gives the fields of a parameter that brings a record their collations.
    pub(crate) fn collate_param_fields(&mut self, at: usize, fields: Vec<Oid>) {
        if !fields.is_empty() {
            self.param_field_collations.push((at, fields));
            self.has_collations.set(true);
        }
    }

    /// True if the body of a function has to run under one collation that these arguments do not all have by themselves.
    pub(crate) fn needs_call_collation(&self, args: &[Expr]) -> bool {
        let texts = args.iter().filter(|arg| is_collatable(arg.ty));
        let are_several = texts.clone().count() > 1;
        let is_given = |part: &Expr| match &part.kind {
            ExprKind::Call(Callee::Function(function), _) => std::ptr::eq(*function, &COLLATED),
            ExprKind::Column(column, _) => are_several && self.meta(*column).collation.is_some(),
            _ => false,
        };
        self.has_collations.get() && texts.into_iter().any(|arg| arg.any(&is_given))
    }
}

/// The collation of an expression of an index or a partition key, 0 for its type's own; `None` after a conflict.
pub fn collation_of_stored(
    expr: &ast::Expr,
    table: &Table,
    context: &BindContext<'_>,
) -> SqlResult<Option<Oid>> {
    let mut binder = Binder::new(context);
    let scope = binder.table_scope(Some(table))?;
    binder.push_level(Clause::Stored(Stored::Index));
    let mut bound = binder.expr(expr, &scope)?;

    let mut assigner = Assigner::new(&mut binder, false);
    let (own, derived) = (assigner.of_type(bound.ty), assigner.expr(&mut bound)?);
    Ok(if derived == own || !is_collatable(bound.ty) { Some(0) } else { derived.collation() })
}

pub(crate) fn is_collatable(ty: SqlType) -> bool {
    let own = types::plain_type(ty).oid;
    let own =
        types::element_of(own).map_or(own, |element| types::plain_type(SqlType::new(element)).oid);
    types::type_by_oid(own).is_some_and(|info| info.collation != 0)
}

/// Rows cannot be given a collation, but the texts in them have one.
fn has_texts(ty: SqlType) -> bool {
    let own = types::base_oid(ty.oid);
    is_collatable(ty) || is_jsonb(ty) || types::is_row_type(types::element_of(own).unwrap_or(own))
}

/// Its texts have the collation of the database, wherever they came from.
fn is_jsonb(ty: SqlType) -> bool {
    matches!(types::base_oid(ty.oid), types::oid::JSONB | types::oid::JSONB_ARRAY)
}

pub(crate) fn not_collatable(ty: SqlType) -> SqlError {
    SqlError::new(
        sqlstate::DATATYPE_MISMATCH,
        format!("collations are not supported by type {}", ty.name()),
    )
}

fn relabel(expr: &mut Expr, rules: Option<Rules>) {
    if let Some(rules) = rules {
        *expr = std::mem::replace(expr, Expr::bool(true)).relabelled(rules.sql_type());
    }
}

fn not_deterministic(what: &str) -> SqlError {
    SqlError::not_supported(format!("nondeterministic collations are not supported for {what}"))
}
