//! Hashes, UUIDs and decryption.

use md5::Md5;
use rsa::pkcs1::DecodeRsaPrivateKey;
use rsa::pkcs8::DecodePrivateKey;
use rsa::{Pkcs1v15Encrypt, RsaPrivateKey};
use sha1::Sha1;
use sha2::{Digest, Sha256, Sha512};

use super::arguments::{Arguments, invalid};
use super::encodings::{from_base64, from_utf8, to_base64};
use super::files::contents;
use super::signature::{Function, FunctionReach, NUMBER, STRING, StaticType, function};
use crate::failure::{Failure, Result, fail};
use crate::limits::HASHED_BYTES;
use crate::types::Type;
use crate::value::Value;

/// Enough for a key of 8,192 bits.
const LONGEST_KEY: usize = 8 << 10;

pub(super) const FUNCTIONS: &[Function] = &[
    function("base64sha256", &[STRING], StaticType::String, |args| {
        Ok(to_base64(&Sha256::digest(args.text(0)?)))
    }),
    function("base64sha512", &[STRING], StaticType::String, |args| {
        Ok(to_base64(&Sha512::digest(args.text(0)?)))
    }),
    function("bcrypt", &[STRING], StaticType::String, hash_password).rest(NUMBER),
    function("filebase64sha256", &[STRING], StaticType::String, |args| {
        Ok(to_base64(&Sha256::digest(contents(args, HASHED_BYTES)?)))
    })
    .reaching(FunctionReach::Files),
    function("filebase64sha512", &[STRING], StaticType::String, |args| {
        Ok(to_base64(&Sha512::digest(contents(args, HASHED_BYTES)?)))
    })
    .reaching(FunctionReach::Files),
    function("filemd5", &[STRING], StaticType::String, of_file::<Md5>)
        .reaching(FunctionReach::Files),
    function("filesha1", &[STRING], StaticType::String, of_file::<Sha1>)
        .reaching(FunctionReach::Files),
    function(
        "filesha256",
        &[STRING],
        StaticType::String,
        of_file::<Sha256>,
    )
    .reaching(FunctionReach::Files),
    function(
        "filesha512",
        &[STRING],
        StaticType::String,
        of_file::<Sha512>,
    )
    .reaching(FunctionReach::Files),
    function("md5", &[STRING], StaticType::String, of_text::<Md5>),
    function("rsadecrypt", &[STRING, STRING], StaticType::String, decrypt),
    function("sha1", &[STRING], StaticType::String, of_text::<Sha1>),
    function("sha256", &[STRING], StaticType::String, of_text::<Sha256>),
    function("sha512", &[STRING], StaticType::String, of_text::<Sha512>),
    function("uuid", &[], StaticType::String, |args| {
        Ok(args.host().random().map_or_else(
            || Value::unknown(Type::String),
            |bytes| uuid(u128::from_be_bytes(bytes), 4),
        ))
    }),
    function("uuidv5", &[STRING, STRING], StaticType::String, named_uuid),
];

fn of_text<D: Digest>(args: &Arguments<'_>) -> Result<Value> {
    Ok(Value::string(hex::encode(D::digest(args.text(0)?))))
}

fn of_file<D: Digest>(args: &Arguments<'_>) -> Result<Value> {
    Ok(Value::string(hex::encode(D::digest(contents(
        args,
        HASHED_BYTES,
    )?))))
}

/// `bcrypt(password, cost)`. The result is unknown while the host has no randomness for the salt. A
/// cost that is missing or below 4 means 10.
fn hash_password(args: &Arguments<'_>) -> Result<Value> {
    let Some(salt) = args.host().random() else {
        return Ok(Value::unknown(Type::String));
    };
    let cost = match args.rest(1) {
        [] => 10,
        [_] => match args.integer(1)? {
            ..4 => 10,
            cost @ 4..32 => cost as u32,
            _ => return Err(invalid(1, "the cost is at most 31")),
        },
        _ => return fail("it takes at most 2 arguments"),
    };
    let password = args.text(0)?;
    if password.len() > 72 {
        return Err(invalid(0, "it is longer than 72 bytes"));
    }
    args.budget().spend(500_usize.saturating_mul(1 << cost))?;
    let hash = bcrypt::hash_with_salt(password, cost, salt)
        .map_err(|error| Failure::new(error.to_string()))?;
    Ok(Value::string(
        hash.format_for_version(bcrypt::Version::TwoA),
    ))
}

