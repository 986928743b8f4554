//! The functions of the extension `tablefunc`. They run queries that their arguments say, and what their rows
//! look like is for the caller to say.

use super::Call;
use super::connect_by::connect_by;
use super::statement::{Cached, run_statement};
use types::{Datum, Settings, SqlError, SqlResult, SqlType, sqlstate, text};

pub(super) type Rows = Vec<Vec<Datum>>;

/// Runs a function; its body is the name of its code.
pub(super) async fn run(mut call: Call<'_>) -> SqlResult<Rows> {
    let name = call.body();
    let columns = columns(&call);
    match name {
        "crosstab" => crosstab(&mut call, &columns).await,
        "crosstab_hash" => crosstab_hash(&mut call, &columns).await,
        "connectby" => connect_by(&mut call, &columns).await,
        _ => Err(SqlError::not_supported(format!("function {name} is not supported"))),
    }
}

/// The columns that the caller expects.
pub(super) fn columns(call: &Call<'_>) -> Vec<SqlType> {
    match types::fields_of(types::base_oid(call.function.returns.oid)) {
        Some(row) => row.fields.iter().map(|field| field.ty).collect(),
        None => call.function.columns.iter().map(|(_, ty)| *ty).collect(),
    }
}

pub(super) fn argument(call: &Call<'_>, at: usize) -> String {
    match call.args.get(at) {
        Some(Datum::Text(text)) => text.to_string(),
        _ => String::new(),
    }
}

pub(super) async fn query(call: &mut Call<'_>, sql: &str) -> SqlResult<(Vec<SqlType>, Rows)> {
    let statements = Cached::read(sql)?;
    run_statement(call, &statements, 0).await
}

/// A value in a column of another type: by its text, as PostgreSQL does it.
fn convert(value: &Datum, from: SqlType, to: SqlType, settings: &Settings) -> SqlResult<Datum> {
    match value {
        Datum::Null => Ok(Datum::Null),
        value if from == to => Ok(value.clone()),
        value => text::parse(to, &text::to_string(value, from, settings), settings),
    }
}

pub(super) fn invalid(code: types::SqlState, detail: impl Into<String>) -> SqlError {
    SqlError::new(code, "invalid return type").with_detail(detail)
}

fn invalid_source(detail: &str) -> SqlError {
    let message = "invalid source data SQL statement";
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message).with_detail(detail)
}

fn no_categories() -> SqlError {
    let message = "provided \"categories\" SQL must return 1 column of at least one row";
    SqlError::new(sqlstate::SYNTAX_ERROR, message)
}

/// The groups of rows that begin with the same name.
fn by_name(rows: &[Vec<Datum>]) -> impl Iterator<Item = &[Vec<Datum>]> {
    // Rows with one name have to follow each other: the user's query has to sort them.
    rows.chunk_by(|a, b| a[0] == b[0])
}

/// The columns for the values: the caller expects one for the name, and one for each value.
fn value_columns<'c>(types: &[SqlType], columns: &'c [SqlType]) -> SqlResult<&'c [SqlType]> {
    let &[name, _, value] = types else {
        let detail = "The provided SQL must return 3 columns: rowid, category, and values.";
        return Err(invalid_source(detail));
    };

    let incompatible = || {
        let message = "return and sql tuple descriptions are incompatible";
        SqlError::new(sqlstate::SYNTAX_ERROR, message)
    };

    let [first, others @ ..] = columns else { return Err(incompatible()) };
    if others.is_empty() {
        return Err(incompatible());
    }

    if first.oid != name.oid {
        let detail = "SQL rowid datatype does not match return rowid datatype.";
        return Err(invalid(sqlstate::DATATYPE_MISMATCH, detail));
    }
    if others.iter().any(|other| other.oid != value.oid) {
        return Err(incompatible());
    }
    Ok(others)
}

/// Each row begins with a name; the values of rows with one name stand side by side.
async fn crosstab(call: &mut Call<'_>, columns: &[SqlType]) -> SqlResult<Rows> {
    let (types, rows) = query(call, &argument(call, 0)).await?;

    // PostgreSQL looks at the columns only if there are rows.
    if rows.is_empty() {
        return Ok(rows);
    }
    let wanted = value_columns(&types, columns)?;

    let mut out: Rows = Vec::new();

    for group in by_name(&rows) {
        // Values without a column are left out, and columns without a value are NULL.
        let values = group.iter().map(|row| row[2].clone()).take(wanted.len());
        let mut row: Vec<Datum> = std::iter::once(group[0][0].clone()).chain(values).collect();
        row.resize(columns.len(), Datum::Null);
        out.push(row);
    }
    Ok(out)
}

/// The texts of the categories, which the second argument's query gives.
async fn categories(call: &mut Call<'_>, settings: &Settings) -> SqlResult<Vec<String>> {
    let (types, rows) = query(call, &argument(call, 1)).await?;
    let &[category] = types.as_slice() else {
        return if rows.is_empty() { Ok(Vec::new()) } else { Err(no_categories()) };
    };

    let mut categories: Vec<String> = Vec::new();
    for row in &rows {
        if matches!(row[0], Datum::Null) {
            let message = "provided \"categories\" SQL must not return NULL values";
            return Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
        }
        let name = text::to_string(&row[0], category, settings);
        if categories.contains(&name) {
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, "duplicate category name"));
        }
        categories.push(name);
    }
    Ok(categories)
}

/// A row of the result for the rows with one name.
fn hashed_row(
    group: &[Vec<Datum>],
    types: &[SqlType],
    columns: &[SqlType],
    categories: &[String],
    settings: &Settings,
) -> SqlResult<Vec<Datum>> {
    let front = types.len() - 2;
    let mut row = vec![Datum::Null; columns.len()];
    for at in 0..front {
        row[at] = convert(&group[0][at], types[at], columns[at], settings)?;
    }

    // A row without a category has no column for its value.
    for part in group.iter().filter(|part| !matches!(part[front], Datum::Null)) {
        let name = text::to_string(&part[front], types[front], settings);
        if let Some(at) = categories.iter().position(|known| *known == name) {
            let (from, to) = (types[front + 1], columns[front + at]);
            row[front + at] = convert(&part[front + 1], from, to, settings)?;
        }
    }
    Ok(row)
}

/// The same with a column for each value that a second query gives: a value goes where its category is.
async fn crosstab_hash(call: &mut Call<'_>, columns: &[SqlType]) -> SqlResult<Rows> {
    let settings = call.shared.settings();
    let categories = categories(call, &settings).await?;

    // These rows begin with the name of their group, and end with a category and its value.
    let (types, rows) = query(call, &argument(call, 0)).await?;
    if rows.is_empty() {
        return Ok(rows);
    }
    if categories.is_empty() {
        return Err(no_categories());
    }
    if types.len() < 3 {
        let detail = "The provided SQL must return 3  columns; rowid, category, and values.";
        return Err(invalid_source(detail));
    }

    // What stands in front of the category is taken from the first row of a name.
    let front = types.len() - 2;
    let width = front + categories.len();
    if columns.len() != width {
        let found = columns.len();
        let detail = format!(
            "Query-specified return tuple has {found} columns but crosstab returns {width}."
        );
        return Err(invalid(sqlstate::SYNTAX_ERROR, detail));
    }

    by_name(&rows).map(|group| hashed_row(group, &types, columns, &categories, &settings)).collect()
}
