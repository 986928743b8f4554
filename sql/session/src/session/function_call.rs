//! Calls of functions by the protocol's own message, as drivers for large objects use it. Each is a query
//! that consists of the call.

use super::Session;
use crate::common::api::BindParams;
use crate::common::quote;
use crate::common::sink::{Backpressure, CopyFormat, CopyInput, Field, Format, RowSink};
use crate::transaction::misplaced::failed_block;
use base::BoxFuture;
use catalog::{FunctionKind, ParameterMode};
use functions::postgres::{ProcKind, proc_by_oid};
use std::sync::Arc;
use types::{Datum, Oid, Settings, SqlError, SqlResult, SqlType, sqlstate};

/// The name of the statement and the portal of a call. No client gives such a name.
const NAME: &str = "\u{1}function call";

/// What a function has answered.
pub struct Returned {
    pub value: Datum,
    pub ty: SqlType,
    /// How it is written as text.
    pub settings: Settings,
}

/// What a call has to keep to.
struct Callee {
    /// With its schema, as SQL writes it.
    call: String,
    name: String,
    arguments: Vec<Oid>,
    is_variadic: bool,
    /// It returns one value for the arguments of one call.
    is_plain: bool,
}

impl Session {
    /// FunctionCall: calls a function. It is a transaction by itself unless one is open.
    pub async fn call_function(
        &mut self,
        function: Oid,
        arguments: BindParams,
        sink: &mut dyn RowSink,
    ) -> SqlResult<Returned> {
        self.follow_read_at().await;
        let result = self.called(function, arguments, sink).await;

        // Otherwise the next call would find its names in use.
        self.close_statement(NAME);
        self.close_portal(NAME);

        let mut failed = match result {
            // Outside of a block, the call is a transaction by itself, which ends here.
            Ok(answer) => return self.sync(sink).await.map(|()| answer),
            Err(error) => error,
        };
        self.statement_failed().await;
        self.send_last_reports(sink);

        // The parameters are those of no statement that the client knows.
        failed.context.take_if(|context| context.contains(NAME));
        Err(failed)
    }

    async fn called(
        &mut self,
        function: Oid,
        arguments: BindParams,
        sink: &mut dyn RowSink,
    ) -> SqlResult<Returned> {
        if self.is_failed() {
            return Err(failed_block());
        }
        let callee = self.callee(function)?;
        let (given, wanted) = (arguments.params.len(), callee.arguments.len());
        if given != wanted {
            return Err(SqlError::new(
                sqlstate::PROTOCOL_VIOLATION,
                format!(
                    "function call message contains {given} arguments but function requires {wanted}"
                ),
            ));
        }

        // The last parameter is declared as an array. Without the word VARIADIC, the array would be
        // taken for one element.
        let parameter = |at: usize| match callee.is_variadic && at == wanted {
            true => format!("VARIADIC ${at}"),
            false => format!("${at}"),
        };

        // The call becomes a query, so that rights and types are checked as for any other one.
        let parameters: Vec<String> = (1..=wanted).map(parameter).collect();
        let text = format!("SELECT {}({})", callee.call, parameters.join(", "));
        self.parse(NAME, &text.into(), &callee.arguments).await?;
        self.bind(NAME, NAME, &arguments).await?;

        let returned = self.describe_portal(NAME)?.fields;
        let ty = returned.and_then(|fields| Some(fields.first()?.ty)).unwrap_or(SqlType::TEXT);
        let mut answer = ValueSink { sink, value: Datum::Null };
        self.execute(NAME, 0, false, &mut answer).await?;
        Ok(Returned { value: answer.value, ty, settings: self.settings() })
    }

    fn callee(&mut self, function: Oid) -> SqlResult<Callee> {
        let found = self.function_with(function);
        let callee = found.ok_or_else(|| {
            let message = format!("function with OID {function} does not exist");
            SqlError::new(sqlstate::UNDEFINED_FUNCTION, message)
        })?;
        if callee.is_plain {
            return Ok(callee);
        }

        let name = &callee.name;
        let message = format!("cannot call function \"{name}\" via fastpath interface");
        Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message))
    }

    fn function_with(&mut self, oid: Oid) -> Option<Callee> {
        let view = self.view();
        let schema = |oid: Oid| view.catalog.schema(oid).map(|schema| schema.name.clone());

        // Built-in functions are not in the catalog.
        if let Some(proc) = proc_by_oid(oid) {
            return Some(Callee {
                call: quote::qualified(&schema(proc.schema)?, proc.name),
                name: proc.name.to_owned(),
                arguments: proc.arg_types.clone(),
                is_variadic: proc.variadic != 0,
                // Sets and aggregates do not answer with one value for one call.
                is_plain: proc.kind == ProcKind::Function && !proc.returns_set,
            });
        }
        let found = view.catalog.function(oid).filter(|_| !view.is_in_other_database(oid))?;
        Some(Callee {
            call: quote::qualified(&schema(found.schema)?, &found.name),
            name: found.name.clone(),
            arguments: found.inputs().map(|parameter| parameter.ty.oid).collect(),
            is_variadic: found.inputs().any(|input| input.mode == ParameterMode::Variadic),
            is_plain: found.kind == FunctionKind::Function && !found.returns_set,
        })
    }
}

/// Keeps the value of the only row, and lets the client have what else there is to say.
struct ValueSink<'s> {
    sink: &'s mut dyn RowSink,
    value: Datum,
}

impl RowSink for ValueSink<'_> {
    fn row(&mut self, row: &[Datum]) -> SqlResult<()> {
        self.value = row.first().cloned().unwrap_or(Datum::Null);
        Ok(())
    }

    fn notice(&mut self, notice: &SqlError) {
        self.sink.notice(notice);
    }

    fn parameter_status(&mut self, name: &str, value: &str) {
        self.sink.parameter_status(name, value);
    }

    fn ready(&mut self) -> Backpressure<'_> {
        self.sink.ready()
    }

    fn mark(&self) -> usize {
        self.sink.mark()
    }

    fn rewind(&mut self, mark: usize) -> bool {
        self.sink.rewind(mark)
    }

    fn begin_copy_in<'a>(&'a mut self, _: &'a CopyFormat) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move { Err(SqlError::internal("a function call reads no COPY data")) })
    }

    fn copy_data(&mut self) -> BoxFuture<'_, SqlResult<CopyInput>> {
        Box::pin(async move { Err(SqlError::internal("a function call reads no COPY data")) })
    }

    fn begin_rows(&mut self, _: &Arc<[Field]>, _: &[Format], _: &Settings, _: bool) {}
    fn complete(&mut self, _: &str) {}
    fn empty_query(&mut self) {}
    fn suspended(&mut self) {}
    fn begin_copy_out(&mut self, _: &CopyFormat) {}
    fn copy_out(&mut self, _: &[u8]) -> SqlResult<()> {
        Ok(())
    }
    fn end_copy_out(&mut self) {}
}
