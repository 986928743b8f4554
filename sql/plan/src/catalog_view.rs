//! What the binder and the executor need to know of the catalog. The session hands in a view of one
//! catalog snapshot; everything found through it stays valid for the life of a plan.

use crate::Access;
use crate::partition_tree::PartitionTree;
use functions::Volatility;
use schema::descriptor::{Collation, Policy, Sequence, Table, TriggerFiring, View};
use schema::{Statistics, ViewSource};
use std::sync::Arc;
use types::cast::CastContext;
use types::{Field, Oid, RowType, SqlError, SqlResult, SqlType};

/// How values of a type are compared: what its default operator classes say.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TypeOrder {
    /// By their bytes.
    Usual,
    /// They are equal or not, and have no order.
    Equality,
    /// Not at all.
    Missing,
    /// By this function of a user.
    Written(Oid),
}

/// One snapshot of the catalog, seen through a session's search path.
pub trait CatalogView: Send + Sync {
    /// Finds a relation by name; without a schema the search path decides.
    fn relation(&self, schema: Option<&str>, name: &str) -> Option<Relation>;
    /// Finds a relation by oid.
    fn relation_by_oid(&self, oid: Oid) -> Option<Relation>;
    /// Finds a table by oid (foreign keys).
    fn table_by_oid(&self, oid: Oid) -> Option<Arc<Table>> {
        match self.relation_by_oid(oid)? {
            Relation::Table(table) => Some(table),
            _ => None,
        }
    }
    /// A partitioned table with all its partitions.
    fn partition_tree(&self, table: &Arc<Table>) -> SqlResult<Arc<PartitionTree>> {
        PartitionTree::new(table, &|oid| self.table_by_oid(oid)).map(Arc::new)
    }

