use super::*;

fn parsed(text: &str, has_tls: bool) -> Result<Vec<Rule>, (usize, String)> {
    parse::rules(text, has_tls, &|_, path| Err(format!("cannot read {path}")))
}

/// The line of the first rule that matches `address|user|database`, or 0. Only ann is a member of staff.
fn line_for(text: &str, client: &str, is_encrypted: bool) -> usize {
    let [peer, user, database] = client.split('|').collect::<Vec<_>>()[..] else { panic!() };
    let applicant = Applicant {
        peer: peer.parse::<IpAddr>().unwrap().into(),
        user,
        database,
        is_encrypted,
        is_member_of: &|role| role == user || (user, role) == ("ann", "staff"),
    };
    let rules = parsed(text, true).unwrap();
    rules.iter().find(|rule| rule.matches(&applicant)).map_or(0, |rule| rule.line.unwrap())
}

#[test]
fn addresses_match_by_their_masks_and_families() {
    let text = "host all all 10.1.2.3/16 trust
                host all all 10.0.0.1 255.0.0.255 trust
                host all all 2001:db8::/32 trust
                host all all ::/0 trust
                host all all 192.168.0.1/32 trust
                host all all 0.0.0.0/0 trust";

    for (peer, line) in [
        ("10.1.200.1", 1),
        ("::ffff:10.1.0.0", 1),
        ("10.2.3.1", 2),
        ("10.2.3.2", 6),
        ("2001:db8:1::1", 3),
        ("::1", 4),
        ("192.168.0.1", 5),
        ("192.168.0.0", 6),
    ] {
        assert_eq!(line_for(text, &format!("{peer}|u|d"), false), line, "{peer}");
    }
}

#[test]
fn names_match_by_lists_keywords_and_quotes() {
    let text = r##"# a comment, and an empty line

host "all" "+staff" all trust
host a,b, "c ""d"",#e" all all trust # "unbalanced
host sameuser all all trust
host samerole all all trust
host shop \
     +staff,Bob all trust
hostssl all all all trust
hostnossl all carl all trust"##;

    for (user, database, is_encrypted, line) in [
        ("+staff", "all", false, 3),
        ("ann", "all", false, 0),
        ("+staff", "x", false, 0),
        ("u", "b", false, 4),
        ("u", "c \"d\",#e", false, 4),
        ("u", "u", false, 5),
        ("ann", "staff", false, 6),
        ("bob", "staff", false, 0),
        ("ann", "shop", false, 7),
        ("Bob", "shop", false, 7),
        ("bob", "shop", false, 0),
        ("carl", "x", true, 9),
        ("carl", "x", false, 10),
    ] {
        let client = format!("10.0.0.1|{user}|{database}");
        assert_eq!(line_for(text, &client, is_encrypted), line, "{client}");
    }
}

#[test]
fn what_is_wrong_or_not_supported_is_refused_with_its_line() {
    for (line, expected) in [
        ("host all all all peer", "only supported on local sockets"),
        ("local all all all trust", "invalid authentication method \"all\""),
        ("hostgssenc all all all trust", "hostgssenc is not supported"),
        ("include other.conf", "cannot read other.conf"),
        ("host,hostssl all all all trust", "multiple values specified for connection type"),
        ("host", "end-of-line before database specification"),
        ("host all", "end-of-line before role specification"),
        ("host all all", "end-of-line before IP address specification"),
        ("host all all 10.0.0.1", "end-of-line before netmask specification"),
        ("host all all all # trust", "end-of-line before authentication method"),
        (
            "host replication all all trust",
            "physical replication is not supported; logical replication matches its database",
        ),
        ("host @names all all trust", "files of names are not supported"),
        ("host all \"/^(a\" all reject", "invalid regular expression"),
        ("host \"all all all trust", "unterminated quotes"),
        ("host all all localhost trust", "host names, samehost and samenet are not supported"),
        ("host all all ::ffff:10.0.0.1/128 reject", "must be written as an IPv4 address"),
        ("host all all 10.0.0.0/33 trust", "invalid CIDR mask in address \"10.0.0.0/33\""),
        ("host all all ::/ trust", "invalid CIDR mask"),
        ("host all all 10.0.0.1 trust", "invalid IP mask \"trust\""),
        ("host all all ::1 255.0.0.0 trust", "IP address and mask do not match"),
        ("host all all all pam", "authentication method \"pam\" is not supported"),
        ("host all all all ldap", "requires argument \"ldapserver\""),
        ("host all all all ldap ldapserver=localhost", "requires argument \"ldapbasedn\""),
        ("host all all all ldap ldapurl=ldap://localhost/o=a ldapprefix=b", "cannot mix"),
        ("host all all all ldap ldapurl=ldap://localhost/o=a???(b", "invalid LDAP filter"),
        ("host all all all ldap ldaptls=yes", "invalid ldaptls value"),
        ("host all all all jwt issuer=https://localhost", "requires argument \"audience\""),
        ("host all all all oauth issuer=http://id.invalid audience=a", "must be an https URL"),
        ("host all all all Trust", "invalid authentication method \"Trust\""),
        ("host all all all cert", "only supported on hostssl connections"),
        ("host all all all md5 clientcert=verify-ca", "only be configured for \"hostssl\" rows"),
        ("hostssl all all all cert clientcert=verify-ca", "only accepts \"verify-full\""),
        ("hostssl all all all md5 clientcert=1", "invalid value for clientcert: \"1\""),
        ("hostssl all all all md5 map=users", "option \"map\" is not supported"),
        ("host all all all trust reject", "not in name=value format: reject"),
    ] {
        let (number, reason) =
            parsed(&format!("host all all all md5\r\n{line}"), true).err().unwrap();
        assert!(number == 2 && reason.contains(expected), "{line}: {number} {reason}");
    }

    assert!(parsed("hostssl all all all md5", false).err().unwrap().1.contains("tls_dir"));
}
