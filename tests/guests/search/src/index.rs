//! An object with a configured name, to which the second release adds attributes.

use pravo_sdk::{Attr, Diagnostic, DiagnosticExt, Nested, Resource, Result};

use crate::{Context, get, put, remove};

#[derive(Resource)]
#[pravo(name = "search_index")]
pub struct First {
    #[pravo(required, replace, identity)]
    name: String,
    #[pravo(required)]
    note: String,
    #[pravo(optional)]
    fields: Option<Vec<FirstField>>,
}

#[derive(Nested)]
struct FirstField {
    #[pravo(required)]
    name: String,
}

#[derive(Resource)]
#[pravo(name = "search_index", repeatable)]
pub struct Second {
    #[pravo(required, replace, identity)]
    name: String,
    #[pravo(required)]
    note: String,
    #[pravo(optional)]
    fields: Option<Vec<SecondField>>,
    #[pravo(optional, default = "disk", replace)]
    engine: String,
    #[pravo(optional, default = 1)]
    replicas: Option<i64>,
    #[pravo(optional, default = "unsalted", replace, sensitive)]
    salt: Attr<String>,
}

#[derive(Nested)]
struct SecondField {
    #[pravo(required)]
    name: String,
    #[pravo(optional, default = "text", replace)]
    kind: Attr<String>,
}

macro_rules! index {
    ($type:ty) => {
        impl Resource for $type {
            type Configuration = ();

            fn create(planned: Self, context: &Context<'_>) -> Result<Self> {
                context.partial(&planned);
                if get(&planned.name)?.is_some() {
                    return Err(Diagnostic::error("The name is taken", "").into());
                }
                put(&planned.name, &planned.note).map(|()| planned)
            }

            fn read(recorded: Self, _: &Context<'_>) -> Result<Option<Self>> {
                Ok(get(&recorded.name)?.map(|note| Self { note, ..recorded }))
            }

            fn update(_: Self, planned: Self, _: &Context<'_>) -> Result<Self> {
                put(&planned.name, &planned.note).map(|()| planned)
            }

            fn delete(recorded: Self, _: &Context<'_>) -> Result<()> {
                remove(&recorded.name)
            }
        }
    };
}

index!(First);
index!(Second);
