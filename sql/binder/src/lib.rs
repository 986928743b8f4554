//! Names and types: from a syntax tree to a logical plan whose every expression is resolved.
//!
//! The binder makes the plan in one pass. Types follow PostgreSQL's rules (`resolve`, `common`,
//! `coerce`), and so do the texts and codes of errors.

pub mod access;
mod bindings;
mod classes;
mod coerce;
mod collations;
mod columns;
mod common;
mod computed;
mod context;
pub mod deparse;
mod dml;
mod domain;
mod error_position;
mod errors;
mod explain;
mod expr;
mod facts;
mod fields;
mod inherit;
mod json;
mod kept_condition;
pub mod kept_places;
mod make;
mod marks;
mod names;
pub mod notes;
mod partitions;
mod policy;
mod polymorphic;
mod query;
mod record;
mod reg_constant;
mod resolve;
mod rights;
mod scope;
mod security_quals;
mod stamps;
mod statement;
mod stored;
mod suggest;
mod syntax;
mod system;
mod trigger;
mod types_of;
mod unknown_type;
mod user_ordering;
mod uses;
mod variables;
mod virtual_columns;
mod written_key;
mod xmin_uses;

pub use access::role_of;
pub use bindings::literal_bindings;
pub use coerce::can_coerce;
pub use collations::collation_of_stored;
pub use context::{BindContext, TextIndex};
pub use deparse::constant::string_literal;
pub use deparse::definition::{
    bind_view_query, default_node_tag, print_expression, print_policy, print_view, view_origins,
};
pub use deparse::rule::{print_body_statement, print_rule_text};
pub use dml::{
    BoundRule, RuleOf, bind_leaf, bind_rule, event_of, rows_of, shown_relation, updatable_columns,
};
pub use domain::{
    DOMAIN_DEPTH_MAX, bind_domain_condition, check_domain_value, parts_of_domain_condition,
};
pub use errors::foreign_write;
pub use explain::{explains_generic_plan, filling_query};
pub use expr::Parameters;
pub use fields::FieldOf;
pub use names::output_name;
pub use partitions::expand_partitions;
pub use reg_constant::{folded_name, no_such_object, referenced_reg_type, resolve_reg_constant};
pub use resolve::returned;
pub use statement::{bind_definition, bind_in_function, bind_statement};
pub use stored::{Stored, StoredPart, check_stored, parts_of};
pub use system::CURSOR_COLUMNS;
pub use trigger::{
    check_trigger_condition, parts_of_condition, print_trigger_condition, trigger_below,
};
pub use types_of::{check_schema_of, data_type, interval_type, written_type};
pub use user_ordering::{ORDER_KEY, ORDER_VALUE};
pub use uses::{BoundView, Uses, bind_view, uses_of_statement};
pub use variables::{Variable, Variables, bind_in_code, bind_part};

use facts::TableFacts;
use grammar::Locator;
use grammar::ast::{self, Span};
use plan::ColumnMeta;
use plan::expr::{ColId, Expr};
use plan::statement::add_column;
use std::cell::{Cell, RefCell};
use std::sync::Arc;
use types::{Datum, Oid, RowType, SqlError, SqlResult, SqlType, oid, sqlstate};

