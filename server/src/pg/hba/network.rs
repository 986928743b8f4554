//! The addresses that a rule is for.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::pg) enum Network {
    All,
    /// Both are of the same family.
    Masked {
        address: IpAddr,
        mask: IpAddr,
    },
}

impl Network {
    /// Reads `all` or `address/bits`.
    pub(in crate::pg) fn parse(text: &str) -> Result<Network, String> {
        if text == "all" {
            return Ok(Network::All);
        }
        let (address, bits) = text.split_once('/').unwrap_or((text, ""));
        let address = parse_address(address)?;

        let mask = match (address, bits.parse::<u32>()) {
            (IpAddr::V4(_), Ok(bits @ ..=32)) => {
                Ipv4Addr::from_bits(u32::MAX.unbounded_shl(32 - bits)).into()
            }
            (IpAddr::V6(_), Ok(bits @ ..=128)) => {
                Ipv6Addr::from_bits(u128::MAX.unbounded_shl(128 - bits)).into()
            }
            _ => return Err(format!("invalid CIDR mask in address \"{text}\"")),
        };
        Ok(Network::Masked { address, mask })
    }

    /// An address with a mask in a field of its own.
    pub(super) fn with_mask(address: IpAddr, mask: &str) -> Result<Network, String> {
        let mask: IpAddr = mask.parse().map_err(|_| format!("invalid IP mask \"{mask}\""))?;
        match address.is_ipv4() == mask.is_ipv4() {
            true => Ok(Network::Masked { address, mask }),
            false => Err("IP address and mask do not match".into()),
        }
    }

    pub(in crate::pg) fn contains(self, peer: IpAddr) -> bool {
        let Network::Masked { address, mask } = self else { return true };

        // An IPv4 client may appear as `::ffff:10.0.0.1`.
        match (peer.to_canonical(), address, mask) {
            (IpAddr::V4(peer), IpAddr::V4(address), IpAddr::V4(mask)) => {
                peer & mask == address & mask
            }
            (IpAddr::V6(peer), IpAddr::V6(address), IpAddr::V6(mask)) => {
                peer & mask == address & mask
            }
            _ => false,
        }
    }
}

pub(super) fn parse_address(text: &str) -> Result<IpAddr, String> {
    match text.parse::<IpAddr>() {
        Ok(address) if address == address.to_canonical() => Ok(address),
        // No client would match it.
        Ok(_) => Err(format!("\"{text}\" must be written as an IPv4 address")),
        Err(_) => Err(format!(
            "\"{text}\" is no IP address; host names, samehost and samenet are not supported"
        )),
    }
}