    /// True for a temporary table of another session, whose rows are its own.
    fn is_anothers(&self, _table: &Table) -> bool {
        false
    }
    /// Where the changes of a table are logged, if a publication has the table.
    fn published_in(&self, _table: &Arc<Table>) -> Option<base::change_log::LogPlace> {
        None
    }
    /// True if a large object of the session's database may have a comment.
    fn has_large_object_comments(&self) -> bool {
        false
    }
    /// What all nodes understand that may run a part of the plan.
    fn cluster_version(&self) -> base::Version {
        base::Version::LATEST
    }
    /// Hears of a constant whose value depends on when it is read, such as `'today'::date`.
    fn note_time_constant(&self) {}
    /// Finds a type made at run time by name; without a schema the search path decides.
    fn type_named(&self, _schema: Option<&str>, _name: &str) -> Option<Oid> {
        None
    }
    /// How values of a type made at run time are compared.
    fn type_order(&self, _ty: Oid) -> TypeOrder {
        TypeOrder::Usual
    }
    /// The function `cube_cmp` of the extension `cube`.
    fn cube_comparison(&self) -> Option<Oid> {
        None
    }
    /// Finds a collation by name; without a schema the search path decides.
    fn collation_named(&self, _schema: Option<&str>, name: &str) -> Option<Arc<Collation>> {
        Collation::built_in_named(name)
            .filter(|found| found.oid != types::collation::DEFAULT)
            .cloned()
    }
    /// A collation by OID. `default` has the locale of the database.
    fn collation(&self, oid: Oid) -> Option<Arc<Collation>> {
        Collation::built_in_by_oid(oid).cloned()
    }
    /// See [`types::ObjectNames::has_locale`].
    fn has_locale(&self) -> bool {
        false
    }
    /// See [`types::ObjectNames::has_ascii_letters`].
    fn has_ascii_letters(&self) -> bool {
        false
    }
    /// See [`schema::descriptor::Database::has_revised_text_rules`].
    fn has_revised_text_rules(&self) -> bool {
        false
    }
    /// See [`types::ObjectNames::stems`].
    fn stems(&self) -> types::textsearch::config::Stems {
        Default::default()
    }
    /// The version of PostgreSQL that the session answers as; in a stored query, that of its making.
    fn postgres_version(&self) -> types::PostgresVersion {
        types::PostgresVersion::default()
    }
    /// The collation that COLLATE gives a domain.
    fn domain_collation(&self, _ty: Oid) -> Option<Oid> {
        None
    }
    /// The type of the constants that name an object of text search, which stored texts know by its OID.
    fn reg_type_of(&self, _object: Oid) -> Option<Oid> {
        None
    }
    /// The type of the rows of a table or view that has one of its own.
    fn row_type(&self, _relation: Oid) -> Option<Oid> {
        None
    }
    /// The fields of a composite type, by the names that count for the session.
    fn fields_of(&self, ty: Oid) -> Option<Arc<RowType>> {
        types::fields_of(ty)
    }
    /// The table or view whose rows are of this type.
    fn relation_of_rows(&self, _row_type: Oid) -> Option<Relation> {
        None
    }
    /// The name of a schema.
    fn schema_name(&self, oid: Oid) -> Option<String>;
    /// The catalog for what users have stored, if this one has the server's exemptions or a trigger's transition tables.
    fn for_user_text(&self) -> Option<Arc<dyn CatalogView>> {
        None
    }
    /// Fails if the role that runs the statement may not use the schema.
    fn check_schema(&self, _name: &str) -> SqlResult<()> {
        Ok(())
    }
    /// The same for the schemas in the text of a `regclass` or its kin.
    fn check_reg_schemas(&self, _reg_type: Oid, _text: &str) -> SqlResult<()> {
        Ok(())
    }
    /// Whether the role that runs the statement can use these relations and call these functions. The answer only shapes the
    /// plan. Each run is checked all the same.
    fn permits(&self, _relations: &[Access], _functions: &[Oid]) -> bool {
        true
    }
    /// True if the statement's rows may be fetched by another role than the one that plans it.
    fn is_for_other_readers(&self) -> bool {
        false
    }
    /// The policies of a table that count for a role; without one for the role that runs the statement. `None`:
    /// it may see and write all rows.
    fn policies(&self, _table: &Table, _role: Option<Oid>) -> SqlResult<Option<Vec<Policy>>> {
        Ok(None)
    }
    /// True when a schema of this name exists: the error for a missing table depends on it.
    fn schema_exists(&self, name: &str) -> bool;
    /// A value of `search_path` with the schemas of the database's extensions, and no others.
    fn extension_path(&self) -> String {
        String::new()
    }
    /// Tables whose foreign keys point to this one.
    fn referencing(&self, table: Oid) -> Vec<Arc<Table>>;
    /// What ANALYZE has found out about a table.
    fn statistics(&self, _table: &Table) -> Option<Arc<Statistics>> {
        None
    }
    /// About how many rows a virtual table has.
    fn virtual_rows(&self, _table: &Table) -> u64 {
        0
    }
    /// Resolves the text of a `regclass`, `regtype`, `regproc`, `regrole` or `regnamespace`
    /// constant to an oid.
    fn reg_oid(&self, reg_type: Oid, text: &str) -> Option<Oid>;
    /// The text of a value that names objects, such that any search path finds them.
    fn qualified_text(&self, value: &types::Datum, ty: SqlType) -> String {
        types::descriptor_text(value, ty)
    }
    /// What is wrong with such a text, apart from that there is no object of the name.
    fn reg_problem(&self, _reg_type: Oid, _text: &str) -> Option<SqlError> {
        None
    }
    /// Functions that the session answers (`nextval`, `sharddb.split_table`) and those that users
    /// have written, in the order of the search path.
    fn host_functions(&self, schema: Option<&str>, name: &str) -> Vec<Arc<HostFunction>>;
    /// Whether the search path finds the functions of a schema before the built-in ones.
    fn is_before_built_in(&self, _schema: &str) -> bool {
        false
    }
    /// A function that a user has written, by its OID: stored texts know it by that.
    fn function(&self, _oid: Oid) -> Option<Arc<HostFunction>> {
        None
    }
    /// Operators that users have made, in the order of the search path.
    fn operators(&self, _schema: Option<&str>, _symbol: &str) -> Vec<UserOperator> {
        Vec::new()
    }
    /// The same in all schemas, those of the search path first.
    fn all_operators(&self, symbol: &str) -> Vec<UserOperator> {
        self.operators(None, symbol)
    }
    /// The operator with this OID, if it has this symbol.
    fn operator(&self, _oid: Oid, _symbol: &str) -> Option<UserOperator> {
        None
    }
    /// A cast that a user has made from one type to another.
    fn cast(&self, _source: Oid, _target: Oid) -> Option<UserCast> {
        None
    }
    /// Whether this is the name of the session's database.
    fn is_own_database(&self, _name: &str) -> bool {
        true
    }
    /// Whether rules that fire so act on the statement.
    fn follows_rules(&self, firing: TriggerFiring) -> bool {
        matches!(firing, TriggerFiring::Origin | TriggerFiring::Always)
    }
    /// Whether the session may not use this view: `restrict_nonsystem_relation_kind`.
    fn is_restricted(&self, _view: Oid) -> bool {
        false
    }
    /// The types under which a view's query is bound: the view as seen by its own search path.
    fn with_search_path(&self, search_path: &[String]) -> Arc<dyn CatalogView>;
    /// The error to end with once the statement should end: long ones take a while to bind.
    fn interrupted(&self) -> Option<SqlError> {
        None
    }
}

