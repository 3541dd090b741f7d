//! A provider of web pages, which a test puts into a crate made by `pravo provider new`.

use pravo_sdk::files::{self, WriteMode};
use pravo_sdk::http::Request;
use pravo_sdk::{Attr, Context, Diagnostics, Resource, Result};

#[derive(Resource)]
#[pravo(name = "page")]
struct Page {
    #[pravo(required, replace)]
    url: String,
    #[pravo(required, replace)]
    text: String,
    /// Leaves the page there when the resource is destroyed.
    #[pravo(optional, replace)]
    keep: Attr<bool>,
}

impl Resource for Page {
    type Configuration = ();

    /// Tries to write during a plan.
    fn validate(config: &Self, _: &mut Diagnostics) {
        let _ = files::write("draft", config.text.as_bytes(), WriteMode::Atomic, 0o644);
    }

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        Request::put(&planned.url)
            .body(planned.text.as_str())
            .send()?
            .error_for_status()?;
        Ok(planned)
    }

    fn delete(recorded: Self, _: &Context<'_, ()>) -> Result<()> {
        if recorded.keep.known() != Some(&true) {
            Request::delete(&recorded.url).send()?.error_for_status()?;
        }
        Ok(())
    }
}

pub fn provider() -> pravo_sdk::Provider {
    pravo_sdk::Provider::new(env!("CARGO_PKG_VERSION")).resource::<Page>()
}

pravo_sdk::export_provider! {
    name: "example/pages",
    needs: r#"{"net": ["*.pages.invalid"], "fs": [{"path": ".", "access": "write"}]}"#,
    provider: provider,
}
