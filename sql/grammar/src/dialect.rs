//! PostgreSQL's dialect for `sqlparser`: its own one, with expressions and statements read by the
//! functions of this crate.

use crate::{expr, statement};
use sqlparser::ast::{ColumnOption, Expr, Statement};
use sqlparser::dialect::{Dialect, PostgreSqlDialect, Precedence};
use sqlparser::keywords::Keyword;
use sqlparser::parser::{Parser, ParserError};
use std::any::TypeId;

/// The dialect of every parser here.
#[derive(Debug)]
pub(crate) struct Postgres;

/// What is not said otherwise is as `sqlparser` knows it.
pub(crate) const BASE: PostgreSqlDialect = PostgreSqlDialect {};

macro_rules! as_in_base {
    ($($feature:ident)*) => {
        $(fn $feature(&self) -> bool {
            BASE.$feature()
        })*
    };
}

impl Dialect for Postgres {
    fn dialect(&self) -> TypeId {
        TypeId::of::<PostgreSqlDialect>()
    }

    fn identifier_quote_style(&self, identifier: &str) -> Option<char> {
        BASE.identifier_quote_style(identifier)
    }

    fn is_delimited_identifier_start(&self, c: char) -> bool {
        BASE.is_delimited_identifier_start(c)
    }

    fn is_identifier_start(&self, c: char) -> bool {
        BASE.is_identifier_start(c)
    }

    fn is_identifier_part(&self, c: char) -> bool {
        BASE.is_identifier_part(c)
    }

    fn is_custom_operator_part(&self, c: char) -> bool {
        BASE.is_custom_operator_part(c)
    }

    fn is_reserved_for_identifier(&self, keyword: Keyword) -> bool {
        BASE.is_reserved_for_identifier(keyword)
    }

    fn is_table_alias(&self, keyword: &Keyword, parser: &mut Parser<'_>) -> bool {
        BASE.is_table_alias(keyword, parser)
    }

    fn supports_string_literal_column_alias(&self, _: bool) -> bool {
        false
    }

    fn supports_string_literal_table_alias(&self, _: bool) -> bool {
        false
    }

    /// `escapes` reads them: the tokenizer knows no other escape character.
    fn supports_unicode_string_literal(&self) -> bool {
        false
    }

    fn is_interval_qualifier(&self, keyword: Keyword) -> bool {
        BASE.is_interval_qualifier(keyword)
    }

    fn is_custom_type_typed_string(&self, keyword: Keyword, is_qualified: bool) -> bool {
        BASE.is_custom_type_typed_string(keyword, is_qualified)
    }

    fn prec_value(&self, precedence: Precedence) -> u8 {
        BASE.prec_value(precedence)
    }

    fn get_next_precedence_default(&self, parser: &Parser<'_>) -> Result<u8, ParserError> {
        Ok(expr::precedence::of_next(parser))
    }

    fn parse_prefix(&self, parser: &mut Parser<'_>) -> Option<Result<Expr, ParserError>> {
        // A statement that is rewritten is copied, so there has to be room for its tree once more.
        if let Err(refusal) = types::memory::need(parser.index() * size_of::<Expr>() / 2) {
            return Some(Err(ParserError::ParserError(refusal.to_string())));
        }
        expr::prefix::read(parser).transpose()
    }

    fn parse_infix(
        &self,
        parser: &mut Parser<'_>,
        left: &Expr,
        precedence: u8,
    ) -> Option<Result<Expr, ParserError>> {
        expr::infix::read(parser, left, precedence).transpose()
    }

    fn parse_statement(&self, parser: &mut Parser<'_>) -> Option<Result<Statement, ParserError>> {
        statement::read(parser).transpose()
    }

    fn parse_column_option(
        &self,
        parser: &mut Parser<'_>,
    ) -> Result<Option<Result<Option<ColumnOption>, ParserError>>, ParserError> {
        Ok(statement::column_option(parser)?.map(Ok))
    }

    as_in_base! {
        supports_cte_materialization
        supports_filter_during_aggregation supports_group_by_expr supports_drop_group
        supports_alter_user_as_alter_role supports_create_group supports_create_role_if_not_exists
        allow_extract_custom allow_extract_single_quotes supports_create_index_with_clause
        supports_sql_option_without_value supports_explain_with_utility_options
        supports_listen_notify supports_exclude_constraint supports_bitwise_shift_operators
        supports_tilde_like_match_operator supports_comparison_in_between_low_bound
        supports_comment_on supports_load_extension supports_named_fn_args_with_colon_operator
        supports_named_fn_args_with_expr_name supports_named_fn_args_with_assignment_operator
        supports_empty_projections supports_nested_comments supports_copy_from_stdin_data
        supports_string_escape_constant supports_numeric_literal_underscores
        supports_non_decimal_integer_literals supports_array_typedef_with_brackets
        supports_geometric_types supports_order_by_using_operator supports_set_names
        supports_alter_column_type_using supports_left_associative_joins_without_parens
        supports_notnull_operator supports_interval_options supports_insert_table_alias
        supports_create_table_like_parenthesized supports_select_wildcard_with_alias
        supports_comma_separated_trim supports_xml_expressions supports_aliased_function_args
        supports_comment_optimizer_hint supports_add_column_if_not_exists
        supports_attach_partition_of supports_detach_partition_of
        supports_table_inheritance_markers supports_column_generic_options
    }
}
