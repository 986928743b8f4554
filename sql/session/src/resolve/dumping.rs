//! Recognises PostgreSQL's dump programs.
//!
//! They learn a database from its catalog alone. Where that cannot say all that a restore needs, they have to be told more
//! than other clients, or be refused. Their `application_name` is only a default, so their habits count too.

use super::statement_context::StatementContext;
use functions::FunctionEnv;

impl StatementContext {
    /// True in a session of pg_dump.
    pub fn is_of_pg_dump(&self) -> bool {
        let guc = self.shared.guc.lock();
        guc.get("application_name") == Some("pg_dump")
            || guc.get("synchronize_seqscans") == Some("off") && guc.get("search_path") == Some("")
    }

    /// True while pg_dumpall reads the memberships of roles. It sets no parameter that is typical of it.
    pub fn is_of_pg_dumpall(&self) -> bool {
        let (is_named, has_no_path) = {
            let guc = self.shared.guc.lock();
            (guc.get("application_name") == Some("pg_dumpall"), guc.get("search_path") == Some(""))
        };
        let is_its_query = |query: String| query.contains(" ur on ur.oid = a.roleid LEFT JOIN ");
        is_named || has_no_path && self.current_query().is_some_and(is_its_query)
    }
}
