//! `net`: addresses, hosts and URLs, as text only; nothing is looked up.

mod address;
mod host;
mod url;

use std::cmp::Ordering;
use std::sync::Arc;

use super::arguments::{
    self as args, ANY, INT, Result, STRING, boolean, function, int, string, strings,
};
use crate::builtin::{Failure, Function, Host, Package};
use crate::{Kinds, Value};
use address::{Address, Cidr};

const FUNCTIONS: &[Function] = &[
    function("AbsURL", &[STRING], Kinds::BOOL, |arguments, _| {
        if url::check(args::text(arguments, 0)?)? {
            boolean(true)
        } else {
            Err(Failure::eval("URL is not absolute"))
        }
    }),
    function(
        "AddIP",
        &[ANY, INT],
        Kinds::STRING,
        |arguments, _| match Cidr::of(args::value(arguments, 0)?) {
            Ok(block) => string(
                block
                    .with(block.address.add(&args::big(arguments, 1)?)?)
                    .to_string(),
            ),
            Err(_) => string(
                address(arguments, 0)?
                    .add(&args::big(arguments, 1)?)?
                    .to_string(),
            ),
        },
    ),
    function("AddIPCIDR", &[ANY, INT], Kinds::STRING, |arguments, _| {
        let block = Cidr::of(args::value(arguments, 0)?)?;
        let offset = args::big(arguments, 1)? << block.host_bits();
        string(block.with(block.address.add(&offset)?).to_string())
    }),
    function("CompareIP", &[ANY, ANY], Kinds::INT, |arguments, _| {
        int(
            match address(arguments, 0)?.order(&address(arguments, 1)?) {
                Ordering::Less => -1,
                Ordering::Equal => 0,
                Ordering::Greater => 1,
            },
        )
    }),
    function("FQDN", &[STRING], Kinds::BOOL, |arguments, _| {
        boolean(host::is_domain(args::text(arguments, 0)?))
    }),
    function("GlobalUnicastIP", &[ANY], Kinds::BOOL, |arguments, _| {
        boolean(address(arguments, 0)?.is_global_unicast())
    }),
    function("IP", &[ANY], Kinds::BOOL, |arguments, _| {
        address(arguments, 0).and_then(|_| boolean(true))
    }),
    function("IPCIDR", &[ANY], Kinds::BOOL, |arguments, _| {
        Cidr::of(args::value(arguments, 0)?).and_then(|_| boolean(true))
    }),
    function("IPString", &[ANY], Kinds::STRING, |arguments, _| {
        string(address(arguments, 0)?.to_string())
    }),
    function("IPv4", &[ANY], Kinds::BOOL, |arguments, _| {
        boolean(address(arguments, 0)?.is_v4())
    }),
    function("IPv6", &[ANY], Kinds::BOOL, |arguments, _| {
        boolean(!address(arguments, 0)?.is_v4())
    }),
    function("InCIDR", &[ANY, ANY], Kinds::BOOL, |arguments, _| {
        let address = address(arguments, 0)?;
        boolean(Cidr::of(args::value(arguments, 1)?)?.contains(&address))
    }),
    function(
        "InterfaceLocalMulticastIP",
        &[ANY],
        Kinds::BOOL,
        |arguments, _| boolean(address(arguments, 0)?.is_interface_local_multicast()),
    ),
    function("JoinHostPort", &[ANY, ANY], Kinds::STRING, host::join),
    function(
        "LinkLocalMulticastIP",
        &[ANY],
        Kinds::BOOL,
        |arguments, _| boolean(address(arguments, 0)?.is_link_local_multicast()),
    ),
    function("LinkLocalUnicastIP", &[ANY], Kinds::BOOL, |arguments, _| {
        boolean(address(arguments, 0)?.is_link_local_unicast())
    }),
    function("LoopbackIP", &[ANY], Kinds::BOOL, |arguments, _| {
        boolean(address(arguments, 0)?.is_loopback())
    }),
    function("MulticastIP", &[ANY], Kinds::BOOL, |arguments, _| {
        boolean(address(arguments, 0)?.is_multicast())
    }),
    function("ParseCIDR", &[STRING], Kinds::STRUCT, parse_cidr),
    function("ParseIP", &[STRING], Kinds::LIST, |arguments, _| {
        let text = args::text(arguments, 0)?;
        let parsed = Address::parse(text)
            .map_err(|_| Failure::eval(format!("invalid IP address {text:?}")))?;
        list(&parsed.bytes())
    }),
    function("PathEscape", &[STRING], Kinds::STRING, |arguments, _| {
        string(url::escape(
            args::text(arguments, 0)?,
            url::UrlComponent::Path,
        ))
    }),
    function("PathUnescape", &[STRING], Kinds::STRING, |arguments, _| {
        string(url::unescape(
            args::text(arguments, 0)?,
            url::UrlComponent::Path,
        )?)
    }),
    function("QueryEscape", &[STRING], Kinds::STRING, |arguments, _| {
        string(url::escape(
            args::text(arguments, 0)?,
            url::UrlComponent::Query,
        ))
    }),
    function("QueryUnescape", &[STRING], Kinds::STRING, |arguments, _| {
        string(url::unescape(
            args::text(arguments, 0)?,
            url::UrlComponent::Query,
        )?)
    }),
    function("SplitHostPort", &[STRING], Kinds::LIST, |arguments, _| {
        let (host, port) = host::split(args::text(arguments, 0)?)?;
        strings([host, port])
    }),
    function("ToIP16", &[ANY], Kinds::LIST, |arguments, _| {
        list(&address(arguments, 0)?.bytes_of_v6())
    }),
    function("ToIP4", &[ANY], Kinds::LIST, |arguments, _| {
        let address = address(arguments, 0)?;
        if address.is_v4() {
            list(&address.bytes())
        } else {
            Err(Failure::eval(format!(
                "cannot convert \"{address}\" to IPv4"
            )))
        }
    }),
    function("URL", &[STRING], Kinds::BOOL, |arguments, _| {
        url::check(args::text(arguments, 0)?).and_then(|_| boolean(true))
    }),
    function("UnspecifiedIP", &[ANY], Kinds::BOOL, |arguments, _| {
        boolean(address(arguments, 0)?.is_unspecified())
    }),
];

pub(super) static NET: Package = Package {
    path: "net",
    functions: FUNCTIONS,
    source: "IPv4len: 4\nIPv6len: 16\n",
};

pub(super) fn escape_query(text: &str) -> String {
    url::escape(text, url::UrlComponent::Query)
}

fn address(arguments: &[Value], index: usize) -> Result<Address> {
    Address::of(args::value(arguments, index)?)
}

fn list(bytes: &[u8]) -> Result {
    Ok(Value::List(
        bytes
            .iter()
            .map(|byte| Value::integer(i64::from(*byte)))
            .collect(),
    ))
}

/// `ParseCIDR`: the mask, prefix length, network address and, for IPv4, broadcast address.
fn parse_cidr(arguments: &[Value], _: &mut dyn Host) -> Result {
    let block = Cidr::parse(args::text(arguments, 0)?)?;
    let mut fields = vec![
        (
            Arc::from("prefix_mask"),
            Value::string(block.mask().to_string()),
        ),
        (
            Arc::from("prefix_len"),
            Value::integer(i64::from(block.bits)),
        ),
        (
            Arc::from("prefix_addr"),
            Value::string(block.first().to_string()),
        ),
    ];
    if block.address.is_v4() {
        fields.push((
            Arc::from("broadcast_addr"),
            Value::string(block.last().to_string()),
        ));
    }
    Ok(Value::Struct(fields))
}
