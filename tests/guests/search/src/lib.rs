//! Two releases of a provider, whose objects are the files in the directory `service`.

mod index;
mod page;
mod token;

use pravo_sdk::files::{self, ErrorCode, WriteMode};
use pravo_sdk::{Provider, Result};

type Context<'a> = pravo_sdk::Context<'a, ()>;

/// Tests get the second release by editing this text in the component.
const RELEASE: &str = "search release 1";

fn text(path: &str) -> Result<Option<String>> {
    match files::read(path) {
        Err(error) if error.code == ErrorCode::NotFound => Ok(None),
        read => Ok(Some(String::from_utf8_lossy(&read?).into_owned())),
    }
}

fn get(name: &str) -> Result<Option<String>> {
    text(&format!("service/{name}"))
}

fn put(name: &str, text: &str) -> Result<()> {
    Ok(files::write(
        &format!("service/{name}"),
        text.as_bytes(),
        WriteMode::Atomic,
        0o644,
    )?)
}

fn remove(name: &str) -> Result<()> {
    Ok(files::remove_file(&format!("service/{name}"))?)
}

/// The release that `RELEASE` names.
pub fn provider() -> Provider<()> {
    let provider = Provider::new(env!("CARGO_PKG_VERSION"))
        .resource::<page::Page>()
        .resource::<page::Upload>();
    if std::hint::black_box(RELEASE).ends_with('1') {
        provider
            .resource::<index::First>()
            .resource::<token::Token>()
    } else {
        provider
            .resource::<index::Second>()
            .resource::<token::AccessToken>()
    }
}

pravo_sdk::export_provider! {
    name: "test/search",
    needs: r#"{"env": ["SEARCH_DRAFT"], "fs": [{"path": "site", "access": "read"}, {"path": "service", "access": "write"}]}"#,
    provider: provider,
}
