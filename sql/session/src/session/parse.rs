//! Parses a client's query strings, unless the statement cache of the process knows them.

use super::Session;
use crate::prepare::classify::Class;
use crate::prepare::normalize::{self, Literal};
use crate::prepare::planning::Purpose;
use crate::prepare::prepared::{SharedStatement, Statement};
use crate::prepare::statement_cache::{CacheEntry, StatementKey};
use crate::prepare::text::parse_long;
use crate::state::offload::LONG_TEXT_BYTES;
use bytestring::ByteString;
use catalog::Oid;
use grammar::{ParsedStatement, cut_names, parse, standard_strings};
use rustc_hash::FxHasher;
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use types::{Datum, SqlResult};

impl Session {
    /// A text of the client as it is with `standard_conforming_strings = on`.
    pub(super) fn standard_text(&self, sql: &ByteString) -> SqlResult<ByteString> {
        let have_escapes = self.shared.guc.lock().derived().types.strings_have_escapes;
        match have_escapes {
            true => Ok(standard_strings(sql)?.into_owned().into()),
            false => Ok(sql.clone()),
        }
    }

    /// Cuts a query string into statements.
    pub(super) async fn parse_text(&mut self, sql: &ByteString) -> SqlResult<Vec<ParsedStatement>> {
        if sql.len() < LONG_TEXT_BYTES {
            let parsed = parse(sql)?;
            for (written, cut) in cut_names(sql) {
                self.notice(crate::common::names::name_too_long(&written, &cut));
            }
            return Ok(parsed);
        }

        // Its timeout begins here: the statement itself is not known yet.
        self.start_statement();
        Box::pin(parse_long(&self.shared, sql.clone(), parse)).await
    }
}

/// Longer texts are not kept.
pub(super) const TEXT_BYTES_MAX: usize = 8 << 10;

impl Session {
    /// The statement of a simple query if only its constants are new, with these as parameters.
    pub(super) fn known_shape(&mut self, sql: &str) -> Option<(Statement, Arc<[Datum]>)> {
        let shape = normalize::shape(sql)?;
        let declared = shape.literals.iter().map(Literal::declared).collect();
        let key = self.statement_key(shape.text.into(), declared, Purpose::Shape)?;

        let engine = self.engine().clone();
        let known = engine.statements().find(&key);
        let statement = match known {
            Some(known) => known?,
            // A plan is made only for a text that comes again.
            None if !engine.statements().comes_again(&key) => return None,
            None => {
                let made = self.plan_shape(&key);

                // A timeout says nothing about the text.
                if made.is_some() || self.shared.interrupted().is_none() {
                    engine.statements().keep(key.clone(), made.clone());
                }
                made?
            }
        };

        // What goes wrong here goes wrong again on the long way, with the client's own text.
        let settings = self.settings();
        let planned = statement.plan(&self.view(), &settings).ok()?;
        let Some(input) = planned.literals.as_ref().filter(|_| planned.is_cacheable()) else {
            engine.statements().keep(key, None);
            return None;
        };

        // A statement that waits for DDL may have to read its literals as other types.
        let fences = planned.view.catalog.fences();
        let mut tables = planned.written.iter().chain(planned.read.iter().map(|(oid, _)| oid));
        if !fences.is_empty() && tables.any(|table| fences.get(table).is_some()) {
            return None;
        }

        let values = input.values(shape.literals, &settings)?;
        let statement = Statement::of(statement);
        statement.inferred.get_or_init(|| planned.params.clone());
        Some((statement, values))
    }

    fn plan_shape(&mut self, key: &StatementKey) -> CacheEntry {
        let mut statement = SharedStatement::new(
            key.text.clone(),
            parse(&key.text).ok()?.pop()?,
            key.params.clone(),
        );
        statement.purpose = key.purpose;

        // Each run has to send the notices about its text.
        let has_notices = !cut_names(&key.text).is_empty();
        if statement.class != Class::Plan || has_notices {
            return None;
        }
        let statement = Arc::new(statement);
        statement.plan(&self.view(), &self.settings()).ok()?;
        Some(statement)
    }

    /// A statement that was prepared before, by whatever session.
    pub(super) fn known_text(&mut self, sql: &ByteString, params: &[Oid]) -> Option<Statement> {
        let key = self.statement_key(sql.clone(), params.to_vec(), Purpose::Plain)?;
        let statement = Statement::of(self.engine().statements().find(&key)??);
        self.current_plan(&statement).ok()?;
        Some(statement)
    }

    /// Keeps a prepared statement for all sessions.
    pub(super) fn keep_text(&mut self, sql: &ByteString, params: &[Oid], statement: &Statement) {
        if let Some(key) = self.statement_key(sql.clone(), params.to_vec(), Purpose::Plain)
            && statement.is_cacheable()
        {
            self.engine().statements().keep(key, Some(statement.shared().clone()));
        }
    }

    /// What a statement is found by; `None` in transactions with a catalog of their own.
    fn statement_key(
        &mut self,
        text: ByteString,
        params: Vec<Oid>,
        purpose: Purpose,
    ) -> Option<StatementKey> {
        if self.is_failed() || text.len() > TEXT_BYTES_MAX {
            return None;
        }
        let view = self.view();
        let mut hasher = FxHasher::default();
        self.shared.guc.lock().derived().types_key.hash(&mut hasher);
        (self.shared.database, &view.path, view.role, view.planner_key()).hash(&mut hasher);
        let surroundings = hasher.finish();
        (!view.catalog.is_private()).then_some(StatementKey { text, params, purpose, surroundings })
    }
}