/// What a name stands for. Virtual tables are tables of [`schema::descriptor::TableKind::Virtual`].
#[derive(Clone, Debug)]
pub enum Relation {
    /// A table, ordinary, temporary or virtual.
    Table(Arc<Table>),
    /// A view: its query is bound in place of the name.
    View(Arc<View>),
    /// A sequence: a table of one row (`last_value`, `log_cnt`, `is_called`).
    Sequence(Arc<Sequence>),
}

/// An operator that a user has made: another way to write a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UserOperator {
    pub oid: Oid,
    pub schema: Oid,
    /// Type of the left operand; 0 for an operator in front of its operand.
    pub left: Oid,
    /// Type of the right operand.
    pub right: Oid,
    /// The function that it calls, a built-in one or one of a user.
    pub function: Oid,
}

/// A cast that a user has made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UserCast {
    /// Where it applies.
    pub context: CastContext,
    /// The function that converts; `None`: by the value's text.
    pub function: Option<Oid>,
    /// WITHOUT FUNCTION: the value is taken as it is.
    pub is_relabel: bool,
}

/// A function that the session answers, asynchronously and possibly with side effects: one of its
/// own, or one that a user has written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostFunction {
    /// Its OID in `pg_proc`; 0 for functions of this project.
    pub oid: Oid,
    /// Its schema (`pg_catalog`, `sharddb`).
    pub schema: String,
    /// Its name.
    pub name: String,
    /// Types of its arguments; a variadic one by the type of a single value.
    pub args: Vec<Oid>,
    /// The last argument may be repeated.
    pub variadic: bool,
    /// Names of the arguments, empty where they have none; or no names at all.
    pub names: Vec<String>,
    /// Defaults of the last arguments, as SQL.
    pub defaults: Vec<String>,
    /// NULL in, NULL out.
    pub strict: bool,
    /// How far a result may be remembered.
    pub volatility: Volatility,
    /// Its result; for functions that return rows the type of a row.
    pub returns: SqlType,
    /// It returns any number of rows.
    pub returns_set: bool,
    /// For functions that return rows: the columns of a row. Empty for scalar functions.
    pub columns: Vec<(String, SqlType)>,
    /// For scalar functions: the name of the only output, which the column in FROM has.
    pub result_name: Option<String>,
    /// The collation that the arguments of this call give its parameters and variables; 0 leaves them their types'.
    pub collation: Oid,
    /// What a user has written; `None` for the session's own functions.
    pub code: Option<Arc<Code>>,
    /// Set for `x op ANY (array)`: the second argument is an array, and the code runs for its elements.
    pub quantifier: Option<Quantifier>,
    /// Set for the cast of an array: the code runs for each element of the first argument, and the results form an array.
    pub is_elementwise: bool,
}

/// ANY or ALL behind a user-defined operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Quantifier {
    pub is_all: bool,
    /// That of the operator. The whole test is never strict: no element of an empty array meets NULL.
    pub is_strict: bool,
}

/// The code of a function that a user has written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Code {
    /// The language's name.
    pub language: String,
    /// Its text.
    pub body: String,
    /// A procedure: only CALL runs it.
    pub is_procedure: bool,
    /// Places of parameters that a procedure only writes to: CALL names them all the same.
    pub written: Vec<usize>,
    /// The search path (schema names) under which its names are looked up; `None`: the caller's.
    pub search_path: Option<Vec<String>>,
    /// The relations that its names stand for, if it was bound when it was written.
    pub sources: Vec<ViewSource>,
    /// The role whose privileges count while it runs: SECURITY DEFINER. `None`: the caller's.
    pub acts_for: Option<Oid>,
    /// Configuration parameters that are set while it runs.
    pub settings: Vec<(String, String)>,
    /// Its statements see what its caller sees, although the call counts as volatile.
    pub shares_snapshot: bool,
    /// For an aggregate: how its state goes from row to row.
    pub states: Option<States>,
}

/// The states of an aggregate. Its code is the statement that makes the next one of a state and a row, and
/// perhaps another one that makes the result of the last one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct States {
    /// Their type.
    pub ty: SqlType,
    /// The first one, as text.
    pub initial: Option<String>,
    /// Rows with a NULL are left out.
    pub is_step_strict: bool,
    /// NULL is the result of NULL.
    pub is_last_strict: bool,
    /// The code has a last statement that takes a row out of the state.
    pub has_inverse: bool,
    /// The code and states for frames that rows also leave.
    pub moving: Option<Box<(String, States)>>,
}

