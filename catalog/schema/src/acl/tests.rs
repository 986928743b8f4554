//! Lists after several changes, as `relacl` shows them: roles are numbers, 1 owns the object.

use super::*;
use crate::descriptor::Oid;

fn shown(acl: &[AclItem]) -> String {
    let item = |item: &AclItem| format!("{}={}/{}", item.grantee, item.letters(), item.grantor);
    acl.iter().map(item).collect::<Vec<_>>().join(" ")
}

fn item(grantee: Oid, grantor: Oid, privileges: u32, grant_options: u32) -> AclItem {
    AclItem { grantee, grantor, privileges, grant_options }
}

fn grant(acl: &[AclItem], item: AclItem) -> Result<Vec<AclItem>, AclError> {
    changed(acl, 1, &AclChange { is_grant: true, item, cascade: false })
}

fn revoke(acl: &[AclItem], item: AclItem, cascade: bool) -> Result<Vec<AclItem>, AclError> {
    changed(acl, 1, &AclChange { is_grant: false, item, cascade })
}

#[test]
fn options_are_passed_on_and_taken_back() {
    use right::{INSERT, SELECT};
    let acl = AclKind::Table.default(1);
    assert_eq!(shown(&acl), "1=arwdDxt/1");

    let acl = grant(&acl, item(2, 1, SELECT | INSERT, SELECT)).unwrap();
    let acl = grant(&acl, item(3, 2, SELECT, SELECT)).unwrap();
    assert_eq!(shown(&acl), "1=arwdDxt/1 2=ar*/1 3=r*/2");

    // 2 has the option from 1 alone; 3 must not give it back to 2.
    assert_eq!(grant(&acl, item(2, 3, SELECT, SELECT)), Err(AclError::Circular));
    assert_eq!(revoke(&acl, item(2, 1, 0, SELECT), false), Err(AclError::Dependent));
    let acl = revoke(&acl, item(2, 1, 0, SELECT), true).unwrap();
    assert_eq!(shown(&acl), "1=arwdDxt/1 2=ar/1");
    assert_eq!(shown(&with_owner(&acl, 1, 2)), "2=arwdDxt/2");
}

#[test]
fn everybody_counts_for_privileges_but_not_for_options() {
    use right::{EXECUTE, SELECT};
    let acl = AclKind::Function.default(1);
    assert_eq!(shown(&acl), "0=X/1 1=X/1");
    let me = |role: Oid| role == 5;
    assert_eq!(held(&acl, &me, EXECUTE | SELECT), EXECUTE);
    assert_eq!(options(&acl, 1, &me, EXECUTE), 0);
    assert_eq!(options(&acl, 5, &me, EXECUTE), EXECUTE);
}
