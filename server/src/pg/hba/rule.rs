//! One rule, and the clients that it matches.

use super::Network;
use super::ident::Mapping;
use crate::pg::peer::Peer;
use crate::pg::sso::{Authority, RelyingParty};
use sql::HbaRule;

/// A client that wants a session.
pub(in crate::pg) struct Applicant<'a> {
    pub(in crate::pg) peer: Peer,
    pub(in crate::pg) user: &'a str,
    pub(in crate::pg) database: &'a str,
    pub(in crate::pg) is_encrypted: bool,
    /// True for the user's own role, and for those that it is a member of.
    pub(in crate::pg) is_member_of: &'a dyn Fn(&str) -> bool,
}

pub(in crate::pg) struct Rule {
    pub(super) file: Option<String>,
    pub(super) line: Option<usize>,
    pub(super) transport: Transport,
    pub(super) databases: Vec<Name>,
    pub(super) users: Vec<Name>,
    pub(super) network: Network,
    pub(in crate::pg) method: Method,
    /// The method gives way to `trust` for the roles that `sql_trust = "auto"` leaves open.
    pub(super) is_auto: bool,
    pub(in crate::pg) client_cert: Option<ClientCert>,
    /// Set for the methods of single sign-on.
    pub(in crate::pg) authority: Option<Authority>,
    /// The name of its user name map, and the lines of that.
    pub(super) map: Option<(String, Vec<Mapping>)>,
    /// All but `clientcert`, without secrets.
    pub(super) options: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Transport {
    Any,
    Tls,
    Clear,
    /// A Unix-domain socket.
    Local,
}

impl Transport {
    pub(super) const ALL: [Transport; 4] =
        [Transport::Any, Transport::Tls, Transport::Clear, Transport::Local];

    pub(super) fn keyword(self) -> &'static str {
        match self {
            Transport::Any => "host",
            Transport::Tls => "hostssl",
            Transport::Clear => "hostnossl",
            Transport::Local => "local",
        }
    }
}

/// An item in the list of databases or users.
#[derive(Clone, Debug)]
pub(super) enum Name {
    All,
    Exact(String),
    /// A regular expression.
    Pattern(String),
    /// The database that is called like the user.
    SameUser,
    /// The databases that are called like a role of the user.
    SameRole,
    /// The members of a role.
    Members(String),
}

impl Name {
    /// `in_doubt`: the answer if a regular expression is too complex for the name.
    fn matches(&self, name: &str, applicant: &Applicant<'_>, in_doubt: bool) -> bool {
        match self {
            Name::Pattern(pattern) => functions::regex_matches(name, pattern).unwrap_or(in_doubt),
            Name::All => true,
            Name::Exact(exact) => exact == name,
            Name::SameUser => applicant.user == name,
            Name::SameRole => (applicant.is_member_of)(name),
            Name::Members(role) => (applicant.is_member_of)(role),
        }
    }

    fn text(&self) -> String {
        match self {
            Name::All => "all".into(),
            Name::Exact(name) => name.clone(),
            Name::Pattern(pattern) => format!("/{pattern}"),
            Name::SameUser => "sameuser".into(),
            Name::SameRole => "samerole".into(),
            Name::Members(role) => format!("+{role}"),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::pg) enum Method {
    Trust,
    Reject,
    Scram,
    Md5,
    /// Its rule has `clientcert=verify-full`, and asks for nothing else.
    Cert,
    /// The role is called like the operating system's user of the client.
    Peer,
    Ldap,
    /// A token in place of the password.
    Jwt,
    /// A token by OAUTHBEARER.
    OAuth,
}

impl Method {
    pub(super) const ALL: [Method; 9] = [
        Method::Trust,
        Method::Reject,
        Method::Scram,
        Method::Md5,
        Method::Cert,
        Method::Peer,
        Method::Ldap,
        Method::Jwt,
        Method::OAuth,
    ];

    pub(in crate::pg) fn keyword(self) -> &'static str {
        match self {
            Method::Trust => "trust",
            Method::Reject => "reject",
            Method::Scram => "scram-sha-256",
            Method::Md5 => "md5",
            Method::Cert => "cert",
            Method::Peer => "peer",
            Method::Ldap => "ldap",
            Method::Jwt => "jwt",
            Method::OAuth => "oauth",
        }
    }
}

/// The certificate that a client must show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::pg) enum ClientCert {
    /// Any of a trusted authority.
    VerifyCa,
    /// One of those whose common name is the user's.
    VerifyFull,
}

impl Rule {
    pub(super) fn covers(&self, peer: Peer) -> bool {
        match peer {
            Peer::Host(address) => {
                self.transport != Transport::Local && self.network.contains(address)
            }
            Peer::Local(_) => self.transport == Transport::Local,
        }
    }

    pub(super) fn matches(&self, applicant: &Applicant<'_>) -> bool {
        let excluded = if applicant.is_encrypted { Transport::Clear } else { Transport::Tls };
        let rejects = self.method == Method::Reject;
        self.transport != excluded
            && self.covers(applicant.peer)
            && self
                .databases
                .iter()
                .any(|name| name.matches(applicant.database, applicant, rejects))
            && self.users.iter().any(|name| name.matches(applicant.user, applicant, rejects))
    }

    /// True if an external identity may log in as this role.
    pub(in crate::pg) fn maps(
        &self,
        identity: &str,
        user: &str,
        is_member_of: &dyn Fn(&str) -> bool,
    ) -> bool {
        match &self.map {
            Some((_, lines)) => lines.iter().any(|line| line.allows(identity, user, is_member_of)),
            None => identity == user,
        }
    }

    /// Set if the console can send its users to the rule's provider.
    pub(in crate::pg) fn console_party(&self) -> Option<&RelyingParty> {
        match &self.authority {
            Some(Authority::Oidc(party)) if party.has_console_client() => Some(party),
            _ => None,
        }
    }

    /// Changes with the method, its options and its map.
    pub(in crate::pg) fn fingerprint(&self) -> String {
        let lines = self.map.iter().flat_map(|(_, lines)| lines);
        let names = lines.flat_map(|line| [&line.row.identity, &line.row.role]);
        self.options
            .iter()
            .chain(names)
            .fold(self.method.keyword().to_owned(), |all, part| all + "\n" + part.as_str())
    }

    pub(super) fn row(&self, number: usize) -> HbaRule {
        let (address, netmask) = match self.network {
            Network::All => ("all".to_owned(), None),
            Network::Masked { address, mask } => (address.to_string(), Some(mask.to_string())),
        };
        let option = self.client_cert.map(|client_cert| match client_cert {
            ClientCert::VerifyCa => "clientcert=verify-ca",
            ClientCert::VerifyFull => "clientcert=verify-full",
        });

        HbaRule {
            number,
            file: self.file.clone(),
            line: self.line,
            kind: self.transport.keyword(),
            databases: self.databases.iter().map(Name::text).collect(),
            users: self.users.iter().map(Name::text).collect(),
            address: (self.transport != Transport::Local).then_some(address),
            netmask,
            method: self.method.keyword(),
            options: option
                .map(str::to_owned)
                .into_iter()
                .chain(self.options.iter().cloned())
                .collect(),
        }
    }
}
