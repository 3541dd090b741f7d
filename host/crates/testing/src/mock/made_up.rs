//! Made-up values for computed attributes. They depend only on a seed, the attribute's name and its
//! type.

use std::hash::{Hash, Hasher};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use pravo_model::{Entries, Type, Value};

/// AWS uses this account in its documentation.
const ACCOUNT: &str = "123456789012";

/// The source of an object's made-up values.
#[derive(Clone, Copy)]
pub(super) struct Seed([u8; 32]);

/// Passes what [`Hash`] writes to a hash function that has no random key.
struct Digest(blake3::Hasher);

impl Hasher for Digest {
    fn write(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    fn finish(&self) -> u64 {
        Seed(self.0.finalize().into()).number()
    }
}

impl Seed {
    pub(super) fn of(source: impl Hash) -> Self {
        let mut digest = Digest(blake3::Hasher::new());
        source.hash(&mut digest);
        Self(digest.0.finalize().into())
    }

    /// Derives a seed for a part of the object.
    pub(super) fn and(self, part: impl Hash) -> Self {
        Self::of((self.0, part))
    }

    fn number(self) -> u64 {
        self.0
            .iter()
            .take(8)
            .fold(0, |number, byte| number << 8 | u64::from(*byte))
    }

    pub(super) fn hex(self, digits: usize) -> String {
        blake3::Hash::from(self.0)
            .to_hex()
            .chars()
            .cycle()
            .take(digits)
            .collect()
    }

    pub(super) fn uuid(self) -> String {
        let part = |index: u8, digits| self.and(index).hex(digits);
        format!(
            "{}-{}-4{}-8{}-{}",
            part(0, 8),
            part(1, 4),
            part(2, 3),
            part(3, 3),
            part(4, 12)
        )
    }
}

/// What plausible values are derived from.
#[derive(Clone, Copy)]
pub(super) struct ValueContext<'a> {
    pub(super) type_name: &'a str,
    /// The provider's region.
    pub(super) region: &'a str,
}

impl ValueContext<'_> {
    /// Makes up a value of type `kind` for the attribute `name`. A list gets one element. Booleans
    /// and dynamic values are null, because either choice would look like a real answer.
    pub(super) fn value(self, name: &str, kind: &Type, seed: Seed) -> Value {
        match kind {
            Type::Bool | Type::Dynamic => Value::Null,
            Type::Number => Value::integer(10_000 + (seed.number() % 50_000).cast_signed()),
            Type::String => self.string(name, seed).into(),
            Type::List(element) | Type::Set(element) => {
                let element = self.value(singular(name), element, seed);
                Value::List(if element.is_null() {
                    Vec::new()
                } else {
                    vec![element]
                })
            }
            Type::Map(_) => Value::Map(Entries::new()),
            Type::Tuple(kinds) => Value::List(
                kinds
                    .iter()
                    .enumerate()
                    .map(|(index, kind)| self.value(name, kind, seed.and(index)))
                    .collect(),
            ),
            Type::Object(kinds) => Value::Map(
                kinds
                    .iter()
                    .map(|(name, kind)| (name.clone(), self.value(name, kind, seed.and(name))))
                    .collect(),
            ),
        }
    }

    /// Makes up a string in the format that the attribute's name suggests, such as an ARN or a URL.
    fn string(self, name: &str, seed: Seed) -> String {
        let Self { type_name, region } = self;
        let has = |word: &str| name.split('_').any(|part| part == word);
        let token = format!("mock-{}", seed.hex(12));
        let [a, b, c, ..] = seed.0;
        let last_word = name.rsplit('_').next().unwrap_or(name);

        match (name, last_word) {
            ("account_id" | "owner_id", _) if type_name.starts_with("aws_") => ACCOUNT.to_owned(),
            ("partition", _) if type_name.starts_with("aws_") => "aws".to_owned(),
            ("dns_suffix", _) if type_name.starts_with("aws_") => "amazonaws.com".to_owned(),
            ("name" | "id", _) if type_name == "aws_region" => region.to_owned(),
            ("id" | "result", _)
                if type_name.contains("_uuid") || type_name == "terraform_data" =>
            {
                seed.uuid()
            }
            ("availability_zone", _) => format!("{region}a"),
            (_, "region") => region.to_owned(),
            (_, "arn") => self.arn(&token),
            (_, "json") | ("policy", _) => format!(r#"{{"mock":"{token}"}}"#),
            (_, "uuid" | "guid" | "uid")
            | ("tenant_id" | "subscription_id" | "client_id" | "object_id" | "principal_id", _) => {
                seed.uuid()
            }
            (_, "cidr" | "block") if has("cidr") && has("ipv6") => {
                format!("2001:db8:{a:x}{b:02x}:{c:x}00::/56")
            }
            (_, "cidr" | "block") if has("cidr") => format!("10.{a}.0.0/16"),
            (_, "ipv6" | "address") if has("ipv6") => format!("2001:db8::{a:x}:{b:x}:{c:x}"),
            (_, "ip" | "ipv4" | "address") if has("ip") || has("ipv4") => {
                format!("10.{a}.{b}.{}", c.clamp(1, 254))
            }
            (_, "url" | "uri" | "issuer") => format!("https://{token}.example.com"),
            (_, "endpoint" | "host" | "hostname" | "fqdn" | "dns" | "domain" | "address") => {
                format!("{token}.example.com")
            }
            (_, "name") if has("dns") || has("domain") => format!("{token}.example.com"),
            (_, "email") => format!("{token}@example.com"),
            (_, "at" | "date" | "time" | "timestamp" | "rfc3339") => {
                format!("2000-01-01T{:02}:{:02}:{:02}Z", a % 24, b % 60, c % 60)
            }
            (_, "md5") => seed.hex(32),
            (_, "sha1") => seed.hex(40),
            (_, "sha256") => seed.hex(64),
            (_, "sha512") => seed.hex(128),
            (_, "base64" | "b64" | "data") => STANDARD.encode(token),
            (_, "hex") => seed.hex(16),
            _ => token,
        }
    }

    fn arn(self, token: &str) -> String {
        let mut words = self.type_name.splitn(3, '_').skip(1);
        let service = words.next().unwrap_or("mock");
        let resource = words.next().unwrap_or(service).replace('_', "-");
        match service {
            "s3" if resource == "bucket" => format!("arn:aws:s3:::{token}"),
            "iam" => format!("arn:aws:iam::{ACCOUNT}:{resource}/{token}"),
            _ => format!(
                "arn:aws:{service}:{}:{ACCOUNT}:{resource}/{token}",
                self.region
            ),
        }
    }
}

fn singular(name: &str) -> &str {
    name.strip_suffix("es")
        .filter(|stem| stem.ends_with("ss"))
        .or_else(|| name.strip_suffix('s'))
        .unwrap_or(name)
}
