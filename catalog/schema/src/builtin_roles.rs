//! PostgreSQL's predefined roles.

use crate::descriptor::{Header, Membership, Oid, Role};
use crate::snapshot::POSTGRES_ROLE;

/// The role that the owner of a database is a member of in it.
pub const PG_DATABASE_OWNER: Oid = 6171;

/// The role that may read everything.
pub const PG_READ_ALL_DATA: Oid = 6181;

/// The role that may write everything.
pub const PG_WRITE_ALL_DATA: Oid = 6182;

/// The role that may end what others do.
pub const PG_SIGNAL_BACKEND: Oid = 4200;

/// The role that may see what all sessions do.
pub const PG_READ_ALL_STATS: Oid = 3375;

/// The role that may run CHECKPOINT.
pub const PG_CHECKPOINT: Oid = 4544;

/// The role that may read the past of tables that it does not own. PostgreSQL has none like it, and releases no OID in
/// this range.
pub const PG_READ_HISTORY: Oid = 9900;

/// The role that has MAINTAIN on all relations.
pub const PG_MAINTAIN: Oid = 6337;

/// The role that may take the slots of `reserved_connections`.
pub const PG_USE_RESERVED_CONNECTIONS: Oid = 4550;

/// The role that may create subscriptions in PostgreSQL.
pub const PG_CREATE_SUBSCRIPTION: Oid = 6304;

const PG_SIGNAL_AUTOVACUUM_WORKER: Oid = 6392;

/// Those that PostgreSQL has added since version 15.
pub const NEWER_ROLES: [Oid; 4] =
    [PG_MAINTAIN, PG_USE_RESERVED_CONNECTIONS, PG_CREATE_SUBSCRIPTION, PG_SIGNAL_AUTOVACUUM_WORKER];

/// The predefined roles, which are in no row: the privileges that they stand for are granted with
/// them.
pub fn builtin_roles() -> impl Iterator<Item = Role> {
    const ROLES: [(Oid, &str, &[Oid]); 17] = [
        // OID, name, and the roles that it is a member of.
        (PG_DATABASE_OWNER, "pg_database_owner", &[]),
        (PG_READ_ALL_DATA, "pg_read_all_data", &[]),
        (PG_WRITE_ALL_DATA, "pg_write_all_data", &[]),
        (3373, "pg_monitor", &[3374, 3375, 3377]),
        (3374, "pg_read_all_settings", &[]),
        (PG_READ_ALL_STATS, "pg_read_all_stats", &[]),
        (3377, "pg_stat_scan_tables", &[]),
        (4569, "pg_read_server_files", &[]),
        (4570, "pg_write_server_files", &[]),
        (4571, "pg_execute_server_program", &[]),
        (PG_SIGNAL_BACKEND, "pg_signal_backend", &[]),
        (PG_CHECKPOINT, "pg_checkpoint", &[]),
        (PG_MAINTAIN, "pg_maintain", &[]),
        (PG_USE_RESERVED_CONNECTIONS, "pg_use_reserved_connections", &[]),
        (PG_CREATE_SUBSCRIPTION, "pg_create_subscription", &[]),
        (PG_SIGNAL_AUTOVACUUM_WORKER, "pg_signal_autovacuum_worker", &[]),
        (PG_READ_HISTORY, "pg_read_history", &[]),
    ];

    let member =
        |role: &Oid| Membership { role: *role, grantor: POSTGRES_ROLE, ..Membership::default() };
    ROLES.into_iter().map(move |(oid, name, of)| Role {
        header: Header::new(oid, 0, name),
        inherits: true,
        memberships: of.iter().map(member).collect(),
        ..Role::default()
    })
}
