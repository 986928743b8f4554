//! Base types: CREATE TYPE with the functions that read and write values. Those functions are built-in
//! ones under other names and types, so the new type shares the code of the type that they are made for.

use super::super::Ddl;
use super::TypeLookup;
use super::layout::set_layout;
use crate::function::is_switched_on;
use crate::messages::conflicting_options;
use catalog::{BaseBody, Descriptor, Oid, Type, TypeBody};
use grammar::ast::{Ident, ObjectName};
use grammar::utility::aggregate::AggregateValue;
use sql::access::refused;
use sql::common::names::fold;
use sql::routine::language::internal_function;
use std::sync::Arc;
use types::{SqlError, SqlResult, TypeRef, oid, sqlstate};

/// What the statement says.
#[derive(Default)]
pub(super) struct RawOptions<'a> {
    /// For text in, text out, binary in, binary out.
    functions: [Option<&'a ObjectName>; 4],
    has_modifier_input: bool,
    has_modifier_output: bool,
    like: Option<&'a AggregateValue>,
    pub(super) length: Option<&'a str>,
    pub(super) alignment: Option<&'a str>,
    pub(super) storage: Option<&'a str>,
    pub(super) category: Option<&'a str>,
    by_value: bool,
    is_preferred: bool,
    is_collatable: bool,
    default: Option<String>,
}

