//! `connectby` of the extension `tablefunc`: the rows of a table as a tree.

use super::Call;
use super::tablefunc::{Rows, argument, invalid, query};
use types::{Datum, Settings, SqlError, SqlResult, SqlType, oid, sqlstate, text};

/// What `connectby` is to look for.
struct Tree {
    table: String,
    key: String,
    parent: String,
    /// The column by which children are ordered; then the rows are numbered too.
    order: Option<String>,
    depth_max: i32,
    /// What stands between the keys of a branch, if branches are shown.
    delimiter: Option<String>,
}

impl Tree {
    /// With the key of the row to begin at.
    fn of(call: &Call<'_>) -> (Tree, String) {
        // With an order there is one more text in front of the start.
        let depth_at = call.args.iter().position(|arg| matches!(arg, Datum::Int4(_))).unwrap_or(4);
        let tree = Tree {
            table: argument(call, 0),
            key: argument(call, 1),
            parent: argument(call, 2),
            order: (depth_at == 5).then(|| argument(call, 3)),
            depth_max: match call.args.get(depth_at) {
                Some(Datum::Int4(depth)) => *depth,
                _ => 0,
            },
            delimiter: (call.args.len() > depth_at + 1).then(|| argument(call, depth_at + 1)),
        };
        let start = argument(call, depth_at - 1);
        (tree, start)
    }

    /// A row of the result. `branch`: the keys down to it.
    fn row(
        &self,
        columns: &[SqlType],
        key: &str,
        parent: Option<&str>,
        branch: &[String],
        number: i32,
        settings: &Settings,
    ) -> SqlResult<Vec<Datum>> {
        let mut row = vec![
            text::parse(columns[0], key, settings)?,
            match parent {
                Some(parent) => text::parse(columns[1], parent, settings)?,
                None => Datum::Null,
            },
            Datum::Int4(branch.len() as i32 - 1),
        ];

        let separator = self.delimiter.as_deref().unwrap_or("~");
        row.extend(self.delimiter.is_some().then(|| Datum::Text(branch.join(separator).into())));
        row.extend(self.order.is_some().then_some(Datum::Int4(number)));
        Ok(row)
    }
}

/// The rows of a table that hang below one of them.
pub(super) async fn connect_by(call: &mut Call<'_>, columns: &[SqlType]) -> SqlResult<Rows> {
    let (tree, start) = Tree::of(call);
    check_columns(&tree, columns)?;

    let settings = call.shared.settings();
    let mut out: Rows = Vec::new();

    // What is still to visit, the next row last: key, parent, and the keys down to it.
    let mut open = vec![(start.clone(), None::<String>, vec![start])];
    while let Some((key, parent, branch)) = open.pop() {
        let level = branch.len() as i32 - 1;

        // A row that lies below itself would be visited forever.
        if branch[..branch.len() - 1].contains(&key) {
            let message = "infinite recursion detected";
            return Err(SqlError::new(sqlstate::INVALID_RECURSION, message));
        }

        let number = out.len() as i32 + 1;
        let row = tree.row(columns, &key, parent.as_deref(), &branch, number, &settings)?;
        out.push(row);

        // A largest depth of 0 means that there is none.
        if tree.depth_max > 0 && level >= tree.depth_max {
            continue;
        }
        let children = children(call, &tree, &key).await?;

        // The last one of `open` is visited next, so the first child comes last.
        open.extend(children.into_iter().rev().map(|child| {
            let below = branch.iter().cloned().chain([child.clone()]).collect();
            (child, Some(key.clone()), below)
        }));
    }
    Ok(out)
}

/// The keys of the rows right below one.
async fn children(call: &mut Call<'_>, tree: &Tree, key: &str) -> SqlResult<Vec<String>> {
    let Tree { table, key: own, parent, order, .. } = tree;
    let order = order.as_ref().map_or_else(String::new, |order| format!(" ORDER BY {order}"));

    // The key stands in the query as a text constant, which takes the type of the column.
    let quoted = key.replace('\'', "''");
    let sql = format!(
        "SELECT {own}, {parent} FROM {table} WHERE {parent} = '{quoted}' AND {own} IS NOT NULL \
         AND {own} <> {parent}{order}"
    );
    let (types, rows) = query(call, &sql).await?;
    let settings = call.shared.settings();
    Ok(rows.iter().map(|row| text::to_string(&row[0], types[0], &settings)).collect())
}

fn check_columns(tree: &Tree, columns: &[SqlType]) -> SqlResult<()> {
    let shows = [tree.delimiter.is_some(), tree.order.is_some()];
    let width = 3 + shows.iter().filter(|shown| **shown).count();
    let refuse = |detail: &str| Err(invalid(sqlstate::DATATYPE_MISMATCH, detail));

    if columns.len() != width {
        return refuse("Query-specified return tuple has wrong number of columns.");
    }
    if columns[0].oid != columns[1].oid {
        return refuse("First two columns must be the same type.");
    }
    if columns[2].oid != oid::INT4 {
        return refuse("Third column must be type integer.");
    }
    if tree.delimiter.is_some() && columns[3].oid != oid::TEXT {
        return refuse("Fourth column must be type text.");
    }

    // The serial number is the last column. PostgreSQL has a message of another form for it.
    if tree.order.is_none() || columns[width - 1].oid == oid::INT4 {
        return Ok(());
    }
    let place = if width == 5 { "fifth" } else { "fourth" };
    let message = format!(
        "query-specified return tuple not valid for Connectby: {place} column must be type integer"
    );
    Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
}
