//! Bind: makes a portal of a statement and its parameters.

use super::Session;
use crate::common::api::BindParams;
use crate::common::sink::{Field, Format};
use crate::portal::suspended::Progress;
use crate::portal::{Portal, invalid_utf8};
use crate::prepare::classify::Class;
use crate::prepare::planning::PlannedStatement;
use crate::prepare::prepared::{SentValues, Statement};
use crate::state::listed_cursors::ListedCursor;
use crate::state::{errors, offload};
use bytes::Bytes;
use std::sync::Arc;
use types::size_limits::LARGE_BYTES;
use types::{Datum, Settings, SqlError, SqlResult, SqlType, oid, sqlstate};

/// The types of a statement's parameters, and the fields of its rows.
type Shape = (Arc<[SqlType]>, Option<Arc<[Field]>>);

/// Room for more parameters is not kept between messages.
const KEPT_PARAMS_MAX: usize = 256;

fn check_count(given: usize, wanted: usize, statement: &str) -> SqlResult<()> {
    if given == wanted {
        return Ok(());
    }
    Err(SqlError::new(
        sqlstate::PROTOCOL_VIOLATION,
        format!(
            "bind message supplies {given} parameters, but prepared statement \"{statement}\" \
             requires {wanted}"
        ),
    ))
}

/// The statement may wait for DDL that gives its parameters other types.
fn sent_values(values: &Arc<[Datum]>, bind: &BindParams) -> SentValues {
    let text = |(at, value): (usize, &Option<Bytes>)| {
        let bytes = value.as_ref().filter(|_| bind.param_format(at) == Format::Text)?;
        text_of(bytes).ok().map(str::to_owned)
    };
    SentValues { values: values.clone(), texts: bind.params.iter().enumerate().map(text).collect() }
}

impl Session {
    /// Bind: makes a portal. The empty name is replaced silently.
    pub async fn bind(
        &mut self,
        portal: &str,
        statement: &str,
        params: &BindParams,
    ) -> SqlResult<()> {
        if self.gateway.replay.is_some() {
            return Ok(());
        }
        self.begin_planning();
        self.follow_read_at().await;
        let result = self.make_portal(portal, statement, params);
        if result.is_err() {
            self.statement_failed().await;
        }
        result
    }

    /// The text of a prepared statement.
    pub fn prepared_text(&self, name: &str) -> Option<bytestring::ByteString> {
        self.statement(name).ok().map(|statement| statement.text.clone())
    }

    fn make_portal(&mut self, name: &str, statement: &str, bind: &BindParams) -> SqlResult<()> {
        let statement_name = statement;
        let statement = self.statement(statement_name)?;

        // After an error, a block takes only the statements that end it.
        self.check_not_failed(&statement)?;

        // A named portal has to be closed before its name is free; the unnamed one is replaced.
        if !name.is_empty() && self.shared.portals.contains(name) {
            return Err(errors::duplicate_cursor(name));
        }

        let shape = self.shape_of(&statement)?;
        let portal = self.new_portal((name, statement_name), statement, shape, bind)?;
        self.shared.portals.put(name, portal);
        Ok(())
    }

    pub(super) fn new_portal(
        &mut self,
        (name, statement_name): (&str, &str),
        statement: Arc<Statement>,
        (types, fields): Shape,
        bind: &BindParams,
    ) -> SqlResult<Portal> {
        check_count(bind.params.len(), types.len(), statement_name)?;
        let params = self.decode_params(name, &types, bind)?;
        if !params.is_empty() && !self.view.catalog.fences().is_empty() {
            *statement.sent.lock() = Some(sent_values(&params, bind));
        }
        check_result_formats(&bind.result_formats, fields.as_deref())?;
        if self.kept.formats[..] != bind.result_formats[..] {
            self.kept.formats = bind.result_formats[..].into();
        }

        let number = self.shared.portals.next();
        let listing = (!name.is_empty()).then(|| {
            let listed = ListedCursor {
                name: name.to_owned(),
                statement: statement.text.clone(),
                is_holdable: false,
                is_binary: false,
                is_scrollable: false,
                created: self.shared.now_micros(),
            };
            self.shared.cursors.add(number, listed)
        });
        self.kept.has_fresh_portals |= listing.is_some();

        // Nothing runs before Execute.
        Ok(Portal {
            statement,
            params,
            formats: self.kept.formats.clone(),
            fields,
            progress: Progress::Fresh,
            number,
            is_held: false,
            wants_hold: false,
            is_declared: false,
            listing,
            kept: None,
            keeps_all: false,
            is_one_way: true,
            position: 0,
            undo: Default::default(),
            has_failed: false,
            current: None,
            tables: Vec::new(),
        })
    }

    pub(super) fn shape_of(&mut self, statement: &Arc<Statement>) -> SqlResult<Shape> {
        // Clients need not declare the types of parameters: the plan tells them.
        if statement.class == Class::Plan {
            let shape =
                |planned: &PlannedStatement| (planned.param_types.clone(), planned.fields.clone());
            return match statement.known_plan(&self.view()) {
                Some(known) => Ok(shape(&known)),
                None => Ok(shape(self.current_plan(statement)?.statement())),
            };
        }

        // Commands without a plan have the parameters that the client has declared.
        let types = statement.declared.iter().map(|oid| SqlType::new(*oid)).collect();
        Ok((types, self.utility_fields(statement)?))
    }

