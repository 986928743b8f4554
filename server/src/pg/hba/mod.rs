//! Host-based authentication: the rules that say who may connect, and with what proof. They come from a file in the
//! format of `pg_hba.conf`, or from its short forms `sql_trust` and `sql_auth`. The first rule that matches decides.

mod fields;
mod files;
mod network;
mod parse;
mod rule;
#[cfg(test)]
mod tests;

use super::refusal::{INVALID_AUTHORIZATION, Refusal, fatal};
use super::trust::{Auth, Trust};
use crate::exit::Failure;
use crate::settings::Settings;
pub(super) use network::Network;
use parking_lot::RwLock;
pub(super) use rule::{Applicant, ClientCert, Method};
use rule::{Name, Rule, Transport};
use sql::HbaRule;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

/// The rules in force.
pub(crate) struct Hba {
    file: Option<PathBuf>,
    has_tls: bool,
    rules: RwLock<Vec<Rule>>,
}

impl Hba {
    pub(crate) fn load(settings: &Settings, has_tls: bool) -> Result<Hba, Failure> {
        let file = Some(settings.hba_file.clone()).filter(|path| !path.as_os_str().is_empty());
        let rules = match &file {
            Some(path) => read(path, has_tls)?,
            None => short_form(settings),
        };
        Ok(Hba { file, has_tls, rules: RwLock::new(rules) })
    }

    /// Reads the file again, if there is one. After a failure the old rules stay.
    pub(crate) fn reload(&self) -> Option<Result<(), Failure>> {
        let rules = read(self.file.as_ref()?, self.has_tls);
        Some(rules.map(|rules| *self.rules.write() = rules))
    }

    /// What a client has to show. The method is never `reject`.
    pub(super) fn decide(
        &self,
        applicant: &Applicant<'_>,
    ) -> Result<(Method, Option<ClientCert>), Refusal> {
        let verdict = match self.rules.read().iter().find(|rule| rule.matches(applicant)) {
            Some(rule) if rule.method == Method::Reject => "pg_hba.conf rejects connection",
            Some(rule) => return Ok((rule.method, rule.client_cert)),
            None => "no pg_hba.conf entry",
        };

        let Applicant { peer, user, database, is_encrypted, .. } = applicant;
        let encryption = if *is_encrypted { "SSL encryption" } else { "no encryption" };
        let message = format!(
            "{verdict} for host \"{peer}\", user \"{user}\", database \"{database}\", {encryption}"
        );
        let mut fields = fatal(INVALID_AUTHORIZATION, message);

        // There is no such file to look into. A client of a container is the first to meet this.
        if self.file.is_none() {
            let hint = "The server's settings sql_trust and sql_auth decide who may connect.";
            fields.hint = Some(hint.to_owned());
        }
        Err(Refusal::Rule(fields))
    }

    /// True if some role needs no proof at this address.
    pub(super) fn trusts(&self, peer: IpAddr) -> bool {
        let rules = self.rules.read();
        rules.iter().any(|rule| {
            rule.method == Method::Trust && rule.client_cert.is_none() && rule.covers(peer.into())
        })
    }

    /// The rows of `pg_hba_file_rules`.
    pub(super) fn rows(&self) -> Vec<HbaRule> {
        self.rules.read().iter().zip(1..).map(|(rule, number)| rule.row(number)).collect()
    }
}

fn read(path: &Path, has_tls: bool) -> Result<Vec<Rule>, Failure> {
    match files::rules(path, has_tls, 0).map_err(Failure::new)? {
        rules if rules.is_empty() => {
            Err(Failure::new(format!("{} contains no entries", path.display())))
        }
        rules => Ok(rules),
    }
}

fn short_form(settings: &Settings) -> Vec<Rule> {
    let (trust, auth) = (settings.sql_trust, settings.sql_auth);
    let rule = |network, method| Rule {
        file: None,
        line: None,
        transport: Transport::Any,
        databases: vec![Name::All],
        users: vec![Name::All],
        network,
        method,
        client_cert: None,
    };

    // `md5` is SCRAM for all passwords but those that are stored as MD5 hashes.
    let others = (auth == Auth::Scram).then(|| rule(Network::All, Method::Md5));

    // The clients of a Unix-domain socket count as those of loopback do.
    let local = if trust == Trust::None {
        others.as_ref().map(|own| own.method)
    } else {
        Some(Method::Trust)
    };
    let local = local.filter(|_| !settings.unix_socket_directories.is_empty());
    let local =
        local.map(|method| Rule { transport: Transport::Local, ..rule(Network::All, method) });
    trust
        .networks()
        .map(|network| rule(network, Method::Trust))
        .chain(others)
        .chain(local)
        .collect()
}
