//! ALTER TABLE … ALTER CONSTRAINT.

use super::Utility;
use super::checked::Checked;
use super::pieces::{altered_object, alters_table_with};
use crate::words::{Parsed, Words};
use sqlparser::parser::Parser;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    // Only the table's name stands between ALTER TABLE and ALTER CONSTRAINT.
    if !alters_table_with(parser, 3, "alter constraint") {
        return Ok(None);
    }

    parser.need("alter table")?;
    let (if_exists, table) = altered_object(parser)?;
    parser.need("alter constraint")?;
    let constraint = parser.name()?;

    // PostgreSQL knows these two here, but refuses them with a message of their own.
    let others = [("no inherit", "NO INHERIT"), ("not valid", "NOT VALID")];
    let (mut checked, mut refused) = (Checked::default(), None);
    loop {
        if let Some(other) = parser.take_one(&others) {
            refused = Some(other);
        } else if !checked.take(parser)? {
            break;
        }
    }
    let modes = checked.settled();
    Ok(Some(Utility::AlterConstraint { table, if_exists, constraint, modes, refused }))
}
