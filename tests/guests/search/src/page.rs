//! Types whose plans depend on more than their configuration.

use pravo_sdk::{Attr, Plan, Resource, Result, files};

use crate::{Context, text};

/// The text of a file, of the files in a directory whose path ends with `/`, or else of a variable.
#[derive(Resource)]
#[pravo(name = "search_page", bulk)]
pub struct Page {
    #[pravo(optional)]
    file: Option<String>,
    #[pravo(computed)]
    text: Attr<String>,
}

impl Resource for Page {
    type Configuration = ();

    fn plan_with(plan: &mut Plan<Self>, _: &Context<'_>) -> Result<()> {
        let found = match &plan.config.file {
            Some(directory) if directory.ends_with('/') => files::list_directory(directory)?
                .iter()
                .map(|name| text(&format!("{}/{directory}{name}", files::root())))
                .collect::<Result<_>>()?,
            Some(file) => text(file)?,
            None => std::env::var("SEARCH_DRAFT").ok(),
        };
        plan.planned.text = found.unwrap_or_default().into();
        Ok(())
    }

    fn create(planned: Self, _: &Context<'_>) -> Result<Self> {
        Ok(planned)
    }
}

/// Its plan reads the file only once the object exists.
#[derive(Resource)]
#[pravo(name = "search_upload")]
pub struct Upload {
    #[pravo(required)]
    file: String,
    #[pravo(computed)]
    text: Attr<String>,
}

impl Resource for Upload {
    type Configuration = ();

    fn plan_with(plan: &mut Plan<Self>, _: &Context<'_>) -> Result<()> {
        if plan.prior.is_some() {
            plan.planned.text = text(&plan.config.file)?.into();
        }
        Ok(())
    }

    fn create(planned: Self, _: &Context<'_>) -> Result<Self> {
        Ok(Self {
            text: text(&planned.file)?.into(),
            ..planned
        })
    }
}
