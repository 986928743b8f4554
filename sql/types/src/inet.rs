//! `inet` and `cidr`: an internet address with the length of its network's prefix.
//!
//! The value is kept as bytes that sort as the type does: family, the network's address, the length
//! of the prefix, the whole address.

use crate::oid::{self, Oid};
use crate::{SqlError, SqlResult, binary, sqlstate};
use std::net::IpAddr;

/// PostgreSQL's numbers for IPv4 and IPv6.
const FAMILIES: [u8; 2] = [2, 3];

/// An address taken apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Inet {
    pub address: IpAddr,
    /// Bits of the prefix.
    pub bits: u8,
}

impl Inet {
    /// Bits of a whole address.
    pub fn bits_max(&self) -> u8 {
        if self.address.is_ipv4() { 32 } else { 128 }
    }

    /// The address with all bits behind the prefix zero.
    pub fn network(&self) -> Inet {
        let mut octets = octets(self.address);
        for (at, octet) in octets.iter_mut().enumerate() {
            let kept = usize::from(self.bits).saturating_sub(8 * at).min(8);
            *octet &= (0xff00u16 >> kept) as u8;
        }
        Inet { address: from_octets(&octets).unwrap_or(self.address), bits: self.bits }
    }

    /// Whether another address or network lies in this network.
    pub fn contains(&self, other: &Inet) -> bool {
        self.bits <= other.bits
            && self.address.is_ipv4() == other.address.is_ipv4()
            && self.network().address == Inet { bits: self.bits, ..*other }.network().address
    }

    /// As it is stored.
    pub fn to_bytes(self) -> Vec<u8> {
        let mut out = vec![FAMILIES[usize::from(self.address.is_ipv6())]];

        // PostgreSQL orders by network, then by its length, then by address.
        out.extend(octets(self.network().address));
        out.push(self.bits);
        out.extend(octets(self.address));
        out
    }

    /// From the stored form.
    pub fn from_bytes(bytes: &[u8]) -> Option<Inet> {
        let length = bytes.len().checked_sub(2)? / 2;
        let address = from_octets(bytes.get(2 + length..)?)?;
        Some(Inet { address, bits: *bytes.get(1 + length)? })
    }

    /// The text form; the prefix is left out where it is the whole address, unless it is wanted.
    pub fn show(&self, with_bits: bool) -> String {
        let address = match self.address {
            // Behind six zeros PostgreSQL shows an IPv4 address.
            IpAddr::V6(address) if matches!(address.segments(), [0, 0, 0, 0, 0, 0, high, _] if high != 0) =>
            {
                let [.., a, b, c, d] = address.octets();
                format!("::{a}.{b}.{c}.{d}")
            }
            address => address.to_string(),
        };

        match with_bits || self.bits < self.bits_max() {
            true => format!("{address}/{}", self.bits),
            false => address,
        }
    }
}

fn octets(address: IpAddr) -> Vec<u8> {
    match address {
        IpAddr::V4(address) => address.octets().to_vec(),
        IpAddr::V6(address) => address.octets().to_vec(),
    }
}

fn from_octets(octets: &[u8]) -> Option<IpAddr> {
    let v4 = || <[u8; 4]>::try_from(octets).ok().map(IpAddr::from);
    v4().or_else(|| <[u8; 16]>::try_from(octets).ok().map(IpAddr::from))
}

/// The octets of an IPv4 address, of which the last ones may be missing.
fn parse_ipv4(text: &str) -> Option<Vec<u8>> {
    let number = |part: &str| {
        let is_number = !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
        part.parse::<u8>().ok().filter(|_| is_number)
    };
    let octets: Option<Vec<u8>> = text.split('.').map(number).collect();
    octets.filter(|octets| octets.len() <= 4)
}

