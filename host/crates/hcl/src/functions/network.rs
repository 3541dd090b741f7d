//! Functions on IP networks: [`Network`], with Terraform's exceptions.

use num_bigint::BigInt;
use num_traits::Signed;
use pravo_cue_library::builtin::Failure as Reason;

use super::arguments::{Arguments, invalid};
use super::signature::{Function, Kind, NUMBER, STRING, function};
use crate::failure::{Failure, Result};
use crate::host::Revision;
use crate::network::{MOST_NEW_BITS, Network};
use crate::types::Type;
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    function("cidrcontains", &[STRING, STRING], Kind::Bool, contains),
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

fn explain(reason: Reason) -> Failure {
    let (Reason::Eval(message) | Reason::Incomplete(message) | Reason::Limit(message)) = reason;
    Failure::new(message)
}

fn any_network(a: &Arguments<'_>) -> Result<Network> {
    a.text(0)?
        .parse()
        .map_err(|reason| explain(reason).in_argument(0))
}

/// In an IPv4 network that is written as IPv6, Terraform gets only the first address right.
fn network(a: &Arguments<'_>) -> Result<Network> {
    let network = any_network(a)?;
    if network.first_address().is_ipv4() && a.text(0)?.contains(':') {
        return Err(Failure::unsupported(
            "an IPv4 network in IPv6 notation is not supported; write it as IPv4",
        ));
    }
    Ok(network)
}

fn whole(a: &Arguments<'_>, index: usize) -> Result<BigInt> {
    a.number(index)?
        .to_integer()
        .ok_or_else(|| invalid(index, "it must be a whole number"))
}

fn text(value: impl std::fmt::Display) -> Value {
    Value::string(value.to_string())
}

/// OpenTofu's function, whose second argument is an address or a network.
fn contains(a: &Arguments<'_>) -> Result<Value> {
    let outer = any_network(a)?;
    let text = a.text(1)?;
    let inner = if text.contains('/') {
        text.parse()
            .map_err(|reason| explain(reason).in_argument(1))?
    } else {
        Network::of_address(text)
            .ok_or_else(|| invalid(1, "it is neither an IP address nor in CIDR notation"))?
    };
    if outer.first_address().is_ipv4() != inner.first_address().is_ipv4() {
        return Err(invalid(1, "IPv4 and IPv6 addresses cannot be compared"));
    }
    Ok(outer.contains(inner).into())
}

fn host(a: &Arguments<'_>) -> Result<Value> {
    let number = whole(a, 1)?;
    let network = if number == BigInt::ZERO {
        any_network(a)?
    } else {
        network(a)?
    };
    network.host(&number).map(text).map_err(explain)
}

fn netmask(a: &Arguments<'_>) -> Result<Value> {
    network(a)?.netmask().map(text).map_err(explain)
}

fn subnet(a: &Arguments<'_>) -> Result<Value> {
    let network = network(a)?;
    let new_bits = whole(a, 1)?;
    let number = whole(a, 2)?;
    let length = &new_bits + network.written_length();
    // Terraform also shortens a prefix, without clearing the host bits.
    let is_shortened = new_bits.is_negative() && !length.is_negative();
    if is_shortened && number == BigInt::ZERO {
        return Ok(text(format_args!("{}/{length}", network.first_address())));
    }
    // Terraform gives an address outside the network.
    if number.is_negative() && (is_shortened || network.subnet(&new_bits, &BigInt::ZERO).is_ok()) {
        return Err(Failure::unsupported(
            "the number of a subnet must not be negative",
        ));
    }
    network
        .subnet(&new_bits, &number)
        .map(text)
        .map_err(explain)
}

fn subnets(a: &Arguments<'_>) -> Result<Value> {
    let network = network(a)?;
    let sizes: Vec<BigInt> = (1..a.values.len())
        .map(|index| whole(a, index))
        .collect::<Result<_>>()?;
    if network.first_address().is_unspecified() && !sizes.is_empty() {
        return Err(invalid(
            0,
            "a network that starts at the address zero cannot be divided; `cidrsubnet` can do that",
        ));
    }
    let is_wide = sizes.iter().any(|size| *size > MOST_NEW_BITS.into())
        && a.evaluator.has(Revision::WideSubnets);
    let most = if is_wide { u128::BITS } else { MOST_NEW_BITS };
    let subnets = network.subnets_up_to(most, &sizes).map_err(explain)?;
    Ok(Value::list(
        Type::String,
        subnets.into_iter().map(text).collect(),
    ))
}