impl Ddl<'_> {
    pub(crate) async fn create_base_type(
        &mut self,
        name: &ObjectName,
        options: &[(Ident, AggregateValue)],
    ) -> SqlResult<()> {
        // PostgreSQL gives raw bytes to the functions of a base type, so a wrong one can crash it.
        if !self.view().is_superuser {
            return Err(refused("must be superuser to create a base type"));
        }

        // The functions name the type, so it is there before them.
        let known = match self.find_type(name) {
            Ok(TypeLookup::Type(known)) => known,
            Ok(TypeLookup::Other(_)) => return Err(duplicate(name, "already exists")),
            Err(_) => return Err(no_shell(name)),
        };

        // Only a shell type can still get its functions.
        if !matches!(&known.body, TypeBody::Base(body) if body.code == 0) {
            return Err(duplicate(name, "already exists"));
        }

        let said = self.said_of_type(options)?;
        let body = self.base_body(known.oid, &said)?;
        let old = self.lock(known.oid).await?;
        let new = Type { body: TypeBody::Base(body), ..Type::clone(&known) };
        self.replace(&old, Descriptor::Type(Arc::new(new))).await
    }

    fn said_of_type<'a>(
        &self,
        options: &'a [(Ident, AggregateValue)],
    ) -> SqlResult<RawOptions<'a>> {
        let mut out = RawOptions::default();
        let mut seen: Vec<String> = Vec::new();
        for (option, value) in options {
            let option = fold(option);
            let text = value.text.as_deref();
            let is_on = is_switched_on(text);

            match option.as_str() {
                "input" => out.functions[0] = value.name.as_ref(),
                "output" => out.functions[1] = value.name.as_ref(),
                "receive" => out.functions[2] = value.name.as_ref(),
                "send" => out.functions[3] = value.name.as_ref(),
                "typmod_in" => out.has_modifier_input = true,
                "typmod_out" => out.has_modifier_output = true,
                "like" => out.like = Some(value),
                "internallength" => out.length = text,
                "alignment" => out.alignment = text,
                "storage" => out.storage = text,
                "category" => out.category = text,
                "preferred" => out.is_preferred = is_on,
                "passedbyvalue" => out.by_value = is_on,
                "collatable" => out.is_collatable = is_on,
                "default" => out.default = text.map(str::to_owned),
                // The function only feeds PostgreSQL's planner.
                "analyze" => {}
                "delimiter" if text == Some(",") => {}
                "subscript" | "delimiter" | "element" => {
                    let message = format!("type attribute \"{option}\" is not supported");
                    return Err(SqlError::not_supported(message).with_hint("Leave it out. Only arrays of the type have subscripts, and commas separate their elements."));
                }
                other => {
                    let message = format!("type attribute \"{other}\" not recognized");
                    self.warn(sqlstate::SYNTAX_ERROR, message);
                    continue;
                }
            }
            if seen.contains(&option) {
                return Err(conflicting_options());
            }
            seen.push(option);
        }
        Ok(out)
    }

    fn base_body(&mut self, ty: Oid, said: &RawOptions<'_>) -> SqlResult<BaseBody> {
        // PostgreSQL's values for what the statement leaves out.
        let mut body = BaseBody {
            len: -1,
            align: b'i',
            storage: b'p',
            category: b'U',
            by_value: said.by_value,
            is_preferred: said.is_preferred,
            collation: if said.is_collatable { DEFAULT_COLLATION } else { 0 },
            default: said.default.clone(),
            ..BaseBody::default()
        };

        // LIKE gives the layout of another type, and the options of the statement change it.
        if let Some(like) = self.like_of(said)? {
            (body.len, body.by_value) = (like.len, like.by_value);
            (body.align, body.storage) = (like.align as u8, like.storage as u8);
        }
        set_layout(&mut body, said)?;

        body.functions = self.io_functions(ty, said)?.to_vec();

        // From now on the code of that type reads and writes the values.
        body.code = self.code_of_input(body.functions[0])?;
        Ok(body)
    }

    /// The functions that read and write the values: as texts, then as bytes.
    fn io_functions(&mut self, ty: Oid, said: &RawOptions<'_>) -> SqlResult<[Oid; 4]> {
        let [input, output, receive, send] = said.functions;
        let input = input.ok_or_else(|| invalid("type input function must be specified"))?;
        let output = output.ok_or_else(|| invalid("type output function must be specified"))?;
        if said.has_modifier_output && !said.has_modifier_input {
            return Err(invalid(
                "type modifier output function is useless without a type modifier input function",
            ));
        }

        // Input functions may also take the type of elements and a modifier.
        let wide = |first: Oid| [vec![first], vec![first, oid::OID, oid::INT4]];
        let input = self.io_function("input", input, &wide(oid::CSTRING), ty)?;
        let output = self.io_function("output", output, &[vec![ty]], oid::CSTRING)?;
        let receive = match receive {
            Some(name) => self.io_function("receive", name, &wide(oid::INTERNAL), ty)?,
            None => 0,
        };
        let send = match send {
            Some(name) => self.io_function("send", name, &[vec![ty]], oid::BYTEA)?,
            None => 0,
        };
        Ok([input, output, receive, send])
    }

    /// The type that LIKE names.
    fn like_of(&mut self, said: &RawOptions<'_>) -> SqlResult<Option<TypeRef>> {
        let Some(ty) = said.like.and_then(|like| like.ty.as_ref()) else { return Ok(None) };
        let like = binder::written_type(ty, &*self.view())?;
        Ok(types::type_by_oid(like.oid))
    }

    /// A function that reads or writes values, with one of these lists of arguments.
    fn io_function(
        &mut self,
        part: &str,
        name: &ObjectName,
        arguments: &[Vec<Oid>],
        returns: Oid,
    ) -> SqlResult<Oid> {
        let mut missing = None;
        for arguments in arguments {
            match self.function_of(name, arguments) {
                Ok((found, result)) if result == returns => return Ok(found),
                Ok(_) => {
                    let returns = types::sql_name(returns);
                    let message = format!("type {part} function {name} must return type {returns}");
                    return Err(invalid(message));
                }
                // The error names the first list of arguments, which is the usual one.
                Err(error) => {
                    missing.get_or_insert(error);
                }
            }
        }
        Err(missing.unwrap_or_else(|| invalid("a function is missing")))
    }

    /// The built-in type whose values an input function reads.
    fn code_of_input(&mut self, input: Oid) -> SqlResult<Oid> {
        let view = self.view();

        // With `AS 'textin' LANGUAGE internal` the new type shares the code of `text`.
        let function = view.catalog.function(input);
        let code = function.and_then(|function| internal_function(function)).map(|f| f.returns);
        let is_plain = |code: &Oid| {
            types::type_by_oid(*code).is_some_and(|info| !matches!(info.category, 'A' | 'P'))
        };
        code.filter(is_plain).ok_or_else(|| {
            SqlError::not_supported("base types need built-in functions that read their values")
        })
    }
}

const DEFAULT_COLLATION: Oid = 100;

fn duplicate(name: &ObjectName, what: &str) -> SqlError {
    SqlError::new(sqlstate::DUPLICATE_OBJECT, format!("type \"{name}\" {what}"))
}

pub(super) fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message)
}

/// The error for a base type that has no shell yet.
fn no_shell(name: &ObjectName) -> SqlError {
    duplicate(name, "does not exist").with_hint(
        "Create the type as a shell type, then create its I/O functions, then do a full CREATE \
         TYPE.",
    )
}
