//! The bundled local provider, which writes and reads files.
//!
//! All file access goes through the host's `files` interface, so the grants apply. It behaves like
//! `hashicorp/local`, except as listed in `docs/reference/bundled-providers.md`. There is no
//! `local_command`, because the sandbox cannot run commands.

mod data;
mod digests;
mod direxists;
mod file;
mod paths;
mod permission;
mod sensitive_file;
mod stored;

/// The provider.
pub fn provider() -> pravo_sdk::Provider {
    pravo_sdk::Provider::new(env!("CARGO_PKG_VERSION"))
        .resource::<file::File>()
        .resource::<sensitive_file::SensitiveFile>()
        .data_source::<data::FileData>()
        .data_source::<data::SensitiveFileData>()
        .function(direxists::direxists::definition())
}

pravo_sdk::export_provider! {
    name: "hashicorp/local",
    needs: r#"{"fs": [{"path": ".", "access": "write"}]}"#,
    provider: provider,
}

#[cfg(test)]
mod tests;
