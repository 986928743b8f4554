//! Privileges for what is built in: relations, functions, types and languages. Every role may use them, but for some
//! that hold secrets, read files of the server, show its state, or change it. GRANT and REVOKE change that for a
//! database.

use super::{EffectiveRole, denied};
use crate::resolve::statement_context::StatementContext;
use catalog::acl::{AclKind, EVERYBODY, right};
use catalog::{AclItem, Descriptor, Oid, POSTGRES_ROLE, TableKind};
use functions::postgres::{ProcKind, proc_by_oid};
use std::borrow::Cow;
use types::SqlResult;

/// The role of those who watch a server.
const MONITOR: Oid = 3373;

/// The role of those who may read all statistics.
const READ_ALL_STATS: Oid = 3375;

/// Functions for superusers, and for members of another role if one is named. In the order of their OIDs.
const RESTRICTED: &[(Oid, Option<Oid>)] = &[
    (764, None),                  // lo_import
    (765, None),                  // lo_export
    (767, None),                  // lo_import
    (2172, None),                 // pg_backup_start
    (2274, None),                 // pg_stat_reset
    (2282, Some(READ_ALL_STATS)), // pg_get_backend_memory_contexts
    (2307, None),                 // pg_stat_reset_slru
    (2621, None),                 // pg_reload_conf
    (2622, None),                 // pg_rotate_logfile
    (2623, None),                 // pg_stat_file
    (2624, None),                 // pg_read_file
    (2625, None),                 // pg_ls_dir
    (2739, None),                 // pg_backup_stop
    (2848, None),                 // pg_switch_wal
    (3071, None),                 // pg_wal_replay_pause
    (3072, None),                 // pg_wal_replay_resume
    (3098, None),                 // pg_create_restore_point
    (3293, None),                 // pg_read_file
    (3295, None),                 // pg_read_binary_file
    (3297, None),                 // pg_ls_dir
    (3307, None),                 // pg_stat_file
    (3329, None),                 // pg_show_all_file_settings
    (3353, Some(MONITOR)),        // pg_ls_logdir
    (3354, Some(MONITOR)),        // pg_ls_waldir
    (3400, None),                 // pg_config
    (3401, None),                 // pg_hba_file_rules
    (3436, None),                 // pg_promote
    (3775, None),                 // pg_stat_reset_shared
    (3776, None),                 // pg_stat_reset_single_table_counters
    (3777, None),                 // pg_stat_reset_single_function_counters
    (3800, None),                 // pg_current_logfile
    (3801, None),                 // pg_current_logfile
    (3826, None),                 // pg_read_file
    (3827, None),                 // pg_read_binary_file
    (3828, None),                 // pg_read_binary_file
    (4543, None),                 // pg_log_backend_memory_contexts
    (5029, Some(MONITOR)),        // pg_ls_tmpdir
    (5030, Some(MONITOR)),        // pg_ls_tmpdir
    (5031, Some(MONITOR)),        // pg_ls_archive_statusdir
    (5052, Some(READ_ALL_STATS)), // pg_get_shmem_allocations
    (6003, None),                 // pg_replication_origin_create
    (6004, None),                 // pg_replication_origin_drop
    (6005, None),                 // pg_replication_origin_oid
    (6006, None),                 // pg_replication_origin_session_setup
    (6007, None),                 // pg_replication_origin_session_reset
    (6008, None),                 // pg_replication_origin_session_is_setup
    (6009, None),                 // pg_replication_origin_session_progress
    (6010, None),                 // pg_replication_origin_xact_setup
    (6011, None),                 // pg_replication_origin_xact_reset
    (6012, None),                 // pg_replication_origin_advance
    (6013, None),                 // pg_replication_origin_progress
    (6014, None),                 // pg_show_replication_origin_status
    (6170, None),                 // pg_stat_reset_replication_slot
    (6230, None),                 // pg_stat_have_stats
    (6232, None),                 // pg_stat_reset_subscription_stats
    (6250, None),                 // pg_ident_file_mappings
    (6270, Some(MONITOR)),        // pg_ls_logicalsnapdir
    (6271, Some(MONITOR)),        // pg_ls_logicalmapdir
    (6272, Some(MONITOR)),        // pg_ls_replslotdir
];

/// Kinds of objects of the system that have privileges, by the OID of the relation that lists them.
pub const FUNCTIONS: Oid = 1255;
pub const RELATIONS: Oid = 1259;
pub const COLUMNS: Oid = 1249;
pub const TYPES: Oid = 1247;
pub const LANGUAGES: Oid = 2612;

/// Languages by their OIDs.
const LANGUAGE_NAMES: [(Oid, &str); 2] = [(14, "sql"), (13_563, "plpgsql")];

/// The OID of a language that may be granted.
pub fn language(name: &str) -> Option<Oid> {
    LANGUAGE_NAMES.iter().find(|(_, known)| *known == name).map(|(oid, _)| *oid)
}

pub(crate) fn is_language(oid: Oid) -> bool {
    language_name(oid).is_some()
}

fn language_name(oid: Oid) -> Option<&'static str> {
    LANGUAGE_NAMES.iter().find(|(known, _)| *known == oid).map(|(_, name)| *name)
}