/// The prefix that a network has by its class if none is given.
fn class_bits(octets: &[u8]) -> u8 {
    let given = 8 * octets.len() as u8;
    match octets.first().copied().unwrap_or(0) {
        240.. => 32,
        224 if given == 8 => 4,
        192..224 => given.max(24),
        128..192 => given.max(16),
        _ => given.max(8),
    }
}

pub(crate) fn parse(input: &str, type_oid: Oid) -> SqlResult<Vec<u8>> {
    let is_network = type_oid == oid::CIDR;
    let invalid = || SqlError::invalid_text(if is_network { "cidr" } else { "inet" }, input);
    let (address, bits) = match input.split_once('/') {
        Some((address, bits)) if !bits.is_empty() && bits.bytes().all(|b| b.is_ascii_digit()) => {
            (address, Some(bits.parse::<u8>().map_err(|_| invalid())?))
        }
        Some(_) => return Err(invalid()),
        None => (input, None),
    };

    let found = if address.contains(':') {
        let address = IpAddr::V6(address.parse().map_err(|_| invalid())?);
        Inet { address, bits: bits.unwrap_or(128) }
    } else {
        read_ipv4(address, bits, is_network).ok_or_else(invalid)?
    };

    if found.bits > found.bits_max() {
        return Err(invalid());
    }

    // `inet` keeps the bits of the host, but `cidr` is only a network.
    if is_network && found.network() != found {
        return Err(SqlError::new(
            sqlstate::INVALID_TEXT_REPRESENTATION,
            format!("invalid cidr value: \"{input}\""),
        )
        .with_detail("Value has bits set to right of mask."));
    }
    Ok(found.to_bytes())
}

fn read_ipv4(address: &str, bits: Option<u8>, is_network: bool) -> Option<Inet> {
    let mut octets = parse_ipv4(address)?;
    let bits = match bits {
        Some(bits) => bits,
        // `cidr '10'` is `10.0.0.0/8`, as class A had it.
        None if is_network => class_bits(&octets),
        None if octets.len() == 4 => 32,
        None => return None,
    };
    // An address must reach as far as its prefix; a network is filled up.
    if !is_network && usize::from(bits / 8) > octets.len() {
        return None;
    }
    octets.resize(4, 0);
    Some(Inet { address: from_octets(&octets)?, bits })
}

pub(crate) fn format(bytes: &[u8], type_oid: Oid, out: &mut String) {
    if let Some(found) = Inet::from_bytes(bytes) {
        out.push_str(&found.show(type_oid == oid::CIDR));
    }
}

/// Family, bits, whether it is a `cidr`, the number of octets, the octets.
pub(crate) fn decode(input: &[u8], type_oid: Oid) -> SqlResult<Vec<u8>> {
    let [family, bits, _, length, octets @ ..] = input else { return Err(binary::short()) };
    let address = from_octets(octets).filter(|address| {
        usize::from(*length) == octets.len()
            && *family == FAMILIES[usize::from(address.is_ipv6())]
            && usize::from(*bits) <= 8 * octets.len()
    });

    let name = if type_oid == oid::CIDR { "cidr" } else { "inet" };
    let address = address.ok_or_else(|| {
        SqlError::bad_binary(format!("invalid address in external \"{name}\" value"))
    })?;

    let found = Inet { address, bits: *bits };
    if type_oid == oid::CIDR && found.network() != found {
        return Err(SqlError::bad_binary("invalid external \"cidr\" value")
            .with_detail("Value has bits set to right of mask."));
    }
    Ok(found.to_bytes())
}

pub(crate) fn encode(bytes: &[u8], type_oid: Oid, out: &mut Vec<u8>) {
    let Some(found) = Inet::from_bytes(bytes) else { return };
    let octets = octets(found.address);
    out.push(FAMILIES[usize::from(found.address.is_ipv6())]);
    out.push(found.bits);
    out.push(u8::from(type_oid == oid::CIDR));
    out.push(octets.len() as u8);
    out.extend(octets);
}