/// `rsadecrypt(ciphertext, key)`, for a ciphertext in Base64 and a key in PEM.
///
/// The work is charged before the key is parsed, and grows with the square of the key's length. The
/// divisor is only an estimate, and does not affect the result.
fn decrypt(args: &Arguments<'_>) -> Result<Value> {
    let ciphertext = from_base64(args.text(0)?)?;
    let pem = args.text(1)?.trim();
    if pem.len() > LONGEST_KEY {
        return Err(Failure::unsupported("the key is too long"));
    }
    args.budget().spend(pem.len().pow(2) / 32)?;

    // Terraform may read other kinds of private key, so `try` must not catch that failure.
    let key = RsaPrivateKey::from_pkcs1_pem(pem)
        .ok()
        .or_else(|| RsaPrivateKey::from_pkcs8_pem(pem).ok());
    let key = key.ok_or_else(|| Failure {
        is_unsupported: pem.contains("PRIVATE KEY-----"),
        ..invalid(1, "it is not an RSA private key in PKCS #1 or PKCS #8")
    })?;
    from_utf8(
        &key.decrypt(Pkcs1v15Encrypt, &ciphertext)
            .map_err(|_| invalid(0, "it cannot be decrypted with this key"))?,
    )
}

/// Formats `bits` as a UUID, after setting its version and variant fields.
fn uuid(bits: u128, version: u128) -> Value {
    let bits = (bits & !(0xf << 76 | 0b11 << 62)) | version << 76 | 0b10 << 62;
    let field = |shift: u32| (bits >> shift) as u16;
    Value::string(format!(
        "{:08x}-{:04x}-{:04x}-{:04x}-{:012x}",
        bits >> 96,
        field(80),
        field(64),
        field(48),
        bits & 0xffff_ffff_ffff
    ))
}

/// Reads a UUID with hyphens, which may be in braces or follow `urn:uuid:`, or 32 plain digits.
fn parse_uuid(text: &str) -> Option<u128> {
    let bare = match text.split_at_checked(9) {
        Some((scheme, rest)) if scheme.eq_ignore_ascii_case("urn:uuid:") => rest,
        // Terraform takes any two characters for the braces.
        _ if text.len() == 38 => text.get(1..37)?,
        _ => text,
    };
    let is_grouped = bare.split('-').map(str::len).eq([8, 4, 4, 4, 12]);
    let bytes = hex::decode(if is_grouped {
        bare.replace('-', "")
    } else {
        text.to_owned()
    })
    .ok()?;
    bytes.try_into().ok().map(u128::from_be_bytes)
}

/// `uuidv5(namespace, name)`.
fn named_uuid(args: &Arguments<'_>) -> Result<Value> {
    let namespace = match args.text(0)? {
        "dns" => 0x6ba7b810_9dad_11d1_80b4_00c04fd430c8,
        "url" => 0x6ba7b811_9dad_11d1_80b4_00c04fd430c8,
        "oid" => 0x6ba7b812_9dad_11d1_80b4_00c04fd430c8,
        "x500" => 0x6ba7b814_9dad_11d1_80b4_00c04fd430c8,
        other => parse_uuid(other).ok_or_else(|| {
            invalid(
                0,
                "the namespace must be \"dns\", \"url\", \"oid\", \"x500\" or a UUID",
            )
        })?,
    };
    let hash = Sha1::new()
        .chain_update(namespace.to_be_bytes())
        .chain_update(args.text(1)?)
        .finalize();
    Ok(uuid(
        hash.iter()
            .take(16)
            .fold(0, |bits, byte| bits << 8 | u128::from(*byte)),
        5,
    ))
}
