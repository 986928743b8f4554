//! Who may do what with an object: PostgreSQL's access control lists.
//!
//! ```text
//! alice=r*w/postgres     alice may SELECT and UPDATE, and grant SELECT to others; postgres granted it
//! =r/alice               all roles may SELECT
//! ```
//!
//! A list that was never changed is `None` and means the default of its kind
//! ([`AclKind::default`]). All functions here are about lists alone; who a role is a member of is
//! asked through [`Roles`].

use crate::descriptor::{AclItem, Oid};
use right as r;

pub use types::aclitem::{RIGHTS, right_named};

/// The role that stands for everybody.
pub const EVERYBODY: crate::descriptor::Oid = 0;

/// Privileges as bits: `AclMode` without the options.
pub mod right {
    pub const INSERT: u32 = 1;
    pub const SELECT: u32 = 1 << 1;
    pub const UPDATE: u32 = 1 << 2;
    pub const DELETE: u32 = 1 << 3;
    pub const TRUNCATE: u32 = 1 << 4;
    pub const REFERENCES: u32 = 1 << 5;
    pub const TRIGGER: u32 = 1 << 6;
    pub const EXECUTE: u32 = 1 << 7;
    pub const USAGE: u32 = 1 << 8;
    pub const CREATE: u32 = 1 << 9;
    pub const TEMPORARY: u32 = 1 << 10;
    pub const CONNECT: u32 = 1 << 11;
    pub const SET: u32 = 1 << 12;
    pub const ALTER_SYSTEM: u32 = 1 << 13;
    pub const MAINTAIN: u32 = 1 << 14;
}

impl AclItem {
    /// True for an owner's item with all that PostgreSQL 15 has for tables. It includes MAINTAIN and is stored without
    /// it, so it is the default under either version.
    pub fn implies_maintain(&self, owner: Oid) -> bool {
        let all = AclKind::Table.all();
        (self.grantee, self.grantor) == (owner, owner) && self.privileges & all == all
    }

    /// The item as PostgreSQL 18 has it.
    pub fn with_implied(self, owner: Oid) -> AclItem {
        let implied = if self.implies_maintain(owner) { r::MAINTAIN } else { 0 };
        AclItem { privileges: self.privileges | implied, ..self }
    }

    /// The item as it is stored.
    pub fn without_implied(self, owner: Oid) -> AclItem {
        let implied =
            if self.implies_maintain(owner) { r::MAINTAIN & !self.grant_options } else { 0 };
        AclItem { privileges: self.privileges & !implied, ..self }
    }

    /// Its privileges as `aclitem` writes them: `r*w`.
    pub fn letters(&self) -> String {
        types::aclitem::letters(self.privileges, self.grant_options)
    }
}

// Kinds of objects by the privileges that there are for them.

/// What an access control list is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AclKind {
    Table,
    Column,
    Sequence,
    Database,
    Schema,
    Function,
    Type,
    Language,
    Tablespace,
    LargeObject,
    /// A foreign-data wrapper or a server.
    Foreign,
}

impl AclKind {
    /// The privileges that there are.
    pub fn grantable(self) -> u32 {
        self.all() | if self == AclKind::Table { r::MAINTAIN } else { 0 }
    }

    /// Those that PostgreSQL 15 has.
    pub fn all(self) -> u32 {
        let columns = r::INSERT | r::SELECT | r::UPDATE | r::REFERENCES;
        match self {
            AclKind::Table => columns | r::DELETE | r::TRUNCATE | r::TRIGGER,
            AclKind::Column => columns,
            AclKind::Sequence => r::SELECT | r::UPDATE | r::USAGE,
            AclKind::Database => r::CREATE | r::TEMPORARY | r::CONNECT,
            AclKind::Schema => r::USAGE | r::CREATE,
            AclKind::Function => r::EXECUTE,
            AclKind::Type | AclKind::Language | AclKind::Foreign => r::USAGE,
            AclKind::Tablespace => r::CREATE,
            AclKind::LargeObject => r::SELECT | r::UPDATE,
        }
    }

    /// What everybody may do where nothing else was said.
    fn of_everybody(self) -> u32 {
        match self {
            // Any role may connect to a new database, but sees none of its tables.
            AclKind::Database => r::TEMPORARY | r::CONNECT,
            AclKind::Function => r::EXECUTE,
            AclKind::Type | AclKind::Language => r::USAGE,
            _ => 0,
        }
    }

    /// The list of an object whose privileges were never changed.
    pub fn default(self, owner: Oid) -> Vec<AclItem> {
        let item =
            |grantee, privileges| AclItem { grantee, grantor: owner, privileges, grant_options: 0 };
        // The owner's privileges for the table hold for its columns.
        let of_owner = if self == AclKind::Column { 0 } else { self.all() };
        let items = [item(EVERYBODY, self.of_everybody()), item(owner, of_owner)];
        items.into_iter().filter(|item| item.privileges != 0).collect()
    }
}

// GRANT and REVOKE on a list.

/// What one GRANT or REVOKE changes for one role.
#[derive(Clone, Copy, Debug)]
pub struct AclChange {
    pub is_grant: bool,
    /// Privileges and options, as the list is to get or to lose them.
    pub item: AclItem,
    /// Privileges that others have through the lost options go too.
    pub cascade: bool,
}

/// Why a list cannot be changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AclError {
    /// Others have privileges that rest on a lost option.
    Dependent,
    /// An option would go back to the role from which the grantor has it.
    Circular,
}