    fn decode_params(
        &mut self,
        portal: &str,
        types: &[SqlType],
        bind: &BindParams,
    ) -> SqlResult<Arc<[Datum]>> {
        if types.is_empty() {
            return Ok(Arc::default());
        }

        // Arrays, domains and rows may hold the names of objects.
        let may_name = |ty: &SqlType| {
            ty.oid >= base::layout::FIRST_USER_OID
                || (ty.oid > oid::TEXT && types::element_of(ty.oid).is_some_and(types::is_reg))
        };
        let settings =
            if types.iter().any(may_name) { self.output_settings() } else { self.settings() };
        let mut out = std::mem::take(&mut self.kept.params);
        for (i, (ty, value)) in types.iter().zip(&bind.params).enumerate() {
            let format = bind.param_format(i);

            // Errors show a value only if it came as a text.
            let text = value.as_ref().filter(|_| format == Format::Text);
            let in_parameter = |error| in_parameter(error, portal, i, text);
            out.push(match value {
                None => types::null_of(*ty, &settings).map_err(in_parameter)?,
                // The name of an object needs the catalog.
                Some(bytes) if types::is_reg(ty.oid) && format == Format::Text => {
                    let text = text_of(bytes).map_err(in_parameter)?;
                    let view = self.view();
                    plan::CatalogView::check_reg_schemas(&*view, ty.oid, text)?;
                    binder::resolve_reg_constant(&*view, ty.oid, text)?
                }
                Some(bytes) => {
                    let text = self.binary_text(*ty, format, bytes).map_err(in_parameter)?;
                    let bytes = text.as_ref().unwrap_or(bytes);
                    self.decode_param(*ty, format, bytes, &settings).map_err(in_parameter)?
                }
            });
        }

        let params = out.drain(..).collect();
        out.shrink_to(KEPT_PARAMS_MAX);
        self.kept.params = out;
        Ok(params)
    }

    /// Reads one value: on another thread if that takes long, so that a cancel request is heard.
    fn decode_param(
        &self,
        ty: SqlType,
        format: Format,
        bytes: &Bytes,
        settings: &Settings,
    ) -> SqlResult<Datum> {
        if bytes.len() < LARGE_BYTES || functions::may_run_user_code(ty) {
            return decode(ty, format, bytes, settings);
        }
        let (bytes, settings) = (bytes.clone(), settings.clone());
        offload::run(&self.shared, move || decode(ty, format, &bytes, &settings))
    }

    /// A value of the binary format with its texts in UTF-8, if they came in another character set. The protocol has converted those of
    /// the text format; here it does not know the types.
    fn binary_text(&self, ty: SqlType, format: Format, bytes: &Bytes) -> SqlResult<Option<Bytes>> {
        // Numbers are the usual values of this format, and they need no look at the session.
        let is_number =
            matches!(ty.oid, oid::INT2 | oid::INT4 | oid::INT8 | oid::FLOAT4 | oid::FLOAT8);
        if format == Format::Text || is_number || bytes.is_ascii() {
            return Ok(None);
        }
        let charset = self.shared.guc.lock().derived().charset;
        charset
            .map(|charset| Ok(charset.decode_binary(ty.oid, bytes)?.into_owned().into()))
            .transpose()
    }
}

fn decode(ty: SqlType, format: Format, bytes: &Bytes, settings: &Settings) -> SqlResult<Datum> {
    match format {
        Format::Binary => types::binary::decode(ty, bytes),
        Format::Text => types::text::parse(ty, text_of(bytes)?, settings),
    }
}

fn text_of(bytes: &[u8]) -> SqlResult<&str> {
    let text = std::str::from_utf8(bytes).ok().filter(|text| !text.contains('\0'));
    text.ok_or_else(|| invalid_utf8(bytes))
}

/// An error in the value of a parameter. Of the value itself PostgreSQL shows as much as
/// `log_parameter_max_length_on_error` says, which is nothing.
fn in_parameter(mut error: SqlError, portal: &str, index: usize, text: Option<&Bytes>) -> SqlError {
    // PostgreSQL names the parameter in this message, and not only in the context.
    if error.message == "incorrect binary data format" {
        error.message = format!("{} in bind parameter {}", error.message, index + 1);
    }

    let portal = match portal {
        "" => "unnamed portal".to_owned(),
        name => format!("portal \"{name}\""),
    };

    // An empty text has nothing to leave out, so PostgreSQL shows it without the dots.
    let value = match text {
        Some(text) if text.is_empty() => " = ''",
        Some(_) => " = '...'",
        None => "",
    };

    errors::with_context_line(error, &format!("{portal} parameter ${}{value}", index + 1))
}

pub(super) fn check_result_formats(formats: &[Format], fields: Option<&[Field]>) -> SqlResult<()> {
    let columns = fields.map_or(0, <[Field]>::len);
    if formats.len() > 1 && formats.len() != columns {
        return Err(SqlError::new(
            sqlstate::PROTOCOL_VIOLATION,
            format!(
                "bind message has {} result formats but query has {columns} columns",
                formats.len()
            ),
        ));
    }
    Ok(())
}
