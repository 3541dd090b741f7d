//! Functions on IP networks: [`Network`], with Terraform's exceptions.

use num_bigint::BigInt;
use num_traits::Signed;
use pravo_cue_library::builtin::Failure as Reason;

use super::arguments::{Arguments, invalid};
use super::signature::{Function, NUMBER, STRING, StaticType, function};
use crate::failure::{Failure, Result};
use crate::host::Revision;
use crate::network::{MOST_NEW_BITS, Network};
use crate::types::Type;
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    function(
        "cidrcontains",
        &[STRING, STRING],
        StaticType::Bool,
        contains,
    ),
    function("cidrhost", &[STRING, NUMBER], StaticType::String, host),
    function("cidrnetmask", &[STRING], StaticType::String, netmask),
    function(
        "cidrsubnet",
        &[STRING, NUMBER, NUMBER],
        StaticType::String,
        subnet,
    ),
    function(
        "cidrsubnets",
        &[STRING],
        StaticType::List(&StaticType::String),
        subnets,
    )
    .rest(NUMBER),
];

fn to_failure(reason: Reason) -> Failure {
    let (Reason::Eval(message) | Reason::Incomplete(message) | Reason::Limit(message)) = reason;
    Failure::new(message)
}

/// Parses the first argument as a network, in any notation.
fn any_network(args: &Arguments<'_>) -> Result<Network> {
    args.text(0)?
        .parse()
        .map_err(|reason| to_failure(reason).in_argument(0))
}

/// Parses the first argument as a network. Refuses an IPv4 network that is written as IPv6, for
/// which Terraform gets only the first address right.
fn network(args: &Arguments<'_>) -> Result<Network> {
    let network = any_network(args)?;
    if network.first_address().is_ipv4() && args.text(0)?.contains(':') {
        return Err(Failure::unsupported(
            "an IPv4 network in IPv6 notation is not supported; write it as IPv4",
        ));
    }
    Ok(network)
}

fn integer_argument(args: &Arguments<'_>, index: usize) -> Result<BigInt> {
    args.number(index)?
        .to_integer()
        .ok_or_else(|| invalid(index, "it must be a whole number"))
}

fn text(value: impl std::fmt::Display) -> Value {
    Value::string(value.to_string())
}

/// OpenTofu's function, whose second argument is an address or a network.
fn contains(args: &Arguments<'_>) -> Result<Value> {
    let outer = any_network(args)?;
    let text = args.text(1)?;
    let inner = if text.contains('/') {
        text.parse()
            .map_err(|reason| to_failure(reason).in_argument(1))?
    } else {
        Network::of_address(text)
            .ok_or_else(|| invalid(1, "it is neither an IP address nor in CIDR notation"))?
    };
    if outer.first_address().is_ipv4() != inner.first_address().is_ipv4() {
        return Err(invalid(1, "IPv4 and IPv6 addresses cannot be compared"));
    }
    Ok(outer.contains(inner).into())
}

/// `cidrhost(network, number)`. Number 0 also accepts an IPv4 network in IPv6 notation, since that
/// is the one address that Terraform gets right for it.
fn host(args: &Arguments<'_>) -> Result<Value> {
    let number = integer_argument(args, 1)?;
    let network = if number == BigInt::ZERO {
        any_network(args)?
    } else {
        network(args)?
    };
    network.host(&number).map(text).map_err(to_failure)
}

fn netmask(args: &Arguments<'_>) -> Result<Value> {
    network(args)?.netmask().map(text).map_err(to_failure)
}

/// `cidrsubnet(network, new_bits, number)`.
fn subnet(args: &Arguments<'_>) -> Result<Value> {
    let network = network(args)?;
    let new_bits = integer_argument(args, 1)?;
    let number = integer_argument(args, 2)?;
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
        .map_err(to_failure)
}

/// `cidrsubnets(network, new_bits…)`.
///
/// Each subnet may add at most 32 bits, unless the followed release allows more. The host is asked
/// only if that matters, because asking prevents the reuse of the result.
fn subnets(args: &Arguments<'_>) -> Result<Value> {
    let network = network(args)?;
    let sizes: Vec<BigInt> = (1..args.values.len())
        .map(|index| integer_argument(args, index))
        .collect::<Result<_>>()?;
    if network.first_address().is_unspecified() && !sizes.is_empty() {
        return Err(invalid(
            0,
            "a network that starts at the address zero cannot be divided; `cidrsubnet` can do that",
        ));
    }
    let is_wide = sizes.iter().any(|size| *size > MOST_NEW_BITS.into())
        && args.evaluator.has(Revision::WideSubnets);
    let most = if is_wide { u128::BITS } else { MOST_NEW_BITS };
    let subnets = network.subnets_up_to(most, &sizes).map_err(to_failure)?;
    Ok(Value::list(
        Type::String,
        subnets.into_iter().map(text).collect(),
    ))
}
