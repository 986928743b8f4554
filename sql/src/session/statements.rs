//! The statements that a process knows: text, syntax tree and plan, shared by all sessions.
//!
//! A statement is found by its text, the types of its parameters, and what its meaning depends on in a
//! session: the database, the search path, the role, and the settings that constants are read under. Its
//! plan is checked against the catalog of the session that uses it ([`SharedStatement::plan`]).

use super::classify::Class;
use super::literals::{self, Literal};
use super::prepared::{SharedStatement, Statement};
use super::session::Session;
use bytestring::ByteString;
use catalog::Oid;
use parking_lot::Mutex;
use rustc_hash::{FxBuildHasher, FxHashMap, FxHasher};
use std::hash::{BuildHasher, Hash, Hasher};
use std::sync::Arc;
use types::{Datum, Settings, SqlType, oid};

/// Statements that are kept at least; as many again may be.
const KEPT: usize = 512;
/// Longer texts are not kept.
const TEXT_BYTES_MAX: usize = 8 << 10;
/// Texts of which it is remembered that they came once.
const SEEN: usize = 4096;

/// What a statement is found by.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct StatementKey {
    pub text: ByteString,
    /// Declared types of its parameters.
    pub params: Vec<Oid>,
    /// Whatever else its meaning depends on.
    pub surroundings: u64,
}

/// A statement that is known, or known not to be of use.
pub(crate) type Known = Option<Arc<SharedStatement>>;

/// One per process.
#[derive(Default)]
pub(crate) struct Statements {
    kept: Mutex<Generations>,
}

/// The statements used last are young. When there are too many, those that are not young any more go.
#[derive(Default)]
struct Generations {
    young: FxHashMap<StatementKey, Known>,
    old: FxHashMap<StatementKey, Known>,
    /// Hashes of keys, each at the place that it names.
    seen: Vec<u64>,
}

impl Statements {
    /// The statement of a key; `None` when it is not known.
    pub(crate) fn find(&self, key: &StatementKey) -> Option<Known> {
        let mut kept = self.kept.lock();
        if let Some(found) = kept.young.get(key) {
            return Some(found.clone());
        }

        // A statement that is used again counts as young again.
        let found = kept.old.remove(key)?;
        kept.add(key.clone(), found.clone());
        Some(found)
    }

    /// Keeps a statement.
    pub(crate) fn keep(&self, key: StatementKey, statement: Known) {
        self.kept.lock().add(key, statement);
    }

    /// True when the key was asked about before: what comes only once is not worth keeping.
    pub(crate) fn comes_again(&self, key: &StatementKey) -> bool {
        let hash = FxBuildHasher.hash_one(key);
        let mut kept = self.kept.lock();
        kept.seen.resize(SEEN, 0);
        std::mem::replace(&mut kept.seen[hash as usize % SEEN], hash) == hash
    }
}

impl Generations {
    fn add(&mut self, key: StatementKey, statement: Known) {
        if self.young.len() >= KEPT {
            self.old = std::mem::take(&mut self.young);
        }
        self.young.insert(key, statement);
    }
}

impl Session {
    /// The statement of a simple query if only its constants are new, with these as parameters.
    pub(super) fn known_shape(&mut self, sql: &str) -> Option<(Statement, Arc<[Datum]>)> {
        let shape = literals::shape(sql)?;
        let declared = shape.literals.iter().map(Literal::declared).collect();
        let key = self.statement_key(shape.text.into(), declared)?;

        let engine = self.engine().clone();
        let known = engine.statements().find(&key);
        let statement = match known {
            Some(known) => known?,
            // A plan is made only for a text that comes again.
            None if !engine.statements().comes_again(&key) => return None,
            None => {
                let made = self.plan_shape(&key);
                engine.statements().keep(key, made.clone());
                made?
            }
        };

        // What goes wrong here goes wrong again on the long way, with the client's own text.
        let settings = self.settings();
        let planned = statement.plan(&self.view(), &settings).ok()?;
        let values = shape.literals.into_iter().zip(&planned.param_types);
        let values = values.map(|(literal, ty)| literal.value(*ty, &settings));
        let values: Arc<[Datum]> = values.collect::<Option<Vec<Datum>>>()?.into();
        Some((Statement::of(statement), values))
    }

    fn plan_shape(&mut self, key: &StatementKey) -> Known {
        let parsed = grammar::parse(&key.text).ok()?.pop()?;
        let statement =
            Arc::new(SharedStatement::new(key.text.clone(), parsed, key.params.clone()));
        if statement.class != Class::Plan {
            return None;
        }
        statement.plan(&self.view(), &self.settings()).ok()?;
        statement.is_small().then_some(statement)
    }

    /// A statement that was prepared before, by whatever session.
    pub(super) fn known_text(&mut self, sql: &ByteString, params: &[Oid]) -> Option<Statement> {
        let key = self.statement_key(sql.clone(), params.to_vec())?;
        let statement = Statement::of(self.engine().statements().find(&key)??);
        self.current_plan(&statement).ok()?;
        Some(statement)
    }

    /// Keeps a prepared statement for all sessions.
    pub(super) fn keep_text(&mut self, sql: &ByteString, params: &[Oid], statement: &Statement) {
        if let Some(key) = self.statement_key(sql.clone(), params.to_vec())
            && !names_a_time(sql)
            && statement.is_small()
        {
            self.engine().statements().keep(key, Some(statement.shared().clone()));
        }
    }

    /// What a statement is found by; `None` in transactions with a catalog of their own.
    fn statement_key(&mut self, text: ByteString, params: Vec<Oid>) -> Option<StatementKey> {
        if self.is_failed() || text.len() > TEXT_BYTES_MAX {
            return None;
        }
        let view = self.view();
        let mut hasher = FxHasher::default();
        self.shared.guc.lock().derived().types_key.hash(&mut hasher);
        (self.shared.database, &view.path, view.role).hash(&mut hasher);
        let surroundings = hasher.finish();
        (!view.catalog.is_private()).then_some(StatementKey { text, params, surroundings })
    }
}

/// Constants that mean the time at which a statement is planned: each session plans them anew.
fn names_a_time(sql: &str) -> bool {
    let text = sql.to_ascii_lowercase();
    ["'now", "'today", "'tomorrow", "'yesterday", "timetz", "with time zone"]
        .iter()
        .any(|word| text.contains(word))
}

impl Literal {
    /// The type that a parameter in its place is declared with; 0 leaves it open, as for a quoted
    /// constant.
    fn declared(&self) -> Oid {
        match self {
            Literal::Int4(_) => oid::INT4,
            Literal::Int8(_) => oid::INT8,
            Literal::Text(_) => 0,
        }
    }

    fn value(self, ty: SqlType, settings: &Settings) -> Option<Datum> {
        match self {
            Literal::Int4(value) => Some(Datum::Int4(value)),
            Literal::Int8(value) => Some(Datum::Int8(value)),
            Literal::Text(text) => types::text::parse(ty, &text, settings).ok(),
        }
    }
}