/// What it is called in messages.
fn described(class: Oid, oid: Oid) -> (&'static str, String) {
    match class {
        FUNCTIONS => ("function", proc_by_oid(oid).map_or(String::new(), |p| p.name.to_owned())),
        TYPES => ("type", types::sql_name(oid)),
        _ => ("language", language_name(oid).unwrap_or_default().to_owned()),
    }
}

/// What kind of privileges objects of a class have.
pub fn kind(class: Oid) -> AclKind {
    match class {
        FUNCTIONS => AclKind::Function,
        TYPES => AclKind::Type,
        RELATIONS => AclKind::Table,
        _ => AclKind::Language,
    }
}

/// The list of an object whose privileges were never changed.
fn first_acl(class: Oid, oid: Oid) -> Vec<AclItem> {
    let mut acl = kind(class).default(POSTGRES_ROLE);

    // PostgreSQL keeps some functions, such as `pg_read_file`, for a few roles.
    let restricted = RESTRICTED.binary_search_by_key(&oid, |(oid, _)| *oid);
    if class == FUNCTIONS
        && let Ok(at) = restricted
    {
        acl.retain(|item| item.grantee != EVERYBODY);
        let item = |grantee| AclItem {
            grantee,
            grantor: POSTGRES_ROLE,
            privileges: right::EXECUTE,
            grant_options: 0,
        };
        acl.extend(RESTRICTED[at].1.map(item));
    }
    acl
}

/// The privileges of a function in a new database, unless every role may call it there.
pub fn restricted_acl(function: Oid) -> Option<Vec<AclItem>> {
    is_restricted(function).then(|| first_acl(FUNCTIONS, function))
}

/// True for the tables and views of `pg_catalog`, `information_schema` and `sharddb`.
pub fn is_system_relation(object: &Descriptor) -> bool {
    match object {
        Descriptor::Table(table) => table.kind == TableKind::Virtual,
        Descriptor::View(view) => view.oid <= types::BUILT_IN_MAX,
        _ => false,
    }
}

fn is_restricted(function: Oid) -> bool {
    RESTRICTED.binary_search_by_key(&function, |(oid, _)| *oid).is_ok()
}

impl StatementContext {
    /// Who may do what with an object of the system.
    pub fn built_in_acl(&self, class: Oid, oid: Oid) -> Vec<AclItem> {
        match self.catalog.object(oid).filter(|_| class == RELATIONS) {
            Some(relation) => self.acl_of(relation).into_owned(),
            None => self.changed_acl(class, oid).cloned().unwrap_or_else(|| first_acl(class, oid)),
        }
    }

    /// The list of an object of the system, if GRANT or REVOKE has changed it in this database.
    pub fn changed_acl(&self, class: Oid, oid: Oid) -> Option<&Vec<AclItem>> {
        let mut changed = self.catalog.database(self.shared.database)?.built_in.iter();
        changed.find(|known| (known.class, known.oid) == (class, oid)).map(|known| &known.acl)
    }

    /// True if the role may not call a built-in function that all roles may call in a new database.
    pub(crate) fn lacks_built_in_function(&self) -> bool {
        let changed =
            self.catalog.database(self.shared.database).into_iter().flat_map(|own| &own.built_in);
        let mut functions = changed.filter(|own| own.class == FUNCTIONS && !is_restricted(own.oid));
        functions.any(|own| !self.may_use_built_in(self.current(), FUNCTIONS, own.oid))
    }

    /// The list of any object in this database.
    pub fn acl_of<'a>(&'a self, object: &'a Descriptor) -> Cow<'a, [AclItem]> {
        match is_system_relation(object)
            .then(|| self.changed_acl(RELATIONS, object.oid()))
            .flatten()
        {
            Some(changed) => Cow::Borrowed(changed),
            None => super::acl_of(object),
        }
    }

    /// Its kind and name, for messages.
    pub fn described_built_in(&self, class: Oid, oid: Oid) -> (&'static str, String) {
        let relation = self.catalog.object(oid).filter(|_| class == RELATIONS);
        relation
            .map_or_else(|| described(class, oid), |own| (super::word(own), own.name().to_owned()))
    }

    /// May a role use an object of the system?
    pub fn may_use_built_in(&self, acting: &EffectiveRole, class: Oid, oid: Oid) -> bool {
        // Each call of a function asks this, and mostly nothing was said about any.
        let database = self.catalog.database(self.shared.database);
        let is_usual =
            database.is_none_or(|database| database.built_in.iter().all(|own| own.class != class));
        if is_usual && class != RELATIONS && (class != FUNCTIONS || !is_restricted(oid)) {
            return true;
        }
        acting.is_superuser
            || acting.held_in(&self.built_in_acl(class, oid), kind(class).all()) != 0
    }

    /// The session's role has to be allowed to use it.
    pub fn need_built_in(&self, class: Oid, oid: Oid) -> SqlResult<()> {
        if self.is_superuser || self.may_use_built_in(self.current(), class, oid) {
            return Ok(());
        }
        let (word, name) = described(class, oid);
        let is_aggregate = proc_by_oid(oid).is_some_and(|proc| proc.kind == ProcKind::Aggregate);
        Err(denied(if class == FUNCTIONS && is_aggregate { "aggregate" } else { word }, &name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn functions_are_in_order() {
        assert!(RESTRICTED.is_sorted());
        let is_free = |oid| first_acl(FUNCTIONS, oid).iter().any(|i| i.grantee == EVERYBODY);
        assert!(!is_free(2625));
        assert!(is_free(870));
    }
}
