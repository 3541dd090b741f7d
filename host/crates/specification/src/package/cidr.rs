//! The package `pravo.dev/cidr`: the address arithmetic of Terraform's `cidrsubnet`, `cidrsubnets`,
//! `cidrhost` and `cidrnetmask`.

use num_bigint::BigInt;
use pravo_cue::builtin::{Code, Failure, Function, Host, Package, Parameter};
use pravo_cue::{Kinds, Value};
use pravo_terraform::hcl::network::Network;

const PREFIX: Parameter = Parameter::new(Kinds::STRING);
/// Not `int`, because a division in CUE always yields a float.
const NUMBER: Parameter = Parameter::new(Kinds::NUMBER);
const LIST: Parameter = Parameter::new(Kinds::LIST);

/// The largest exponent of a float that is expanded to its digits. No address has that many.
const LARGEST_EXPONENT: u64 = 100;

pub(super) static CIDR: Package = Package {
    path: "pravo.dev/cidr",
    functions: &[
        function("Host", &[PREFIX, NUMBER], Kinds::STRING, host),
        function("Netmask", &[PREFIX], Kinds::STRING, netmask),
        function("Subnet", &[PREFIX, NUMBER, NUMBER], Kinds::STRING, subnet),
        function("Subnets", &[PREFIX, LIST], Kinds::LIST, subnets),
    ],
    source: "",
};

pub(super) const fn function(
    name: &'static str,
    parameters: &'static [Parameter],
    result: Kinds,
    code: Code,
) -> Function {
    Function {
        name,
        parameters,
        result,
        validator: false,
        code,
    }
}

fn host(arguments: &[Value], _: &mut dyn Host) -> Result<Value, Failure> {
    let address = prefix(arguments)?.host(&integer(arguments.get(1), "the host number")?)?;
    Ok(Value::string(address.to_string()))
}

fn netmask(arguments: &[Value], _: &mut dyn Host) -> Result<Value, Failure> {
    Ok(Value::string(prefix(arguments)?.netmask()?.to_string()))
}

fn subnet(arguments: &[Value], _: &mut dyn Host) -> Result<Value, Failure> {
    let subnet = prefix(arguments)?.subnet(
        &new_bits(arguments.get(1))?,
        &integer(arguments.get(2), "the subnet number")?,
    )?;
    Ok(Value::string(subnet.to_string()))
}

fn subnets(arguments: &[Value], _: &mut dyn Host) -> Result<Value, Failure> {
    let Some(Value::List(sizes)) = arguments.get(1) else {
        return Err(Failure::eval("the numbers of new bits must be a list"));
    };
    let sizes: Vec<BigInt> = sizes
        .iter()
        .map(|size| new_bits(Some(size)))
        .collect::<Result<_, _>>()?;
    Ok(Value::List(
        prefix(arguments)?
            .subnets(&sizes)?
            .iter()
            .map(|subnet| Value::string(subnet.to_string()))
            .collect(),
    ))
}

fn prefix(arguments: &[Value]) -> Result<Network, Failure> {
    arguments
        .first()
        .and_then(Value::as_str)
        .unwrap_or_default()
        .parse()
}

fn new_bits(argument: Option<&Value>) -> Result<BigInt, Failure> {
    integer(argument, "the number of new bits")
}

/// An integer, or a float without a fraction.
fn integer(argument: Option<&Value>, name: &str) -> Result<BigInt, Failure> {
    let not_whole = || Failure::eval(format!("{name} must be a whole number"));
    let Some(Value::Number(number)) = argument else {
        return Err(not_whole());
    };
    let decimal = number.to_decimal().ok_or_else(not_whole)?;
    if number.bits() > 256 || decimal.fractional_digit_count().unsigned_abs() > LARGEST_EXPONENT {
        return Err(Failure::eval(format!("{name} has too many digits")));
    }
    if decimal.is_integer() {
        Ok(decimal.with_scale(0).into_bigint_and_scale().0)
    } else {
        Err(not_whole())
    }
}
