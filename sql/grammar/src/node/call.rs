//! Calls: functions of ROWS FROM, and EXECUTE in place of a query.

use crate::parts::{argument_expr, ident_or_empty, plain_argument};
use sqlparser::ast::{
    DataType, Expr, Function, FunctionArg, FunctionArgumentList, FunctionArguments, Ident,
    ObjectName, ObjectNamePart, Query, SetExpr, StructField, TableAliasColumnDef, TableFactor,
};

/// The name of the function that stands in FROM for constructs with a grammar of their own, as CAST is. Its
/// argument is the construct.
pub const CAST: &str = "CAST";

/// The name that a function in FROM has when it is `ROWS FROM (f(…), g(…))`.
pub const ROWS_FROM: &str = "ROWS FROM";

/// Arguments without any clause.
pub(crate) fn plain_list(args: Vec<FunctionArg>) -> FunctionArguments {
    FunctionArguments::List(FunctionArgumentList {
        duplicate_treatment: None,
        args,
        clauses: Vec::new(),
    })
}

/// A call with these arguments and nothing else.
pub(crate) fn call_of(name: ObjectName, args: FunctionArguments) -> Function {
    Function {
        name,
        uses_odbc_syntax: false,
        parameters: FunctionArguments::None,
        args,
        within_group: Vec::new(),
        filter: None,
        null_treatment: None,
        over: None,
    }
}

/// A function of ROWS FROM.
#[derive(Clone, Debug, PartialEq)]
pub struct RowSource<'a> {
    /// Its name.
    pub name: &'a ObjectName,
    /// Its arguments.
    pub args: &'a [FunctionArg],
    /// The columns that the query defines for it.
    pub columns: Vec<TableAliasColumnDef>,
}

pub(crate) fn row_source(
    name: ObjectName,
    args: Vec<FunctionArg>,
    columns: Vec<TableAliasColumnDef>,
) -> FunctionArg {
    let call = Expr::Function(call_of(name, plain_list(args)));
    let fields = columns.into_iter().map(field_of).collect();
    plain_argument(Expr::Struct { values: vec![call], fields })
}

fn field_of(column: TableAliasColumnDef) -> StructField {
    let field_type = column.data_type.unwrap_or(DataType::Unspecified);
    StructField { field_name: Some(column.name), field_type, options: None }
}

fn column_of(field: &StructField) -> TableAliasColumnDef {
    let name = ident_or_empty(field.field_name.as_ref());
    TableAliasColumnDef { name, data_type: Some(field.field_type.clone()) }
}

/// The functions of ROWS FROM, from the arguments of the function that is called [`ROWS_FROM`].
pub fn row_sources(args: &[FunctionArg]) -> Vec<RowSource<'_>> {
    args.iter().filter_map(row_source_in).collect()
}

fn row_source_in(arg: &FunctionArg) -> Option<RowSource<'_>> {
    let Expr::Struct { values, fields } = argument_expr(arg)? else { return None };
    let Expr::Function(call) = values.first()? else { return None };
    let FunctionArguments::List(list) = &call.args else { return None };

    // `f() AS (a int)` defines columns, which are kept as fields of a struct.
    let columns = fields.iter().map(column_of).collect();
    Some(RowSource { name: &call.name, args: &list.args, columns })
}

/// `EXECUTE name (…)` in place of a query: the statement and its arguments.
pub fn executed(query: &Query) -> Option<(&Ident, Vec<&Expr>)> {
    let SetExpr::Select(select) = &*query.body else { return None };
    let TableFactor::Function { name, args, .. } = &select.from.first()?.relation else {
        return None;
    };
    let [ObjectNamePart::Identifier(word), ObjectNamePart::Identifier(name)] = name.0.as_slice()
    else {
        return None;
    };
    let args = args.iter().filter_map(argument_expr);

    // The word has a blank but no quotes, so no call of a user looks like this.
    (word.quote_style.is_none() && word.value == EXECUTE).then(|| (name, args.collect()))
}

/// The name in front of that of the statement: without quotes no schema can be called so.
pub(crate) const EXECUTE: &str = "EXECUTE PREPARED";
