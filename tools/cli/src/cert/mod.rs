//! `sharddb cert create`: an authority, and certificates for nodes and SQL users.

mod authority;
mod output;

use crate::args::CreateCertArgs;
use crate::exit::{Failure, print_line};
use crate::tls::Description;
use crate::tls::files::{self, AUTHORITIES, invalid};
use authority::{Authority, Holder};
use output::Access;
use rustls::pki_types::ServerName;
use std::net::IpAddr;
use std::path::Path;

/// Every node's certificate has these names, for commands and health checks on its own machine.
const LOOPBACK: [&str; 3] = ["localhost", "127.0.0.1", "::1"];
/// The longest name of a role.
const USER_BYTES_MAX: usize = 63;

/// Makes what the arguments ask for and is not there yet.
pub(crate) fn create(args: &CreateCertArgs) -> Result<(), Failure> {
    let dir = args.dir.as_ref().or(args.tls_dir.as_ref());
    let dir = dir.ok_or_else(|| Failure::new("name the authority's folder with --dir"))?;
    let out = args.out.as_ref().unwrap_or(dir);

    // Everything that can be refused comes before the first file is written.
    let holders = holders(args, out)?;
    let authority = Authority::read(dir)?.map_or_else(Authority::new, Ok)?;
    check_trusted_in(out, &authority)?;
    let mut wanted = Vec::new();
    for holder in holders {
        if args.renew || !is_there(&holder, out, &authority)? {
            wanted.push((authority.issue(&holder, args.days)?, holder));
        }
    }

    authority.write_if_new(dir)?;
    if !out.join(AUTHORITIES).exists() {
        let authorities = std::fs::read(dir.join(AUTHORITIES)).map_err(|e| invalid(dir, e))?;
        output::write(&out.join(AUTHORITIES), &authorities, Access::Public)?;
    }
    for (issued, holder) in wanted {
        let (certificate, key) = holder.paths(out);
        output::write(&key, issued.key.as_bytes(), Access::Private)?;
        output::write(&certificate, issued.certificate.as_bytes(), Access::Public)?;
        print_line(&format!(
            "{}: {holder}, until {}",
            certificate.display(),
            issued.end.to_datetime().date()
        ));
    }
    Ok(())
}

/// Those who get a certificate: a node, unless only users are named.
fn holders(args: &CreateCertArgs, out: &Path) -> Result<Vec<Holder>, Failure> {
    let mut holders = args.user.iter().map(|name| user(name)).collect::<Result<Vec<_>, _>>()?;
    if args.host.is_empty() && !holders.is_empty() {
        return Ok(holders);
    }

    let mut names = args.host.clone();
    if args.renew && names.is_empty() {
        names = described(&out.join(files::CERTIFICATE))?.hosts;
    }
    let mut hosts = Vec::new();
    for name in names.iter().map(String::as_str).chain(LOOPBACK) {
        let name = host(name)?;
        if !hosts.contains(&name) {
            hosts.push(name);
        }
    }
    holders.insert(0, Holder::Node { hosts });
    Ok(holders)
}

/// A host in the form that it has when it is read from a certificate.
fn host(name: &str) -> Result<String, Failure> {
    let bare = name.trim().trim_start_matches('[').trim_end_matches(']').trim_end_matches('.');
    match bare.parse::<IpAddr>() {
        Ok(address) if !address.is_unspecified() => Ok(address.to_string()),
        Err(_) if ServerName::try_from(bare.strip_prefix("*.").unwrap_or(bare)).is_ok() => {
            Ok(bare.to_lowercase())
        }
        _ => Err(Failure::new(format!(
            "--host \"{name}\": expected the DNS name or IP address that others connect to, without a port"
        ))),
    }
}

fn user(name: &str) -> Result<Holder, Failure> {
    // The name becomes part of a file's name.
    if name.is_empty() || name.len() > USER_BYTES_MAX || name.contains('/') {
        return Err(Failure::new(format!(
            "--user \"{name}\": expected a role's name of 1 to {USER_BYTES_MAX} bytes, without a slash"
        )));
    }
    Ok(Holder::User { name: name.to_owned() })
}

fn described(path: &Path) -> Result<Description, Failure> {
    Description::of(&files::certificates(path)?[0])
        .ok_or_else(|| invalid(path, "damaged certificate"))
}

/// Fails if a folder has authorities, and this one is not among them.
fn check_trusted_in(out: &Path, authority: &Authority) -> Result<(), Failure> {
    let path = out.join(AUTHORITIES);
    if path.exists() && !files::certificates(&path)?.contains(&authority.certificate) {
        return Err(invalid(&path, "belongs to another authority"));
    }
    Ok(())
}

/// True if the holder has just such a certificate already, so that scripts can repeat the command.
fn is_there(holder: &Holder, out: &Path, authority: &Authority) -> Result<bool, Failure> {
    let (path, key) = holder.paths(out);
    if !path.exists() && !key.exists() {
        return Ok(false);
    }

    let refusal = |path: &Path, reason: &str| {
        invalid(
            path,
            format!("{reason}: replace it with --renew, or name another folder with --out"),
        )
    };
    if !path.exists() || !key.exists() {
        return Err(refusal(
            if key.exists() { &key } else { &path },
            "exists without its other half",
        ));
    }
    let present = described(&path)?;
    present.check_time().map_err(|reason| refusal(&path, &reason))?;
    if !holder.is_named_in(&present) || present.issuer != authority.description.subject {
        return Err(refusal(&path, "exists, with other names or from another authority"));
    }

    let end = present.end.to_datetime().date();
    print_line(&format!("{}: {holder}, until {end} (unchanged)", path.display()));
    Ok(true)
}