/// The state of binding one statement.
pub struct Binder<'a> {
    pub context: &'a BindContext<'a>,
    locator: Locator<'a>,
    pub columns: Vec<ColumnMeta>,
    params: Vec<SqlType>,
    /// WITH queries in sight, innermost last.
    ctes: Vec<query::CteEntry>,
    next_cte: usize,
    /// How many queries deep the binder is.
    depth: usize,
    /// Collects aggregates and windows of the query level being bound.
    levels: Vec<query::Level>,
    view_depth: usize,
    /// How many defaults of parameters are being bound. One may call its own function.
    default_depth: usize,
    /// Expressions bound so far, those of views and functions included.
    bound: usize,
    /// Most of them.
    bound_max: usize,
    /// Output literals of undecided type stay undecided.
    keep_unknown: bool,
    /// Collations matter to the statement: see `collations`.
    has_collations: Cell<bool>,
    /// Those that the code around the statement gives its parameters.
    param_collations: Vec<(usize, Oid)>,
    /// The same for the fields of parameters that are records.
    param_field_collations: Vec<(usize, Vec<Oid>)>,
    /// The row types of the statement's records: see `record`.
    row_types: Vec<Arc<RowType>>,
    facts: TableFacts,
    /// Columns that tell whether a table reference has a row: see `marks`.
    marks: Vec<marks::Mark>,
    /// The expressions of the virtual generated columns of all table references.
    virtual_columns: virtual_columns::Substitutes,
    /// Where literals of undecided type stand, by the address of their text.
    literals: rustc_hash::FxHashMap<usize, Span>,
    /// What names stand for, where DDL wants to know it.
    notes: Option<notes::Notes>,
    /// The relations that names stand for in the query of a view.
    sources: &'a [schema::ViewSource],
    /// How the names of a stored text were resolved when it was made.
    bindings: Option<Arc<grammar::Bindings>>,
    /// How the query was written, where it is to be printed.
    recorder: Option<deparse::record::Recorder>,
    /// The parameters of the function whose body is bound.
    parameters: Option<Parameters>,
    /// Those that the body has used so far, one entry a use.
    parameter_uses: Vec<usize>,
    /// The functions whose bodies are being bound, one inside the other.
    active: Vec<Oid>,
    /// The variables of the code around the statement.
    variables: Option<&'a dyn Variables>,
    /// What the text needs privileges for.
    accesses: RefCell<access::Accesses>,
    /// The relations that the innermost INSERT, UPDATE, DELETE or MERGE writes to.
    target: Option<access::TargetAccess>,
    /// Tables whose policies are being bound, one inside the other.
    guarded: Vec<Oid>,
    /// A query around this part has FOR UPDATE or the like.
    locks_rows: bool,
    /// The query is only written down.
    is_definition: bool,
    /// The text is the quoted body of a function, whose names nobody has looked up before.
    is_quoted_body: bool,
    /// For a statement of a rule: the rows that it is run for.
    given: Option<dml::RuleRows>,
    /// The rules that are being followed, one inside the other.
    followed: Vec<(Oid, schema::RuleEvent)>,
    /// Conditions of INSTEAD rules: the statement leaves out the rows for which one is true.
    excepted: Vec<dml::Exception>,
    /// The row that the innermost UPDATE or DELETE has found, as the table has it.
    found_item: Option<scope::Item>,
    /// The statement compares values of a type whose order a function of a user decides.
    has_user_ordering: Cell<bool>,
    /// The statement reads `xmin`, or a variable that may hold it: see `xmin_uses`.
    reads_xmin: bool,
    /// The parameters that bring such variables.
    xmin_params: Vec<usize>,
    /// The text is kept with a table: it was bound before, and means the same under any search path.
    is_stored: bool,
    /// What is being bound has to come out the same for all roles: see `rights`.
    ignores_rights: bool,
    /// The expression is bound to see whether it is immutable. What a function declares counts then, not its body.
    checks_immutability: bool,
    /// [`Binder::follows_session_zone`] of the text that uses this view, rule, policy or function.
    outer_follows_zone: Option<bool>,
    /// The name of the only output of the function that was called last.
    result_name: Option<String>,
}

/// Expressions bound between two looks whether the statement should end.
const LOOK_EVERY: usize = 1024;

/// Most expressions of a statement beyond those in its own text. Views that name two views each, and BETWEEN in
/// BETWEEN, repeat parts of it again and again, until the process has no memory left.
const REPEATED_MAX: usize = 5_000_000;

/// What a view or the body of a function counts, besides its expressions.
const TEXT_WEIGHT: usize = 16;

/// How deep views may refer to views.
const VIEW_DEPTH_MAX: usize = 64;

