//! JSON text, and timestamps, URLs and UUIDs from other crates, as string attributes. Each of the
//! latter is behind the feature of its crate.

use pravo_model::json::plain;
use pravo_model::schema::AttributeKind;
use pravo_model::{Type, Value};

use super::{Attr, AttributeValue, FieldType, Form, JsonText, Mismatch, Spelling, mismatch_error};
use crate::validators::{Check, Problem};

/// A type that is parsed from a string, and has several spellings for one value.
trait Parsed: Sized {
    /// Describes the strings that are accepted, for error messages.
    const EXPECTED: &'static str;
    /// The value of a computed field until the provider sets it.
    const PLACEHOLDER: &'static str;
    /// Whether the string is a JSON document.
    const IS_JSON: bool = false;

    /// Fails with the reason, which must not quote the text: a URL may contain a password.
    fn parse(text: &str) -> Result<Self, String>;

    /// `None` if the value cannot be written in this format.
    fn write(&self) -> Option<String>;

    /// The one spelling that all equivalent values share.
    fn write_normalized(&self) -> Option<String> {
        self.write()
    }
}

fn from_value<T: Parsed>(value: &Value) -> Result<T, Mismatch> {
    let Some(text) = value.as_str() else {
        return mismatch_error(value, "a string");
    };
    T::parse(text)
        .map_err(|reason| Mismatch::wrong(format!("the value must be {} ({reason})", T::EXPECTED)))
}

/// A value that cannot be written becomes unknown, which fails the operation that returns it.
fn to_value<T: Parsed>(parsed: &T) -> Value {
    parsed.write().map_or(Value::Unknown, Value::from)
}

fn normalize<T: Parsed>(text: &str) -> Option<String> {
    T::parse(text).ok()?.write_normalized()
}

/// Makes a [`Parsed`] type an attribute, whose default is written as a string.
macro_rules! parsed_attribute {
    ($type:ty) => {
        impl AttributeValue for $type {
            const FORM: Form = Form {
                has_spellings: true,
                ..Form::SCALAR
            };
            const SPELLING: Option<Spelling> = Some(Spelling::new(
                normalize::<Self>,
                Self::PLACEHOLDER,
                Self::IS_JSON,
            ));

            fn kind() -> AttributeKind {
                AttributeKind::Type(Type::String)
            }
            fn from_value(value: &Value) -> Result<Self, Mismatch> {
                from_value(value)
            }
            fn to_value(&self) -> Value {
                to_value(self)
            }
        }

        impl<F: Fn(&$type) -> Result<(), Problem>> Check<$type> for F {
            fn check(&self, value: &$type) -> Result<(), Problem> {
                self(value)
            }
        }

        string_default!($type, Attr<$type>, Option<$type>);
    };
}

/// Lets `default = …` take a string for fields of these types.
macro_rules! string_default {
    ($($type:ty),*) => {$(
        impl FieldType<$type> {
            /// Accepts the string that a user would write.
            pub fn default_value(default: &str) -> Value {
                default.into()
            }
        }
    )*};
}

impl Parsed for JsonText {
    const EXPECTED: &'static str = "JSON";
    const PLACEHOLDER: &'static str = "null";
    const IS_JSON: bool = true;

    fn parse(text: &str) -> Result<Self, String> {
        text.parse().map_err(|mismatch: Mismatch| mismatch.problem)
    }

    fn write(&self) -> Option<String> {
        Some(self.as_str().to_owned())
    }

    fn write_normalized(&self) -> Option<String> {
        Some(plain::to_text(self.document()))
    }
}

parsed_attribute!(JsonText);

#[cfg(any(feature = "chrono", feature = "jiff", feature = "time"))]
const TIMESTAMP: &str = "a timestamp in the form of RFC 3339, such as 2030-01-31T12:00:00Z";

#[cfg(any(feature = "chrono", feature = "jiff", feature = "time"))]
const EPOCH: &str = "1970-01-01T00:00:00Z";

#[cfg(feature = "chrono")]
mod chrono_types {
    use chrono::{DateTime, FixedOffset, SecondsFormat, Utc};

    use super::*;

    impl Parsed for DateTime<FixedOffset> {
        const EXPECTED: &'static str = TIMESTAMP;
        const PLACEHOLDER: &'static str = EPOCH;

        fn parse(text: &str) -> Result<Self, String> {
            DateTime::parse_from_rfc3339(text).map_err(|error| error.to_string())
        }

        fn write(&self) -> Option<String> {
            Some(self.to_rfc3339_opts(SecondsFormat::AutoSi, true))
        }

        fn write_normalized(&self) -> Option<String> {
            self.to_utc().write()
        }
    }

    impl Parsed for DateTime<Utc> {
        const EXPECTED: &'static str = TIMESTAMP;
        const PLACEHOLDER: &'static str = EPOCH;

        fn parse(text: &str) -> Result<Self, String> {
            <DateTime<FixedOffset> as Parsed>::parse(text).map(|time| time.to_utc())
        }

        fn write(&self) -> Option<String> {
            self.fixed_offset().write()
        }
    }

    parsed_attribute!(DateTime<FixedOffset>);
    parsed_attribute!(DateTime<Utc>);
}

#[cfg(feature = "jiff")]
mod jiff_types {
    use jiff::Timestamp;

    use super::*;

    impl Parsed for Timestamp {
        const EXPECTED: &'static str = TIMESTAMP;
        const PLACEHOLDER: &'static str = EPOCH;

        fn parse(text: &str) -> Result<Self, String> {
            text.parse::<Self>().map_err(|error| error.to_string())
        }

        fn write(&self) -> Option<String> {
            Some(self.to_string())
        }
    }

    parsed_attribute!(Timestamp);
}

#[cfg(feature = "time")]
mod time_types {
    use time::format_description::well_known::Rfc3339;
    use time::{OffsetDateTime, UtcOffset};

    use super::*;

    impl Parsed for OffsetDateTime {
        const EXPECTED: &'static str = TIMESTAMP;
        const PLACEHOLDER: &'static str = EPOCH;

        fn parse(text: &str) -> Result<Self, String> {
            OffsetDateTime::parse(text, &Rfc3339).map_err(|error| error.to_string())
        }

        fn write(&self) -> Option<String> {
            self.format(&Rfc3339).ok()
        }

        fn write_normalized(&self) -> Option<String> {
            self.checked_to_offset(UtcOffset::UTC)?.write()
        }
    }

    parsed_attribute!(OffsetDateTime);
}

#[cfg(feature = "url")]
mod url_types {
    use url::Url;

    use super::*;

    impl Parsed for Url {
        const EXPECTED: &'static str = "a URL, such as https://example.com/path";
        const PLACEHOLDER: &'static str = "about:blank";

        fn parse(text: &str) -> Result<Self, String> {
            Url::parse(text).map_err(|error| error.to_string())
        }

        fn write(&self) -> Option<String> {
            Some(self.to_string())
        }
    }

    parsed_attribute!(Url);
}

#[cfg(feature = "uuid")]
mod uuid_types {
    use uuid::Uuid;

    use super::*;

    impl Parsed for Uuid {
        const EXPECTED: &'static str = "a UUID, such as 67e55044-10b1-426f-9247-bb680e5fe0c8";
        const PLACEHOLDER: &'static str = "00000000-0000-0000-0000-000000000000";

        fn parse(text: &str) -> Result<Self, String> {
            Uuid::parse_str(text).map_err(|error| error.to_string())
        }

        fn write(&self) -> Option<String> {
            Some(self.to_string())
        }
    }

    parsed_attribute!(Uuid);
}
