//! Who a session is, and as whom it acts: the parameters `role` and `session_authorization`.
//!
//! Their values are a role's OID and its name, `16384 alice`: the name is what SHOW prints, and the OID
//! goes on to mean the same role when that is renamed. `0 none` is no role. Like other parameters they go
//! back with the transaction.

use super::{Guc, on_off};
use catalog::Oid;

/// A key that no statement can name: the owner of the SECURITY DEFINER function that runs.
const DEFINER: &str = "security definer";

/// A key of the same kind: the role for which functions run, while the session's own role goes on.
const LENT: &str = "functions run for";

/// A key of the same kind: what runs may put nothing off until another role counts again.
const RESTRICTED: &str = "restricted";

/// A key of the same kind: the action of a foreign key runs.
const REFERENTIAL: &str = "referential action";

/// A key of the same kind, which never changes.
const SYSTEM_USER: &str = "system user";

/// The values of [`ACTING`].
pub(crate) type ActingAs = [Option<String>; 3];

/// What [`Guc::act_for`] and [`Guc::begin_referential_action`] change.
pub(super) const ACTING: [&str; 3] = [DEFINER, LENT, REFERENTIAL];

/// All that is kept here.
pub(super) const KEYS: [&str; 7] =
    ["role", "session_authorization", "is_superuser", DEFINER, LENT, RESTRICTED, REFERENTIAL];

/// The roles of a session.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Identity {
    /// `session_user`.
    pub session: Oid,
    /// `current_user`: whose privileges count.
    pub current: Oid,
    /// A function acts for its owner; it cannot change that.
    pub(crate) is_definer: bool,
    /// Functions act for this role: the owner of a table whose expressions the session computes.
    pub(crate) lent: Option<Oid>,
    /// That is so here, or around the function that runs.
    pub(crate) is_restricted: bool,
    /// The action of a foreign key runs: FORCE ROW LEVEL SECURITY does not count.
    pub(crate) is_referential: bool,
    /// `row_security`: policies may leave rows out without an error.
    pub row_security: bool,
    /// The audit log wants some of what it does.
    pub(crate) is_audited: bool,
}

/// The value of a parameter that names a role.
pub(crate) fn role_value(oid: Oid, name: &str) -> String {
    format!("{oid} {name}")
}

/// The name in such a value.
pub(super) fn shown(value: &str) -> &str {
    value.split_once(' ').map_or(value, |(_, name)| name)
}

fn oid_of(value: Option<&str>) -> Option<Oid> {
    let (oid, _) = value?.split_once(' ')?;
    oid.parse().ok().filter(|oid| *oid != 0)
}

impl Identity {
    pub(super) fn of(guc: &Guc, is_audited: bool) -> Identity {
        let session = oid_of(guc.get("session_authorization")).unwrap_or_default();
        let definer = oid_of(guc.written(DEFINER));

        // A SECURITY DEFINER function acts for its owner, whatever SET ROLE has said before.
        let current = definer.or_else(|| oid_of(guc.get("role"))).unwrap_or(session);
        let row_security = guc.get("row_security") != Some("off");
        Identity {
            session,
            current,
            is_definer: definer.is_some(),
            lent: oid_of(guc.written(LENT)),
            is_restricted: guc.written(RESTRICTED).is_some(),
            is_referential: guc.written(REFERENTIAL).is_some(),
            row_security,
            is_audited,
        }
    }
}

impl Guc {
    /// SET ROLE and SET SESSION AUTHORIZATION to a role that was found and may be taken.
    pub(crate) fn set_role(
        &mut self,
        parameter: &'static str,
        value: Option<String>,
        is_superuser: bool,
        is_local: bool,
    ) {
        // A new role of the session ends SET ROLE, as in PostgreSQL.
        if parameter == "session_authorization" {
            self.change("role".to_owned(), None, is_local);
        }
        let value = value.or_else(|| self.initial.get(parameter).cloned());
        self.change(parameter.to_owned(), value, is_local);
        self.change("is_superuser".to_owned(), Some(on_off(is_superuser)), is_local);
    }

    /// The role that the session acts as outside of all functions.
    pub(crate) fn outer_role(&self) -> Oid {
        oid_of(self.get("role")).unwrap_or(self.derived().identity.session)
    }

    /// A function acts for its owner until the parameters go back to a mark.
    pub fn act_for(&mut self, owner: Oid) {
        self.change(DEFINER.to_owned(), Some(role_value(owner, "")), true);
        self.change(LENT.to_owned(), None, true);
    }

    /// Owners are exempt from the policies of their tables until [`Guc::act_again`].
    pub(crate) fn begin_referential_action(&mut self) {
        self.change(REFERENTIAL.to_owned(), Some(on_off(true)), true);
    }

    /// For whom the session acts, whatever SET ROLE has said.
    pub(crate) fn acting_as(&self) -> ActingAs {
        ACTING.map(|key| self.written(key).map(str::to_owned))
    }

    /// Acts as before again. Other parameters stay as they are.
    pub(crate) fn act_again(&mut self, before: ActingAs) {
        for (key, value) in ACTING.into_iter().zip(before) {
            self.store(key.to_owned(), value);
        }
    }

    /// Functions act for the owner of a table until the parameters go back to a mark: he has chosen them, not
    /// the session's role.
    pub fn lend_to(&mut self, owner: Oid) {
        let lent = (self.derived.identity.current != owner).then(|| role_value(owner, ""));
        self.change(LENT.to_owned(), lent, true);
        self.change(RESTRICTED.to_owned(), Some("on".to_owned()), true);
    }

    /// Names without a schema mean the system's objects until the parameters go back to a mark.
    pub(crate) fn restrict_search_path(&mut self) {
        self.change("search_path".to_owned(), Some("pg_catalog, pg_temp".to_owned()), true);
    }

    /// The session is a restricted operation of a role, or ceases to be one. What was set under the last role is undone.
    pub(crate) fn confine_to(&mut self, role: Option<Oid>) {
        if oid_of(self.written(DEFINER)) == role {
            return;
        }
        let mut values = (*self.initial).clone();
        if let Some(role) = role {
            values.extend([
                (DEFINER.to_owned(), role_value(role, "")),
                (RESTRICTED.to_owned(), on_off(true)),
            ]);
        }
        self.before_local.clear();
        self.restore(values.into());
    }

    /// How the client has authenticated itself.
    pub(crate) fn system_user(&self) -> Option<&str> {
        self.written(SYSTEM_USER)
    }

    pub(crate) fn set_system_user(&mut self, identity: String) {
        self.store_initial(SYSTEM_USER.to_owned(), identity);
    }

    /// The session begins with another role; RESET returns to it.
    pub(crate) fn begin_as(&mut self, parameter: &str, value: String, is_superuser: bool) {
        self.store_initial(parameter.to_ascii_lowercase(), value);
        self.store_initial("is_superuser".to_owned(), on_off(is_superuser));
    }
}
