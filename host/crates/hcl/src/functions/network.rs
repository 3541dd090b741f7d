//! Functions on IP networks.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use num_bigint::BigInt;
use num_traits::{Signed, ToPrimitive};

use super::arguments::{Arguments, invalid};
use super::signature::{Function, Kind, NUMBER, STRING, function};
use crate::failure::{Failure, Result, quoted};
use crate::types::Type;
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    function("cidrhost", &[STRING, NUMBER], Kind::String, host),
    function("cidrnetmask", &[STRING], Kind::String, netmask),
    function(
        "cidrsubnet",
        &[STRING, NUMBER, NUMBER],
        Kind::String,
        subnet,
    ),
    function("cidrsubnets", &[STRING], Kind::List(&Kind::String), subnets).rest(NUMBER),
];

struct Network {
    /// 32 or 128.
    bits: u32,
    length: u32,
    first: BigInt,
}

/// Leading zeros are allowed, and do not mean octal.
fn decimal(text: &str) -> Option<u8> {
    text.parse().ok().filter(|_| !text.starts_with('+'))
}

fn without_padding(address: &str) -> String {
    let parts = address.split_inclusive([':', '.']).map(|mut part| {
        while let Some(rest) = part
            .strip_prefix('0')
            .filter(|rest| rest.starts_with(|c: char| c.is_ascii_hexdigit()))
        {
            part = rest;
        }
        part
    });
    parts.collect()
}

impl Network {
    fn parse(text: &str) -> Option<Self> {
        let (address, length) = text.split_once('/')?;
        let (bits, address) = if address.contains(':') {
            (
                128,
                without_padding(address).parse::<Ipv6Addr>().ok()?.to_bits(),
            )
        } else {
            (
                32,
                u32::from_be_bytes(
                    address
                        .split('.')
                        .map(decimal)
                        .collect::<Option<Vec<_>>>()?
                        .try_into()
                        .ok()?,
                )
                .into(),
            )
        };
        let length = decimal(length)
            .map(u32::from)
            .filter(|length| *length <= bits)?;
        Some(Self {
            bits,
            length,
            first: BigInt::from(address) >> (bits - length) << (bits - length),
        })
    }

    /// In an IPv4 network that is written as IPv6, Terraform gets only the first address right.
    fn unmapped(self) -> Result<Self> {
        if &self.first >> 32 == BigInt::from(0xffff) {
            return Err(Failure::unsupported(
                "an IPv4 network in IPv6 notation is not supported; write it as IPv4",
            ));
        }
        Ok(self)
    }

    fn of(a: &Arguments<'_>) -> Result<Self> {
        let text = a.text(0)?;
        Self::parse(text).ok_or_else(|| {
            invalid(
                0,
                format!("{} is not a network like \"10.0.0.0/16\"", quoted(text)),
            )
        })
    }

    /// How many addresses a network with a prefix of `length` has.
    fn size(&self, length: u32) -> BigInt {
        BigInt::from(1) << (self.bits - length)
    }

    /// The length of the prefix after adding the argument at `index`.
    fn extended(&self, a: &Arguments<'_>, index: usize) -> Result<u32> {
        let length = u32::try_from(a.integer(index)?.saturating_add(self.length.into()))
            .ok()
            .filter(|length| *length <= self.bits);
        length.ok_or_else(|| {
            invalid(
                index,
                format!(
                    "a prefix of {} bits can be extended by at most {}",
                    self.length,
                    self.bits - self.length
                ),
            )
        })
    }

    /// `None` if the network is not that large.
    fn address(&self, offset: &BigInt) -> Option<IpAddr> {
        let address = (!offset.is_negative() && *offset < self.size(self.length))
            .then(|| &self.first + offset)?;
        Some(if self.bits == 32 {
            Ipv4Addr::from_bits(address.to_u32()?).into()
        } else {
            Ipv6Addr::from_bits(address.to_u128()?).to_canonical()
        })
    }

    fn subnet(&self, offset: &BigInt, length: u32) -> Option<Value> {
        self.address(offset)
            .map(|address| Value::string(format!("{address}/{length}")))
    }
}

fn whole(a: &Arguments<'_>, index: usize) -> Result<BigInt> {
    a.number(index)?
        .to_integer()
        .ok_or_else(|| invalid(index, "it must be a whole number"))
}

/// A negative number counts from the end.
fn host(a: &Arguments<'_>) -> Result<Value> {
    let (network, number) = (Network::of(a)?, whole(a, 1)?);
    let network = if number == BigInt::ZERO {
        network
    } else {
        network.unmapped()?
    };
    let size = network.size(network.length);
    let address = network.address(&if number.is_negative() {
        &size + number
    } else {
        number
    });
    address
        .map(|address| Value::string(address.to_string()))
        .ok_or_else(|| invalid(1, format!("the network has only {size} addresses")))
}

fn netmask(a: &Arguments<'_>) -> Result<Value> {
    match Network::of(a)?.unmapped()? {
        Network {
            bits: 32, length, ..
        } => Ok(Value::string(
            Ipv4Addr::from_bits(u32::MAX.unbounded_shl(32 - length)).to_string(),
        )),
        _ => Err(invalid(0, "only an IPv4 network has a netmask")),
    }
}

fn subnet(a: &Arguments<'_>) -> Result<Value> {
    let network = Network::of(a)?.unmapped()?;
    let length = network.extended(a, 1)?;
    // Terraform gives an address outside the network.
    if whole(a, 2)?.is_negative() {
        return Err(Failure::unsupported(
            "the number of a subnet must not be negative",
        ));
    }
    let missing = || {
        invalid(
            2,
            format!("there is no subnet of this number with a prefix of {length} bits"),
        )
    };
    network
        .subnet(&(whole(a, 2)? * network.size(length)), length)
        .ok_or_else(missing)
}

/// Each subnet starts at the first multiple of its size that is free.
fn subnets(a: &Arguments<'_>) -> Result<Value> {
    let network = Network::of(a)?.unmapped()?;
    let (mut subnets, mut free) = (Vec::new(), BigInt::ZERO);
    for index in 1..a.values.len() {
        if !(1..=32).contains(&a.integer(index)?) {
            return Err(invalid(index, "it must be from 1 to 32"));
        }
        if network.first == BigInt::ZERO {
            return Err(invalid(
                0,
                "a network that starts at the address zero cannot be divided; `cidrsubnet` can do \
                 that",
            ));
        }
        let length = network.extended(a, index)?;
        let size = network.size(length);
        let start = (free + &size - 1) / &size * &size;
        subnets.push(
            network
                .subnet(&start, length)
                .ok_or_else(|| invalid(index, "the network has no room left for this subnet"))?,
        );
        free = start + size;
    }
    Ok(Value::list(Type::String, subnets))
}
