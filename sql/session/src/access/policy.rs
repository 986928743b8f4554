//! Which policies count for a role.

use super::EffectiveRole;
use super::refused;
use crate::resolve::statement_context::StatementContext;
use catalog::acl::EVERYBODY;
use catalog::{Oid, Policy, Table};
use types::SqlResult;

/// What decides, besides the catalog, which policies a plan has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PolicyReader {
    role: Oid,
    row_security: bool,
    is_referential: bool,
}

impl StatementContext {
    pub(crate) fn policy_reader(&self) -> PolicyReader {
        let StatementContext { role, row_security, is_referential, .. } = *self;
        PolicyReader { role, row_security, is_referential }
    }

    /// True if some table holds its owner to its policies.
    pub(crate) fn has_forced_policies(&self) -> bool {
        let is_any = || self.catalog.tables().any(|own| own.row_security && own.force_row_security);
        *self.constraint_plans.has_forced_policies.get_or_init(is_any)
    }

    /// The policies of a table that count for a role; `None`: it may see and write all rows.
    pub(crate) fn policies_for(&self, table: &Table, role: Oid) -> SqlResult<Option<Vec<Policy>>> {
        let acting = self.acting(role);
        if !self.is_filtered(table, &acting) {
            return Ok(None);
        }

        // Who has switched the filter off wants an error rather than some of the rows.
        if !self.row_security {
            let message = format!(
                "query would be affected by row-level security policy for table \"{}\"",
                table.name
            );
            let error = refused(message);
            return Err(match acting.has(table.owner) {
                true => error.with_hint(
                    "To disable the policy for the table's owner, use ALTER TABLE NO FORCE ROW \
                     LEVEL SECURITY.",
                ),
                false => error,
            });
        }

        // A policy without TO counts for all roles.
        let counts = |policy: &&Policy| {
            policy.roles.iter().any(|role| *role == EVERYBODY || acting.has(*role))
        };
        Ok(Some(table.policies.iter().filter(counts).cloned().collect()))
    }

    /// True when policies decide which rows of a table a role sees and writes.
    pub fn is_filtered(&self, table: &Table, acting: &EffectiveRole) -> bool {
        if !table.row_security || acting.is_superuser {
            return false;
        }
        let bypasses = self.catalog.role(acting.role).is_some_and(|role| role.bypasses_policies);
        let is_forced = table.force_row_security && !self.is_referential;
        !bypasses && (is_forced || !acting.has(table.owner))
    }
}
