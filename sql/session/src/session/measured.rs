//! What `pg_stat_statements`, the log and traces learn of a statement.

use super::{Session, lock_log};
use crate::audit::{Scope, redact};
use crate::common::sink::RowSink;
use crate::execute::job::Output;
use crate::monitor::counters::Counter;
use crate::monitor::ddl_log::DdlEntry;
use crate::monitor::fingerprint::Fingerprint;
use crate::monitor::log::session_line;
use crate::monitor::statements::Measurement;
use crate::monitor::traces::{Span, Traced};
use crate::prepare::classify::Class;
use crate::prepare::prepared::{SharedStatement, Statement};
use crate::state::guc::{Identity, LogStatement, Logging};
use base::MonoTime;
use grammar::ast::{self, Statement as Ast};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use txn::Costs;
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

/// Most bytes of a statement, or of its parameters, in the log.
const LOGGED_BYTES_MAX: usize = 16 << 10;

/// A statement under way.
pub(super) struct Begun {
    at: MonoTime,
    logging: Logging,
    /// Its parameters are constants that were taken out of the client's text.
    is_simple: bool,
    /// `log_statement` has written its text.
    is_logged: bool,
    role: catalog::Oid,
    audit: Option<Scope>,
    pub(super) costs: Costs,
}

impl Session {
    /// Runs one statement to its end and says so to the sink.
    pub(super) async fn run(
        &mut self,
        statement: &Statement,
        params: &Arc<[Datum]>,
        output: Output<'_>,
        alone: bool,
        sink: &mut dyn RowSink,
    ) -> SqlResult<()> {
        let mut begun = self.begin_measuring(statement, params, output.announce);
        let watch = begun.logging.lock_waits.map(|after| (self.shared.clone(), after));
        let result = {
            let requests = self.shared.info.transaction.rows.clone();
            let work = pin!(self.run_unmeasured(statement, params, output, alone, sink));
            let work = pin!(requests.observe(work));
            let work = pin!(begun.costs.measure(work));
            match watch {
                None => work.await,
                Some((shared, after)) => lock_log::watch(shared, after, work).await,
            }
        };

        self.end_measuring(begun, statement, params, result.as_ref().err());
        result
    }

    pub(super) fn begin_measuring(
        &mut self,
        statement: &Statement,
        params: &[Datum],
        is_simple: bool,
    ) -> Begun {
        let Identity { current: role, is_audited, .. } = self.shared.identity();
        let audit = if is_audited { self.begin_audit(statement) } else { None };
        let logging = self.shared.guc.lock().derived().logging;
        let mut begun = Begun {
            at: self.clock().now(),
            logging,
            is_simple,
            is_logged: false,
            role,
            audit,
            costs: Costs::default(),
        };
        self.rows = 0;
        if !self.info.is_untracked && !statement.is_empty() {
            self.info.query_id.store(statement.fingerprint().id, Ordering::Relaxed);
        }

        begun.is_logged = match logging.statement {
            LogStatement::None => false,
            LogStatement::Ddl => statement.class == Class::Ddl,
            LogStatement::Mod => self.modifies(statement),
            LogStatement::All => true,
        };
        if begun.is_logged {
            self.log("statement", &begun, statement, params);
        }
        begun
    }

    fn modifies(&mut self, statement: &Statement) -> bool {
        match statement.class {
            Class::Ddl => true,
            Class::Plan => statement
                .plan(&self.view(), &self.settings())
                .is_ok_and(|planned| planned.is_write()),

            _ => match &statement.ast {
                Some(Ast::Session(ast::SessionCommand::Execute(execute))) => {
                    let name = crate::common::names::fold(&execute.name);
                    let prepared = self.shared.statements.lock().get(&name).cloned();
                    prepared.is_some_and(|prepared| {
                        prepared.class == Class::Plan && self.modifies(&prepared)
                    })
                }
                other => matches!(other, Some(Ast::Copy(copy)) if !copy.to),
            },
        }
    }

