//! IPv4 and IPv6 networks, and the subnets and hosts in them, for Terraform's functions and for
//! `pravo.dev/cidr`.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

use num_bigint::{BigInt, Sign};
use pravo_cue_library::builtin::Failure;

/// The most bits that [`Network::subnets`] adds, as in Terraform.
pub(crate) const MOST_NEW_BITS: u32 = 32;

/// The length of `::ffff:0:0/96`, which maps the IPv4 addresses into IPv6.
const MAPPED: u32 = 96;

/// A network without host bits. An IPv4 network is kept in its IPv4-mapped form, so that both
/// families share the arithmetic.
#[derive(Clone, Copy, Debug)]
pub struct Network {
    first: u128,
    length: u32,
}

impl Network {
    /// The subnet with this number, among those whose prefixes are `new_bits` longer.
    pub fn subnet(self, new_bits: &BigInt, number: &BigInt) -> Result<Self, Failure> {
        let new_bits = self.check_new_bits(new_bits)?;
        let length = self.length + new_bits;
        let last = ones(new_bits);
        match u128::try_from(number) {
            Ok(number) if number <= last => Ok(Self {
                first: self.first | number.checked_shl(128 - length).unwrap_or(0),
                length,
            }),
            _ => Err(Failure::eval(format!(
                "{self} has no subnet {number}: its /{} subnets are numbered from 0 to {last}",
                self.written_length() + new_bits
            ))),
        }
    }

    /// Consecutive subnets, each of which starts at the next multiple of its size.
    pub fn subnets(self, sizes: &[BigInt]) -> Result<Vec<Self>, Failure> {
        self.subnets_up_to(MOST_NEW_BITS, sizes)
    }

    /// Like [`Network::subnets`], where each of `sizes` may add at most `most` bits to the prefix.
    ///
    /// Each later subnet starts after the previous one's last address, rounded up to a multiple of
    /// its own size. Gaps that this leaves are never filled, so appending a size cannot move an
    /// earlier subnet.
    pub(crate) fn subnets_up_to(self, most: u32, sizes: &[BigInt]) -> Result<Vec<Self>, Failure> {
        let mut subnets: Vec<Self> = Vec::new();
        for size in sizes {
            let new_bits = self.check_new_bits(size)?;
            if !(1..=most).contains(&new_bits) {
                return Err(Failure::eval(format!(
                    "each subnet must add from 1 to {most} bits, not {new_bits}; Subnet \
                     has no such limit"
                )));
            }
            let length = self.length + new_bits;
            let Some(previous) = subnets.last() else {
                subnets.push(Self { length, ..self });
                continue;
            };
            let first = (previous.last() | ones(128 - length))
                .checked_add(1)
                .filter(|first| *first <= self.last())
                .ok_or_else(|| {
                    Failure::eval(format!(
                        "{self} has no room for a /{} after {previous}; use smaller subnets, or \
                         list the largest first to avoid gaps",
                        self.written_length() + new_bits
                    ))
                })?;
            subnets.push(Self { first, length });
        }
        Ok(subnets)
    }

    /// The address with this number. Negative numbers count from the end, so -1 is the last
    /// address.
    pub fn host(self, number: &BigInt) -> Result<IpAddr, Failure> {
        let last = ones(self.host_bits());
        let count = BigInt::from(last) + 1_u8;
        let offset = if number.sign() == Sign::Minus {
            &count + number
        } else {
            number.clone()
        };
        match u128::try_from(offset) {
            Ok(offset) if offset <= last => Ok(address(self.first | offset)),
            _ => Err(Failure::eval(format!(
                "{self} has no host {number}: its addresses are numbered from 0 to {last}, or \
                 from -{count} to -1 to count from the end"
            ))),
        }
    }

    pub fn netmask(self) -> Result<Ipv4Addr, Failure> {
        match address(self.first) {
            IpAddr::V4(_) => Ok(Ipv4Addr::from_bits(
                u32::MAX.checked_shl(self.host_bits()).unwrap_or(0),
            )),
            IpAddr::V6(_) => Err(Failure::eval(format!(
                "{self} is an IPv6 network, which has a prefix length instead of a netmask"
            ))),
        }
    }

    /// Checks that the prefix can be made `new_bits` longer.
    fn check_new_bits(self, new_bits: &BigInt) -> Result<u32, Failure> {
        let length = self.written_length();
        let most = self.host_bits();
        u32::try_from(new_bits)
            .ok()
            .filter(|new_bits| *new_bits <= most)
            .ok_or_else(|| {
                Failure::eval(format!(
                    "cannot add {new_bits} bits to the prefix of {self}: the number of new bits \
                     is the subnet's prefix length minus {length}, from 0 to {most}"
                ))
            })
    }

    /// The network that has only this address.
    pub(crate) fn of_address(text: &str) -> Option<Self> {
        let first = match without_leading_zeros(text).parse().ok()? {
            IpAddr::V4(address) => address.to_ipv6_mapped().to_bits(),
            IpAddr::V6(address) => address.to_bits(),
        };
        Some(Self { first, length: 128 })
    }

    pub(crate) fn contains(self, other: Self) -> bool {
        self.first <= other.first && other.last() <= self.last()
    }

    pub(crate) fn first_address(self) -> IpAddr {
        address(self.first)
    }

    fn host_bits(self) -> u32 {
        128 - self.length
    }

    fn last(self) -> u128 {
        self.first | ones(self.host_bits())
    }

    /// The prefix length in the network's own family.
    pub(crate) fn written_length(self) -> u32 {
        if address(self.first).is_ipv4() {
            self.length.saturating_sub(MAPPED)
        } else {
            self.length
        }
    }
}

impl FromStr for Network {
    type Err = Failure;

    fn from_str(text: &str) -> Result<Self, Failure> {
        let invalid = |why: &str| {
            let shown: String = text.chars().take(60).collect();
            Failure::eval(format!(
                "{shown:?} is not in CIDR notation, such as \"10.0.0.0/16\" or \"fd00::/56\": \
                 {why}"
            ))
        };
        let (address, length) = text
            .split_once('/')
            .ok_or_else(|| invalid("the prefix length is missing"))?;
        let (bits, longest) = match without_leading_zeros(address)
            .parse()
            .map_err(|_| invalid("the address is invalid"))?
        {
            IpAddr::V4(address) => (address.to_ipv6_mapped().to_bits(), 32),
            IpAddr::V6(address) => (address.to_bits(), 128),
        };
        let length = length
            .parse::<u32>()
            .ok()
            .filter(|parsed| *parsed <= longest && !length.starts_with('+'));
        let host_bits = longest
            - length.ok_or_else(|| {
                invalid(&format!(
                    "the prefix length must be a number from 0 to {longest}"
                ))
            })?;
        Ok(Self {
            first: bits & !ones(host_bits),
            length: 128 - host_bits,
        })
    }
}

impl fmt::Display for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", address(self.first), self.written_length())
    }
}

fn address(bits: u128) -> IpAddr {
    Ipv6Addr::from_bits(bits).to_canonical()
}

/// The number whose lowest `count` bits are set.
fn ones(count: u32) -> u128 {
    u128::MAX.checked_shr(128 - count).unwrap_or(0)
}

/// Terraform reads `010` as ten, whereas the standard library rejects it.
fn without_leading_zeros(address: &str) -> String {
    let trimmed = address.split_inclusive(['.', ':']).map(|mut part| {
        while let Some(rest) = part
            .strip_prefix('0')
            .filter(|rest| rest.starts_with(|next: char| next.is_ascii_hexdigit()))
        {
            part = rest;
        }
        part
    });
    trimmed.collect()
}
