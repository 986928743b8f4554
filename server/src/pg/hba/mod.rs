//! Host-based authentication: the rules that say who may connect, and with what proof. They come from a file in the
//! format of `pg_hba.conf`, or from its short forms `sql_trust` and `sql_auth`. The first rule that matches decides.

mod fields;
mod files;
mod ident;
mod network;
mod options;
mod parse;
mod rule;
#[cfg(test)]
mod tests;

use super::refusal::{INVALID_AUTHORIZATION, Refusal, fatal};
use super::trust::{self, Auth, Openness, Trust};
use crate::exit::Failure;
use crate::settings::Settings;
use catalog::CatalogSnapshot;
pub(super) use network::Network;
pub(super) use options::Options;
use parking_lot::RwLock;
pub(super) use rule::{Applicant, ClientCert, Method, Rule};
use rule::{Name, Transport};
use sql::{HbaRule, IdentMapping};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The rules in force.
pub(crate) struct Hba {
    file: Option<PathBuf>,
    ident_file: Option<PathBuf>,
    has_tls: bool,
    rules: RwLock<Vec<Arc<Rule>>>,
}

impl Hba {
    pub(crate) fn load(settings: &Settings, has_tls: bool) -> Result<Hba, Failure> {
        let [file, ident_file] = [&settings.hba_file, &settings.ident_file]
            .map(|path| Some(path.clone()).filter(|path| !path.as_os_str().is_empty()));
        let rules = RwLock::new(short_form(settings).into_iter().map(Arc::new).collect());
        let hba = Hba { file, ident_file, has_tls, rules };
        hba.reload().transpose()?;
        Ok(hba)
    }

    /// Reads the files again, if there are any. After a failure the old rules stay.
    pub(crate) fn reload(&self) -> Option<Result<(), Failure>> {
        let read = self.read(self.file.as_ref()?);
        Some(read.map(|rules| *self.rules.write() = rules).map_err(Failure::new))
    }

    fn read(&self, path: &Path) -> Result<Vec<Arc<Rule>>, String> {
        let mut rules = files::rules(path, self.has_tls, 0)?;
        if rules.is_empty() {
            return Err(format!("{} contains no entries", path.display()));
        }

        // A map without lines admits nobody: its last user may have been removed.
        let mappings = self.ident_file.as_deref().map(ident::read).transpose()?;
        for (name, lines) in rules.iter_mut().filter_map(|rule| rule.map.as_mut()) {
            let all = mappings
                .as_ref()
                .ok_or_else(|| format!("map={name} needs the setting ident_file"))?;
            lines.extend(all.iter().filter(|line| line.row.map == *name).cloned());
        }

        Ok(rules.into_iter().map(Arc::new).collect())
    }

    /// The rule that says what a client has to show. Its method is never `reject`.
    pub(super) fn decide(&self, applicant: &Applicant<'_>) -> Result<Arc<Rule>, Refusal> {
        let verdict = match self.rules.read().iter().find(|rule| rule.matches(applicant)) {
            Some(rule) if rule.method == Method::Reject => "pg_hba.conf rejects connection",
            Some(rule) => return Ok(rule.clone()),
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
    pub(super) fn trusts(&self, peer: IpAddr, openness: Openness) -> bool {
        let rules = self.rules.read();
        rules.iter().any(|rule| {
            rule.usual_method(openness) == Method::Trust
                && rule.client_cert.is_none()
                && rule.covers(peer.into())
        })
    }

    /// The rows of `pg_hba_file_rules`. As in PostgreSQL they show the file as it is now, so that it can be checked before a reload.
    pub(super) fn rows(&self, openness: Openness) -> Result<Vec<HbaRule>, String> {
        let rules = match &self.file {
            Some(path) => self.read(path)?,
            None => self.rules.read().clone(),
        };
        Ok(rules
            .iter()
            .zip(1..)
            .map(|(rule, number)| HbaRule {
                method: rule.usual_method(openness).keyword(),
                ..rule.row(number)
            })
            .collect())
    }

    /// The same for `pg_ident_file_mappings`.
    pub(super) fn mapping_rows(&self) -> Result<Vec<IdentMapping>, String> {
        let lines = self.ident_file.as_deref().map(ident::read).transpose()?;
        Ok(lines.into_iter().flatten().map(|line| line.row).collect())
    }

    /// True if some role at this address logs in to the console through a provider.
    pub(super) fn has_console_provider(&self, peer: IpAddr) -> bool {
        self.rules
            .read()
            .iter()
            .any(|rule| rule.console_party().is_some() && rule.covers(peer.into()))
    }
}

impl Rule {
    /// What a client has to show. `is_owner` tells whether it runs as the user of the node, or as root.
    pub(super) fn method_for(
        &self,
        catalog: &CatalogSnapshot,
        user: &str,
        is_owner: impl FnOnce() -> bool,
    ) -> Method {
        if self.is_auto && trust::is_open(catalog, user, is_owner) {
            Method::Trust
        } else {
            self.method
        }
    }

    /// The method for most clients.
    fn usual_method(&self, openness: Openness) -> Method {
        if self.is_auto && openness == Openness::AllUsers { Method::Trust } else { self.method }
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
        is_auto: false,
        client_cert: None,
        authority: None,
        map: None,
        options: Vec::new(),
    };

    // `md5` is SCRAM for all passwords but those that are stored as MD5 hashes.
    let others = (auth == Auth::Scram).then(|| rule(Network::All, Method::Md5));

    let trusted = |network| match trust {
        Trust::Auto => Rule { is_auto: true, ..rule(network, Method::Md5) },
        _ => rule(network, Method::Trust),
    };

    // The clients of a Unix-domain socket count as those of loopback do.
    let local = match trust {
        Trust::None => others.as_ref().map(|own| rule(Network::All, own.method)),
        _ => Some(trusted(Network::All)),
    };
    let local = local.filter(|_| !settings.unix_socket_directories.is_empty());
    let local = local.map(|own| Rule { transport: Transport::Local, ..own });
    trust.networks().map(trusted).chain(others).chain(local).collect()
}