    pub(super) fn end_measuring(
        &mut self,
        mut begun: Begun,
        statement: &Statement,
        params: &[Datum],
        error: Option<&SqlError>,
    ) {
        if error.is_none() && statement.class != Class::Plan {
            self.end_audit(begun.audit.take(), statement);
        }

        let (took, database) = (self.clock().now().since(begun.at), self.shared.database);
        let is_deadlock = error.is_some_and(|error| error.code == sqlstate::T_R_DEADLOCK_DETECTED);
        self.shared.count(&[
            (database, Counter::ActiveMicros, took.as_micros() as u64),
            (database, Counter::Deadlocks, is_deadlock.into()),
        ]);

        // A statement that is cancelled for its slowness is the one that is looked for.
        let millis = took.as_secs_f64() * 1000.0;
        if begun.logging.min_duration.is_some_and(|limit| took >= limit) {
            match begun.is_logged {
                // Whoever reads the log would count the statement twice.
                true => session_line!(&self.shared, "duration: {:.3} ms", millis),
                false => self.log(&format!("duration: {millis:.3} ms"), &begun, statement, params),
            }
        }
        if !self.info.is_untracked && !statement.is_empty() {
            let failure = error.map(|error| error.code.0);
            if statement.class == Class::Ddl {
                self.engine().ddl_log.push(DdlEntry {
                    time: self.clock().wall_millis(),
                    role: begun.role,
                    database,
                    text: statement.shared().fingerprint().text.clone(),
                    millis,
                    failure: failure.map(str::to_owned),
                    is_in_transaction: !self.is_idle(),
                });
            }

            let measurement = Measurement { millis, rows: self.rows, costs: begun.costs, failure };
            let span = self
                .engine()
                .spans
                .get()
                .and_then(|_| self.span(begun.role, took, statement, &measurement));
            match &mut self.shadowing {
                Some(own) => {
                    own.measured.push((begun.role, statement.shared().clone(), measurement, span))
                }
                None => {
                    self.export(span);
                    let sample = statement.sample().and(Some(&*statement.text));
                    self.record(begun.role, statement, sample, measurement);
                    self.engine().statement_statistics.count_reads(begun.costs.reads);
                }
            }
        }
    }

    /// The span of a statement that has just ended, if its client has asked for one.
    #[inline(never)]
    fn span(
        &self,
        role: catalog::Oid,
        took: Duration,
        statement: &Statement,
        measurement: &Measurement,
    ) -> Option<Box<Span>> {
        // The prepared statement has the span.
        if matches!(statement.ast, Some(Ast::Session(ast::SessionCommand::Execute(_)))) {
            return None;
        }

        let parent = Traced::of(&self.info.activity.lock().query)?.parent?;
        let (fingerprint, catalog) = (statement.fingerprint(), self.engine().catalog().current());

        Some(Box::new(Span {
            parent,
            begun: self.clock().wall_micros().saturating_sub(took.as_micros() as u64),
            took,
            operation: statement.ast.as_ref()?.tag(),
            // The body of a function or of DO has constants too.
            text: Fingerprint::of(&fingerprint.text, true).text,
            query_id: fingerprint.id,
            database: self.shared.database_name.clone(),
            role: catalog.role(role).map(|own| own.name.clone()).unwrap_or_default(),
            rows: measurement.rows,
            costs: measurement.costs,
            failure: measurement.failure,
            is_delegated: self.shadowing.is_some(),
        }))
    }

    pub(super) fn export(&self, span: Option<Box<Span>>) {
        if let Some(span) = span
            && let Some(sink) = self.engine().spans.get()
        {
            sink(*span);
        }
    }

    pub(super) fn record(
        &self,
        role: catalog::Oid,
        statement: &SharedStatement,
        sample: Option<&str>,
        measurement: Measurement,
    ) {
        self.engine().statement_statistics.record(
            (role, self.shared.database),
            statement.fingerprint(),
            sample,
            measurement,
        );
    }

    fn log(&self, message: &str, begun: &Begun, statement: &Statement, params: &[Datum]) {
        let (text, params) = match begun.is_simple && !params.is_empty() {
            true => (self.info.activity.lock().query.clone(), &[][..]),
            false => (statement.text.clone(), params),
        };

        let bytes_max =
            begun.logging.parameter_bytes_max.map_or(usize::MAX, |bytes| bytes as usize);
        let params = if bytes_max == 0 { &[] } else { params };

        let (redacted, settings) = (redact(&text), self.settings());
        let shown = |(number, (value, ty)): (usize, (&Datum, catalog::Oid))| match value {
            _ if functions::is_large(value) => "…".to_owned(),
            Datum::Null => "NULL".to_owned(),
            _ => {
                let text = types::text::to_string(value, SqlType::new(ty), &settings);
                let text = redacted.parameter(number, &text);
                let (kept, rest) = text.split_at(text.floor_char_boundary(bytes_max));
                let more = if rest.is_empty() { "" } else { "..." };
                format!("'{}{more}'", kept.replace('\'', "''"))
            }
        };
        let numbered = (1..).zip(params.iter().zip(statement.param_types()));
        let assigned = numbered.map(|param| format!("${} = {}", param.0, shown(param)));
        let parameters = assigned.collect::<Vec<_>>().join(", ");

        let parameters = Some(cut(&parameters)).filter(|text| !text.is_empty());
        session_line!(&self.shared, statement = cut(&redacted.text), parameters, "{}", message);
    }
}

pub(super) fn cut(text: &str) -> &str {
    &text[..text.floor_char_boundary(LOGGED_BYTES_MAX)]
}