/// The list after a change. Each role itself counts here, not the roles that it is a member of.
pub fn changed(acl: &[AclItem], owner: Oid, change: &AclChange) -> Result<Vec<AclItem>, AclError> {
    let AclChange { is_grant, item, .. } = change;

    // "grant options cannot be granted back to your own grantor"
    if *is_grant && item.grant_options != 0 && item.grantee != owner {
        check_circle(acl, owner, item)?;
    }

    let mut acl = acl.to_vec();
    // A list has one item for each pair of grantee and grantor.
    let is_same = |known: &AclItem| (known.grantee, known.grantor) == (item.grantee, item.grantor);
    let at = acl.iter().position(is_same).unwrap_or_else(|| {
        acl.push(AclItem { privileges: 0, grant_options: 0, ..*item });
        acl.len() - 1
    });

    let known = &mut acl[at];
    let had = known.grant_options;
    if *is_grant {
        known.privileges |= item.privileges;
        known.grant_options |= item.grant_options;
    } else {
        known.privileges &= !item.privileges;
        known.grant_options &= !item.grant_options;
    }

    // What the grantee has granted by an option that it loses here has to go too.
    let lost = had & !known.grant_options;
    if (known.privileges, known.grant_options) == (0, 0) {
        acl.remove(at);
    }
    if lost == 0 { Ok(acl) } else { without_dependents(acl, owner, item.grantee, lost, change) }
}

/// Takes away what a role has granted without being allowed to any more.
fn without_dependents(
    mut acl: Vec<AclItem>,
    owner: Oid,
    role: Oid,
    lost: u32,
    change: &AclChange,
) -> Result<Vec<AclItem>, AclError> {
    // It may have the same option from another grantor.
    let lost = lost & !options(&acl, owner, &|other: Oid| other == role, lost);
    loop {
        let rests = |item: &&AclItem| item.grantor == role && item.privileges & lost != 0;
        let Some(item) = acl.iter().find(rests).copied() else { return Ok(acl) };

        // "dependent privileges exist"
        if !change.cascade {
            return Err(AclError::Dependent);
        }
        let item = AclItem { privileges: lost, grant_options: lost, ..item };

        // What these roles have granted in turn goes too.
        acl = changed(&acl, owner, &AclChange { is_grant: false, item, cascade: true })?;
    }
}

/// A grantor must still have its options when the grantee loses all of its own.
fn check_circle(acl: &[AclItem], owner: Oid, item: &AclItem) -> Result<(), AclError> {
    // The owner has its options from no other role.
    if item.grantor == owner {
        return Ok(());
    }

    // On a copy, take all options from the grantee, and all that others have through them.
    let mut acl = acl.to_vec();
    loop {
        let has_option =
            |known: &&AclItem| known.grantee == item.grantee && known.grant_options != 0;
        let Some(found) = acl.iter().find(has_option).copied() else { break };
        let found = AclItem { privileges: found.grant_options, ..found };
        acl = changed(&acl, owner, &AclChange { is_grant: false, item: found, cascade: true })?;
    }

    // What the grantor still has does not come from the grantee.
    let left = options(&acl, owner, &|other: Oid| other == item.grantor, item.grant_options);
    if item.grant_options & !left == 0 { Ok(()) } else { Err(AclError::Circular) }
}

/// The list after the object has got another owner, who takes the place of the old one in it.
pub fn with_owner(acl: &[AclItem], old: Oid, new: Oid) -> Vec<AclItem> {
    let renamed = |role: Oid| if role == old { new } else { role };
    let mut out: Vec<AclItem> = Vec::with_capacity(acl.len());
    for item in acl {
        let item =
            AclItem { grantee: renamed(item.grantee), grantor: renamed(item.grantor), ..*item };
        let is_same =
            |known: &&mut AclItem| (known.grantee, known.grantor) == (item.grantee, item.grantor);
        // Both owners may have been in the list: their items become one.
        match out.iter_mut().find(is_same) {
            Some(known) => {
                known.privileges |= item.privileges;
                known.grant_options |= item.grant_options;
            }
            None => out.push(item),
        }
    }
    out
}

// What a role may do by a list.

/// A role, seen as all the roles whose privileges it has.
pub trait Roles {
    /// It has the privileges of this role.
    fn has(&self, role: Oid) -> bool;
}

impl<F: Fn(Oid) -> bool> Roles for F {
    fn has(&self, role: Oid) -> bool {
        self(role)
    }
}

/// Those of the `wanted` privileges that a role has.
pub fn held(acl: &[AclItem], roles: &impl Roles, wanted: u32) -> u32 {
    // A role also has what was granted to PUBLIC.
    let counts = |item: &&AclItem| {
        item.privileges & wanted != 0 && (item.grantee == EVERYBODY || roles.has(item.grantee))
    };
    acl.iter().filter(counts).fold(0, |all, item| all | item.privileges & wanted)
}

/// True when a role has at least one of them.
pub fn held_by_any(acl: &[AclItem], roles: &impl Roles, wanted: u32) -> bool {
    held(acl, roles, wanted) != 0
}

/// Those of the `wanted` privileges that a role may grant. Owners may grant all.
pub fn options(acl: &[AclItem], owner: Oid, roles: &impl Roles, wanted: u32) -> u32 {
    if roles.has(owner) {
        return wanted;
    }
    // PUBLIC never has grant options.
    let counts = |item: &&AclItem| item.grantee != EVERYBODY && roles.has(item.grantee);
    acl.iter().filter(counts).fold(0, |all, item| all | item.grant_options & wanted)
}

#[cfg(test)]
mod tests;
