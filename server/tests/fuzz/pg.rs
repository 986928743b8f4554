//! The rules file. The binary has no library, so the parser's files are compiled here again.

#![expect(dead_code, reason = "only the rules are tested")]

#[path = "../../src/pg/hba/fields.rs"]
mod fields;
#[path = "../../src/pg/hba/ident.rs"]
mod ident;
#[path = "../../src/pg/hba/network.rs"]
mod network;
#[path = "../../src/pg/hba/options.rs"]
mod options;
#[path = "../../src/pg/hba/parse.rs"]
mod parse;
#[path = "../../src/pg/peer.rs"]
mod peer;
#[path = "../../src/pg/hba/rule.rs"]
mod rule;
#[path = "../../src/pg/sso/mod.rs"]
#[expect(unused_imports, clippy::disallowed_methods, reason = "they are for logins")]
mod sso;

/// Where `sso` looks for it.
mod hba {
    pub(super) use super::options::Options;
}

use network::Network;

#[test]
fn rules_file() {
    crate::runner::fuzz("rules", Vec::new(), &|_, bytes| {
        let text = String::from_utf8_lossy(bytes);
        let rules = match parse::rules(&text, true, &|_, _| Ok(Vec::new())) {
            Ok(rules) => rules,
            Err((line, _)) => {
                assert!((1..=text.lines().count()).contains(&line), "an error names its line");
                return false;
            }
        };

        for peer in ["10.0.0.1", "2001:db8::1"] {
            let peer = peer::Peer::Host(peer.parse().expect("an address"));
            let applicant = rule::Applicant {
                peer,
                user: "ann",
                database: "shop",
                is_encrypted: false,
                is_member_of: &|_| true,
            };
            assert!(
                rules.iter().all(|rule| rule.row(1).kind != "hostssl" || !rule.matches(&applicant))
            );
        }
        !rules.is_empty()
    });
}
