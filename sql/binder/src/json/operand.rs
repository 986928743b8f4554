//! FORMAT JSON and RETURNING.

use crate::coerce::{category, is_general};
use crate::expr::call::CallName;
use crate::scope::Scope;
use crate::{Binder, unknown_text};
use grammar::ast::{self, JsonEncoding, JsonFormat, Span, Spanned};
use plan::expr::Expr;
use types::cast::CastContext;
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

/// An argument before it is converted.
#[derive(Clone, Debug)]
pub(crate) struct Operand {
    pub(crate) value: Expr,
    pub(crate) format: Option<JsonFormat>,
    pub(super) span: Span,
}

impl Operand {
    pub(crate) fn is_json(&self) -> bool {
        matches!(self.value.ty.oid, oid::JSON | oid::JSONB)
    }
}

/// Whether values of a type can hold the text of a document.
pub(super) fn is_string(ty: SqlType) -> bool {
    ty.oid == oid::BYTEA || category(ty.oid) == 'S'
}

impl Binder<'_> {
    pub(super) fn json_operand(
        &mut self,
        value: &ast::Expr,
        format: Option<JsonFormat>,
        scope: &Scope<'_>,
    ) -> SqlResult<Operand> {
        let bound = self.expr(value, scope)?;
        let operand = Operand { value: self.decided(bound)?, format, span: value.span() };
        if let Some(JsonFormat { keyword, encoding: Some(_) }) = format
            && operand.value.ty.oid != oid::BYTEA
        {
            let message = "JSON ENCODING clause is only allowed for bytea input type";
            return Err(self.error_at(keyword.0, sqlstate::DATATYPE_MISMATCH, message));
        }
        Ok(operand)
    }

    /// Strings and bytes as `text`. Other values stay as they are.
    pub(super) fn json_text(&mut self, operand: &Operand) -> SqlResult<Expr> {
        let value = operand.value.clone();
        match value.ty {
            ty if ty.oid == oid::BYTEA => {
                let encoding =
                    operand.format.and_then(|format| format.encoding).unwrap_or(JsonEncoding::Utf8);
                self.call(
                    &CallName::built_in("convert_from"),
                    vec![value, unknown_text(encoding.keywords())],
                )
            }
            ty if is_string(ty) => self.implicit(value, SqlType::TEXT),
            _ => Ok(value),
        }
    }

    /// An operand as `json` or `jsonb`.
    pub(super) fn json_document(&mut self, operand: &Operand, to: SqlType) -> SqlResult<Expr> {
        // Query functions decode bytes only after FORMAT JSON.
        let is_encoded =
            operand.value.ty.oid == oid::BYTEA && (operand.format.is_some() || to.oid == oid::JSON);
        let value = if is_encoded { self.json_text(operand)? } else { operand.value.clone() };
        self.explicit(value, to).map_err(|error| self.place(error, operand.span))
    }

    /// A string as the document that it holds. `is_implied`: also without FORMAT JSON.
    pub(super) fn json_formatted(
        &mut self,
        operand: &Operand,
        is_implied: bool,
    ) -> SqlResult<Expr> {
        if operand.is_json() || (operand.format.is_none() && !is_implied) {
            return Ok(operand.value.clone());
        }
        if is_string(operand.value.ty) {
            return self.json_document(operand, SqlType::JSON);
        }

        let (how, span) = operand
            .format
            .map_or(("implicit", operand.span), |format| ("explicit", format.keyword.0));
        let message = format!("cannot use non-string types with {how} FORMAT JSON clause");
        Err(self.error_at(span, sqlstate::DATATYPE_MISMATCH, message))
    }

    pub(super) fn json_returning(&mut self, returning: &ast::JsonReturning) -> SqlResult<SqlType> {
        let ty = self.data_type(&returning.data_type)?;
        if is_general(ty.oid) || ty.oid == oid::UNKNOWN {
            return Err(SqlError::not_supported(
                "returning pseudo-types is not supported in SQL/JSON functions",
            ));
        }

        let Some(JsonFormat { keyword, encoding: Some(encoding) }) = returning.format else {
            return Ok(ty);
        };
        let error = match (ty.oid, encoding) {
            (oid::BYTEA, JsonEncoding::Utf8) => return Ok(ty),
            (oid::BYTEA, _) => SqlError::not_supported("unsupported JSON encoding")
                .with_hint("Only UTF8 JSON encoding is supported."),
            _ => SqlError::not_supported("cannot set JSON encoding for non-bytea output types"),
        };
        Err(self.place(error, keyword.0))
    }

    /// What a constructor has made, in the type of its RETURNING clause.
    pub(super) fn json_returned(&mut self, document: Expr, to: SqlType) -> SqlResult<Expr> {
        if to.oid == oid::BYTEA {
            let text = self.explicit(document, SqlType::TEXT)?;
            return self.call(&CallName::built_in("convert_to"), vec![text, unknown_text("UTF8")]);
        }
        let from = document.ty;
        self.try_coerce(document, to, CastContext::Assignment)?
            .ok_or_else(|| self.cannot_cast(from, to))
    }
}
