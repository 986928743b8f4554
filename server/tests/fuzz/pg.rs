//! The rules file. The binary has no library, so the parser's files are compiled here again.

#[path = "../../src/pg/hba/fields.rs"]
mod fields;
#[path = "../../src/pg/hba/network.rs"]
mod network;
#[path = "../../src/pg/hba/parse.rs"]
mod parse;
#[path = "../../src/pg/peer.rs"]
#[expect(dead_code, reason = "only the rules are tested")]
mod peer;
#[path = "../../src/pg/hba/rule.rs"]
mod rule;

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
