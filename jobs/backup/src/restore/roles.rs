//! What a restore does to the logins of existing roles, and what it reports about roles, settings, prepared transactions,
//! scheduled work and invalid objects.

use catalog::validate::Violation;
use catalog::{Oid, Role};

const CREATED: &str = "roles created without login, password or attributes: ";
const CHANGED: &str = "roles changed by the backup: ";
const KEPT: &str = "roles that keep their present login: ";
const SETTINGS: &str = "settings that keep their present value: ";
const PREPARED: &str = "prepared transactions that are rolled back: ";
const EXPIRING: &str =
    "tables whose rows expire after one expire_every, unless sharddb.row_expiry is set to off: ";
const CRON: &str = "cron jobs run, unless cron.launch_active_jobs is set to off";
const INVALID: &str = "invalid objects, which sharddb.check() lists: ";

/// So many tables or invalid objects are named.
const TABLES_MAX: usize = 20;

/// The notice in the description of a restore that has ended.
pub fn role_notice(description: &str) -> Option<&str> {
    [CREATED, CHANGED, KEPT, SETTINGS, PREPARED, EXPIRING, CRON, INVALID]
        .iter()
        .find_map(|lead| description.find(lead))
        .map(|at| &description[at..])
}

/// The names of what an operator should look at.
#[derive(Default)]
pub(super) struct RoleReport {
    pub created: Vec<String>,
    changed: Vec<String>,
    kept: Vec<String>,
    pub settings: Vec<String>,
    pub prepared: Vec<String>,
    pub expiring: Vec<String>,
    pub runs_jobs: bool,
    pub violations: Vec<Violation>,
}

impl RoleReport {
    /// What a present role becomes in a full restore. A caller stays able to log in and to administer.
    pub(super) fn replace(&mut self, present: &Role, restored: Role, callers: &[Oid]) -> Role {
        let mut role = restored.clone();
        if callers.contains(&present.header.oid) || (callers.is_empty() && present.is_superuser) {
            role.can_login |= present.can_login;
            role.is_superuser |= present.is_superuser;
            role.password = present.password.clone().or(role.password);
            (role.valid_until, role.connection_limit) =
                (present.valid_until, present.connection_limit);
        }

        if role != restored {
            self.kept.push(role.header.name.clone());
        }
        if (Role { header: present.header.clone(), ..role.clone() }) != *present {
            self.changed.push(role.header.name.clone());
        }
        role
    }

    pub(super) fn append_to(&self, description: &mut String) {
        let expiring = &self.expiring[..self.expiring.len().min(TABLES_MAX)];
        for (lead, names) in [
            (CREATED, &self.created[..]),
            (CHANGED, &self.changed),
            (KEPT, &self.kept),
            (SETTINGS, &self.settings),
            (PREPARED, &self.prepared),
            (EXPIRING, expiring),
        ] {
            if !names.is_empty() {
                *description += &format!("; {lead}\"{}\"", names.join("\", \""));
            }
        }

        if self.expiring.len() > TABLES_MAX {
            *description += &format!(" and {} more", self.expiring.len() - TABLES_MAX);
        }
        if self.runs_jobs {
            *description += &format!("; {CRON}");
        }
        for (at, violation) in self.violations.iter().take(TABLES_MAX).enumerate() {
            *description += &format!("; {}{violation}", if at == 0 { INVALID } else { "" });
        }
    }
}
