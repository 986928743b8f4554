//! Makes rules of the lines of a file. What would not work as in PostgreSQL is an error: a `reject` that never
//! matches lets clients in.

use super::fields::{self, Word};
use super::network::{Network, parse_address};
use super::options::Options;
use super::rule::{ClientCert, Method, Name, Rule, Transport};
use crate::pg::sso::{Authority, Directory, RelyingParty};

/// PostgreSQL's other methods.
const UNSUPPORTED_METHODS: [&str; 7] = ["password", "gss", "sspi", "ident", "radius", "pam", "bsd"];

/// The fields of a line that have not been read.
type Fields = std::vec::IntoIter<Vec<Word>>;

/// Answers the rules for a directive, such as `include`, and the path behind it.
type Includer<'a> = &'a dyn Fn(&str, &str) -> Result<Vec<Rule>, String>;

/// The rules of a file, or the number of the first wrong line and what is wrong with it.
pub(super) fn rules(
    text: &str,
    has_tls: bool,
    include: Includer<'_>,
) -> Result<Vec<Rule>, (usize, String)> {
    let mut rules = Vec::new();
    for (number, line) in fields::lines(text) {
        let placed = |reason: String| (number, reason);
        let fields = fields::fields(&line).map_err(placed)?;
        if let [first, second] = &fields[..]
            && let ([directive], [path]) = (&first[..], &second[..])
            && ["include", "include_if_exists", "include_dir"].contains(&directive.text.as_str())
        {
            rules.extend(include(&directive.text, &path.text).map_err(placed)?);
        } else if !fields.is_empty() {
            rules.push(rule(number, fields.into_iter(), has_tls).map_err(placed)?);
        }
    }

    Ok(rules)
}

fn rule(line: usize, mut fields: Fields, has_tls: bool) -> Result<Rule, String> {
    let transport = transport(&single(&mut fields, "connection type")?, has_tls)?;
    let databases = list(&mut fields, "database specification")?;
    let databases = databases.into_iter().map(database).collect::<Result<_, _>>()?;
    let users = list(&mut fields, "role specification")?;
    let users = users.into_iter().map(user).collect::<Result<_, _>>()?;
    let network = if transport == Transport::Local { Network::All } else { network(&mut fields)? };
    let method = method(&single(&mut fields, "authentication method")?)?;
    if method == Method::Peer && transport != Transport::Local {
        return Err("peer authentication is only supported on local sockets".into());
    }

    let mut options = Options::parse(method, fields.flatten().map(|word| word.text))?;
    let mut client_cert = options
        .take("clientcert")
        .map(|value| client_cert(&value, transport, method))
        .transpose()?;
    if method == Method::Cert {
        if transport != Transport::Tls {
            return Err("cert authentication is only supported on hostssl connections".into());
        }
        client_cert = Some(ClientCert::VerifyFull);
    }

    let shown = options.shown();
    let authority = match method {
        Method::Ldap => Some(Authority::Ldap(Directory::parse(&mut options)?)),
        Method::Jwt | Method::OAuth => Some(Authority::Oidc(RelyingParty::parse(&mut options)?)),
        _ => None,
    };
    let map = match method {
        Method::Cert | Method::Peer | Method::Jwt | Method::OAuth => options.take("map"),
        _ => None,
    };
    options.finish()?;

    Ok(Rule {
        file: None,
        line: Some(line),
        transport,
        databases,
        users,
        network,
        method,
        is_auto: false,
        client_cert,
        authority,
        map: map.map(|name| (name, Vec::new())),
        options: shown,
    })
}

fn list(fields: &mut Fields, what: &str) -> Result<Vec<Word>, String> {
    fields.next().ok_or_else(|| format!("end-of-line before {what}"))
}

fn single(fields: &mut Fields, what: &str) -> Result<String, String> {
    match <[Word; 1]>::try_from(list(fields, what)?) {
        Ok([word]) => Ok(word.text),
        Err(_) => Err(format!("multiple values specified for {what}")),
    }
}

fn transport(word: &str, has_tls: bool) -> Result<Transport, String> {
    match (Transport::ALL.into_iter().find(|known| known.keyword() == word), word) {
        (Some(Transport::Tls), _) if !has_tls => {
            Err("hostssl record cannot match because SSL is disabled: set tls_dir".into())
        }
        (Some(transport), _) => Ok(transport),
        (None, "hostgssenc" | "hostnogssenc") => Err(format!("{word} is not supported")),
        (None, _) => Err(format!("invalid connection type \"{word}\"")),
    }
}

fn database(word: Word) -> Result<Name, String> {
    match (word.text.as_str(), word.is_quoted) {
        ("sameuser", false) => Ok(Name::SameUser),
        ("samerole" | "samegroup", false) => Ok(Name::SameRole),
        ("replication", false) => {
            Err("physical replication is not supported; logical replication matches its database"
                .into())
        }
        _ => name(word),
    }
}

pub(super) fn user(word: Word) -> Result<Name, String> {
    match word.text.strip_prefix('+').filter(|_| !word.is_quoted) {
        Some(role) => Ok(Name::Members(role.to_owned())),
        None => name(word),
    }
}

fn name(Word { text, is_quoted }: Word) -> Result<Name, String> {
    // From PostgreSQL 16 on, quotes do not keep a slash from beginning a regular expression.
    if let Some(pattern) = text.strip_prefix('/') {
        check_pattern(pattern)?;
        return Ok(Name::Pattern(pattern.to_owned()));
    }
    if text.starts_with('@') && !is_quoted {
        return Err(format!("files of names are not supported: \"{text}\""));
    }
    Ok(if text == "all" && !is_quoted { Name::All } else { Name::Exact(text) })
}

pub(super) fn check_pattern(pattern: &str) -> Result<(), String> {
    functions::regex_matches("", pattern)
        .map(drop)
        .map_err(|error| format!("{}: \"{pattern}\"", error.message))
}

fn network(fields: &mut Fields) -> Result<Network, String> {
    let text = single(fields, "IP address specification")?;
    if text == "all" || text.contains('/') {
        return Network::parse(&text);
    }
    Network::with_mask(parse_address(&text)?, &single(fields, "netmask specification")?)
}

fn method(word: &str) -> Result<Method, String> {
    Method::ALL.into_iter().find(|known| known.keyword() == word).ok_or_else(|| {
        match UNSUPPORTED_METHODS.contains(&word) {
            true => format!("authentication method \"{word}\" is not supported"),
            false => format!("invalid authentication method \"{word}\""),
        }
    })
}

fn client_cert(value: &str, transport: Transport, method: Method) -> Result<ClientCert, String> {
    if transport != Transport::Tls {
        return Err("clientcert can only be configured for \"hostssl\" rows".into());
    }

    match value {
        "verify-full" => Ok(ClientCert::VerifyFull),
        "verify-ca" if method == Method::Cert => {
            Err("clientcert only accepts \"verify-full\" when using \"cert\" authentication".into())
        }
        "verify-ca" => Ok(ClientCert::VerifyCa),
        _ => Err(format!("invalid value for clientcert: \"{value}\"")),
    }
}
