//! Structs as objects of attributes; the derive macros write the implementations.

mod field;
mod stand_ins;

use std::collections::BTreeMap;

use pravo_model::schema::{Attribute, AttributeKind, Block, NestedBlock, Nesting};
use pravo_model::value::Members;
use pravo_model::{Entries, Name, Path, PathStep, Value};

use crate::attribute::{AttributeValue, Mismatch};
pub use field::{Change, Field};
pub(crate) use field::{check_fields, with_implied_defaults};
pub(crate) use stand_ins::completed;

/// A struct whose fields are attributes. Implement it with one of the derive macros.
///
/// In addition to the options behind the constants below, a resource accepts `plan_reads(…)`; see
/// [`crate::Resource::plan`].
pub trait Object: Sized {
    /// The type name, such as `random_pet`.
    const NAME: &'static str;
    /// The schema version of stored objects.
    const VERSION: u64;
    /// Whether the host may read and plan several objects in one call.
    const BULK: bool = false;
    /// `#[pravo(repeatable)]`: creating the object twice does no harm, so an interrupted create
    /// runs again without `--retry`.
    const REPEATABLE: bool = false;
    /// `#[pravo(expires)]`: the object changes with time alone, so every plan refreshes it.
    const EXPIRES: bool = false;
    /// `#[pravo(plans_delete)]`: [`crate::Resource::plan_delete`] is called when a deletion is
    /// planned.
    const PLANS_DELETE: bool = false;
    /// `#[pravo(timeout = "1h")]`: how long a create, update or delete may take.
    const TIMEOUT_SECONDS: Option<u64> = None;
    /// `#[pravo(user_timeouts)]`: the user can set those limits in a block `timeouts`. See
    /// [`crate::Context::timeout`].
    const USER_TIMEOUTS: bool = false;
    /// `#[pravo(confirms_create)]`: `create` calls [`crate::Context::partial`] only after the
    /// service has confirmed that this very call created the object.
    const CONFIRMS_CREATE: bool = false;
    /// `#[pravo(import_id = "{index}/{name}")]`: the form of the string that imports an object.
    /// Unless the type has its own [`crate::Resource::import`], each name in braces is an attribute
    /// that the SDK sets from that string.
    const IMPORT_ID: Option<&'static str> = None;
    /// `#[pravo(former_name = "…")]`: the names that earlier releases had for the type, whose
    /// records can move to it.
    const FORMER_NAMES: &'static [&'static str] = &[];
    /// Whether any field at any depth has a default, a check or a similar option.
    #[doc(hidden)]
    const HAS_RULES: bool = false;
    /// The description that users see.
    const DESCRIPTION: &'static str;
    /// Why the type should no longer be used, if it is deprecated.
    const DEPRECATED: Option<&'static str>;
    /// The attributes.
    fn fields() -> Vec<Field>;
    /// Converts from a complete object.
    ///
    /// # Errors
    /// Fails if a field's type cannot represent its attribute's value.
    fn from_value(value: &Value) -> Result<Self, Mismatch>;
    /// Converts to a complete object.
    fn to_value(&self) -> Value;
}

/// An object without attributes.
impl Object for () {
    const NAME: &'static str = "";
    const VERSION: u64 = 0;
    const DESCRIPTION: &'static str = "";
    const DEPRECATED: Option<&'static str> = None;

    fn fields() -> Vec<Field> {
        Vec::new()
    }

    fn from_value(_: &Value) -> Result<Self, Mismatch> {
        Ok(())
    }

    fn to_value(&self) -> Value {
        Value::Map(Entries::new())
    }
}

/// The schema of an object.
pub fn block<T: Object>() -> Block {
    let mut block = Block {
        description: T::DESCRIPTION.to_owned(),
        deprecated: T::DEPRECATED.map(str::to_owned),
        ..Block::default()
    };

    let mut fields = with_implied_defaults(T::fields());
    if T::USER_TIMEOUTS {
        fields.push(crate::timeouts::field());
    }

    for field in fields {
        let name = Name::new_static(field.name);
        match field.attribute {
            Attribute {
                kind: AttributeKind::Nested(nesting, attributes),
                description,
                deprecated,
                ..
            } if field.is_block => {
                let inner = Block {
                    attributes,
                    description,
                    deprecated,
                    ..Block::default()
                };
                let nested = NestedBlock {
                    nesting,
                    block: inner,
                    min_items: 0,
                    max_items: 0,
                };
                block.blocks.insert(name, nested);
            }
            attribute => {
                block.attributes.insert(name, attribute);
            }
        }
    }
    block
}

fn attributes<T: Object>() -> BTreeMap<Name, Attribute> {
    with_implied_defaults(T::fields())
        .into_iter()
        .map(|field| (Name::new_static(field.name), field.attribute))
        .collect()
}

/// Reads the next attribute of an object. Attributes must be read in name order.
///
/// # Errors
/// Fails if the type cannot represent the value.
pub fn take<T: AttributeValue>(members: &mut Members<'_>, name: &str) -> Result<T, Mismatch> {
    T::from_value(members.next(name)).map_err(|error| error.below(PathStep::Attribute(name.into())))
}

/// Builds an object from a struct's own attributes and those of its flattened structs. Its own
/// attributes take precedence. Null attributes are omitted, as in values from the host.
pub fn join(own: Vec<(&'static str, Value)>, flattened: Vec<Value>) -> Value {
    let mut all = Entries::new();
    for entries in flattened {
        if let Value::Map(entries) = entries {
            all.extend(entries);
        }
    }
    let own = own
        .into_iter()
        .map(|(name, value)| (Name::new_static(name), value));
    if all.is_empty() {
        all.extend(own.filter(|(_, value)| !value.is_null()));
    } else {
        all.extend(own);
        all.retain(|_, value| !value.is_null());
    }
    Value::Map(all)
}

/// The attribute kind of a nested object.
pub fn nested_kind<T: Object>() -> AttributeKind {
    AttributeKind::Nested(Nesting::Single, attributes::<T>())
}

/// Converts a nested object from a value.
///
/// # Errors
/// Fails if the value is not an object, or a field's type cannot represent its attribute's value.
pub fn nested_from_value<T: Object>(value: &Value) -> Result<T, Mismatch> {
    match value {
        Value::Map(_) => T::from_value(value),
        _ => Err(Mismatch {
            path: Path::root(),
            unknown: value.is_unknown(),
            problem: "an object is required".to_owned(),
        }),
    }
}
