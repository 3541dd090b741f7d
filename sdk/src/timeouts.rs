//! The block `timeouts` of a type with `#[pravo(user_timeouts)]`.
//!
//! The block is in the schema and in the record, but not in the provider's struct. So the SDK takes
//! it out of what it plans, and puts it back into every result.

use pravo_model::schema::timeouts::{self, BLOCK};
use pravo_model::{Name, Value};

use crate::{Field, Nested, Problem};

#[derive(Nested)]
struct Timeouts {
    /// How long creating the object may take.
    #[pravo(optional, validate = is_time_limit)]
    create: Option<String>,
    /// How long updating the object may take.
    #[pravo(optional, validate = is_time_limit)]
    update: Option<String>,
    /// How long deleting the object may take. A new value counts once it has been applied.
    #[pravo(optional, validate = is_time_limit)]
    delete: Option<String>,
}

fn is_time_limit(text: &String) -> Result<(), Problem> {
    match timeouts::parse(text) {
        Some(_) => Ok(()),
        None => Err(format!(
            "The value must be a duration from 1s to 24h, such as \"90s\" or \"1h30m\", got: \
             {text:?}."
        )
        .into()),
    }
}

pub(crate) fn field() -> Field {
    Field::new::<Option<Timeouts>>(BLOCK)
        .description("Time limits, such as \"90s\" or \"1h30m\".")
        .block()
}

/// Returns `object` without the block.
pub(crate) fn removed(object: &Value) -> Value {
    let mut object = object.clone();
    if let Value::Map(attributes) = &mut object {
        attributes.remove(BLOCK);
    }
    object
}

/// Gives `object` the block that `source` has.
pub(crate) fn copy(source: &Value, object: &mut Value) {
    let block = source.attribute(BLOCK);
    if let Value::Map(attributes) = object
        && !block.is_null()
    {
        attributes.insert(Name::new_static(BLOCK), block.clone());
    }
}