impl States {
    /// With the types that polymorphic ones have in a call.
    pub fn instantiated(&self, actual: &dyn Fn(SqlType) -> SqlType) -> States {
        let moving = self
            .moving
            .as_deref()
            .map(|(body, own)| Box::new((body.clone(), own.instantiated(actual))));
        States { ty: actual(self.ty), moving, ..self.clone() }
    }
}

/// The name of a [denied call](HostFunction::denied). The session has no function of that name.
const DENIED_CALL: &str = "denied call";

impl HostFunction {
    /// What stands in a plan for a function that the role may not call. It has that function's OID, type and volatility, but
    /// nothing that could run.
    pub fn denied(&self) -> HostFunction {
        HostFunction { name: DENIED_CALL.to_owned(), code: None, strict: false, ..self.clone() }
    }

    /// True for a result of [`HostFunction::denied`].
    pub fn is_denied(&self) -> bool {
        self.code.is_none() && self.name == DENIED_CALL
    }

    /// True for `sharddb.as_of`, which is a table and no call.
    pub fn is_as_of(&self) -> bool {
        self.code.is_none() && self.schema == "sharddb" && self.name == "as_of"
    }

    /// With VARIADIC, a call gives single values where the declaration has an array.
    pub fn set_variadic(&mut self, variadic: bool) {
        use types::oid::{ANYARRAY, ANYCOMPATIBLE, ANYCOMPATIBLEARRAY, ANYELEMENT};
        if std::mem::replace(&mut self.variadic, variadic) != variadic
            && let Some(last) = self.args.last_mut()
        {
            *last = match (variadic, *last) {
                (true, ANYARRAY) => ANYELEMENT,
                (true, ANYCOMPATIBLEARRAY) => ANYCOMPATIBLE,
                (true, array) => types::element_of(array).unwrap_or(array),
                (false, ANYELEMENT) => ANYARRAY,
                (false, ANYCOMPATIBLE) => ANYCOMPATIBLEARRAY,
                (false, single) => types::array_of(single).unwrap_or(single),
            };
        }
    }

    /// A strict, volatile function that the session itself answers with one value.
    pub fn new(schema: &str, name: &str, args: &[Oid], returns: SqlType) -> HostFunction {
        HostFunction {
            oid: 0,
            schema: schema.to_owned(),
            name: name.to_owned(),
            args: args.to_vec(),
            variadic: false,
            names: Vec::new(),
            defaults: Vec::new(),
            strict: true,
            volatility: Volatility::Volatile,

            returns,
            returns_set: false,
            columns: Vec::new(),
            result_name: None,
            collation: 0,
            code: None,
            quantifier: None,
            is_elementwise: false,
        }
    }

    /// The relations that the names in its code stand for: see [`Code::sources`].
    pub fn sources(&self) -> &[ViewSource] {
        self.code.as_ref().map_or(&[][..], |code| &code.sources[..])
    }

    /// True if each of its statements sees what was committed or written before it.
    pub fn takes_snapshots(&self) -> bool {
        self.volatility == Volatility::Volatile && !self.reads_as_caller()
    }

    /// True if it has code that may read tables at its caller's snapshot.
    pub fn reads_as_caller(&self) -> bool {
        (self.code.as_ref())
            .is_some_and(|code| code.shares_snapshot || self.volatility == Volatility::Stable)
    }

    /// True for an aggregate: a call gives it an array of rows.
    pub fn is_aggregate(&self) -> bool {
        self.code.as_ref().is_some_and(|code| code.states.is_some())
    }

    /// The same aggregate in moving-aggregate mode, if it has one.
    pub fn moving(&self) -> Option<HostFunction> {
        let code = self.code.as_deref()?;
        let (body, states) = code.states.as_ref()?.moving.as_deref()?.clone();
        let code = Code { body, states: Some(states), ..code.clone() };
        Some(HostFunction { code: Some(Arc::new(code)), ..self.clone() })
    }

    /// True for an aggregate that can take a row out of its state.
    pub fn has_inverse(&self) -> bool {
        self.code.iter().flat_map(|code| &code.states).any(|states| states.has_inverse)
    }

    /// True for a procedure: only CALL runs it.
    pub fn is_procedure(&self) -> bool {
        self.code.as_ref().is_some_and(|code| code.is_procedure)
    }

    /// The names and types of the fields of what it returns, when that is a row.
    pub fn row_type(&self) -> Option<RowType> {
        let field = |(name, ty): &(String, SqlType)| Field { name: name.as_str().into(), ty: *ty };
        let fields = self.columns.iter().map(field).collect();
        (!self.columns.is_empty()).then_some(RowType { fields })
    }
}