impl<'a> Binder<'a> {
    pub fn new(context: &'a BindContext<'a>) -> Self {
        // Clients send 0 for a type that the statement is to decide.
        let declared = |&p: &Oid| SqlType::new(if p == 0 { oid::UNKNOWN } else { p });

        Binder {
            context,
            locator: context.locator(),
            columns: Vec::new(),
            params: context.param_types.iter().map(declared).collect(),
            ctes: Vec::new(),
            next_cte: 0,
            depth: 0,
            levels: Vec::new(),
            view_depth: 0,
            default_depth: 0,
            bound: 0,
            bound_max: REPEATED_MAX + context.sql.len(),
            keep_unknown: false,
            has_collations: Cell::new(context.catalog.has_locale()),
            param_collations: Vec::new(),
            param_field_collations: Vec::new(),
            row_types: Vec::new(),
            facts: TableFacts::default(),
            marks: Vec::new(),
            virtual_columns: Default::default(),
            literals: rustc_hash::FxHashMap::default(),
            notes: None,
            sources: &[],
            bindings: context.bindings(),
            recorder: None,
            parameters: None,
            parameter_uses: Vec::new(),
            active: Vec::new(),
            variables: None,
            accesses: RefCell::default(),
            target: None,
            guarded: Vec::new(),
            locks_rows: false,
            is_definition: false,
            is_quoted_body: false,
            given: None,
            followed: Vec::new(),
            excepted: Vec::new(),
            found_item: None,
            has_user_ordering: Cell::new(false),
            reads_xmin: false,
            xmin_params: Vec::new(),
            is_stored: false,
            ignores_rights: false,
            checks_immutability: false,
            outer_follows_zone: None,
            result_name: None,
        }
    }

    /// A fresh column.
    pub fn new_column(&mut self, name: &str, ty: SqlType) -> ColId {
        add_column(&mut self.columns, name, ty)
    }

    pub fn meta(&self, id: ColId) -> &ColumnMeta {
        &self.columns[id.0 as usize]
    }

    pub fn column_expr(&self, id: ColId) -> Expr {
        Expr::column(id, self.meta(id).ty)
    }

    /// Counts an expression; fails once the statement should end.
    fn go_on(&mut self) -> SqlResult<()> {
        self.bound += 1;
        if self.bound > self.bound_max {
            let message = "the statement repeats parts of it too often";
            return Err(SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, message));
        }
        if !self.bound.is_multiple_of(LOOK_EVERY) {
            return Ok(());
        }
        self.context.catalog.interrupted().map_or(Ok(()), Err)
    }

    /// The type that a type name stands for.
    pub fn data_type(&self, ty: &ast::DataType) -> SqlResult<SqlType> {
        self.note_type(ty);
        let find = if self.is_new_text() { written_type } else { data_type };
        find(ty, self.context.catalog).inspect(|ty| _ = self.declared_collation(0, *ty))
    }

    fn data_type_of(&self, ty: &ast::DataType) -> SqlResult<SqlType> {
        data_type(ty, self.context.catalog)
    }

    /// The name of a schema for errors and notes; empty if there is none.
    fn schema_name(&self, schema: Oid) -> String {
        self.context.catalog.schema_name(schema).unwrap_or_default()
    }

    /// The type of a parameter, growing the list when it is met for the first time.
    pub fn param(&mut self, index: usize) -> SqlType {
        if self.params.len() <= index {
            self.params.resize(index + 1, SqlType::UNKNOWN);
        }
        self.params[index]
    }

    /// Decides the type of a parameter; the first decision stands.
    pub fn decide_param(&mut self, index: usize, ty: SqlType) -> SqlType {
        if self.param(index).oid == oid::UNKNOWN {
            self.params[index] = SqlType::new(ty.oid);
        }
        self.params[index]
    }
}

/// A text constant of undecided type.
pub fn unknown_text(text: &str) -> Expr {
    Expr::constant(Datum::Text(text.into()), SqlType::UNKNOWN)
}
