//! Terraform's state files, and the backends that hold them.
//!
//! This crate knows nothing of how a root is loaded, or of when a state should be read or written.
//! `pravo-workspace` decides that: its module `sync` keeps a state current, and `migration` has the
//! commands that import and export one.
//!
//! | To | Use | Module |
//! |---|---|---|
//! | read a state as records to import | [`Tfstate`] | `format` |
//! | edit some entries, and keep the rest as they are | [`document`], [`update`] | `format` |
//! | write pravo's records as entries | [`entries`], [`attributes`], [`outputs`] | `format` |
//! | tell which version of a state this is, and who has written it | [`TfstateVersion`], [`marker`] | `format` |
//! | translate addresses | [`Spelling`], [`address`] | `format` |
//! | show Terraform's addresses in the output of a run | [`TerraformAddresses`] | `display` |
//! | encrypt and decrypt a state as OpenTofu does | [`StateCipher`] | `cipher` |
//! | find and fetch a state | [`Backend`], [`TfstateSource`] | `backend` |
//! | lock and replace a state | [`target`] | `backend` |
//! | record that pravo has taken a state over | [`OwnerFile`] | `backend` |
//!
//! Other crates may use only what this file exports. Errors are the engine's `Failure`, with one
//! diagnostic each.

#![warn(unreachable_pub)]
#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]
#![deny(clippy::print_stdout, clippy::print_stderr, clippy::exit)]

mod backend;
mod cipher;
mod display;
mod format;

pub use self::backend::owner::OwnerFile;
pub use self::backend::{
    Backend, BackendKind, Fetched, STATE_FILE, TfstateSource, check_lock, target,
};
pub use self::cipher::StateCipher;
pub use self::display::TerraformAddresses;
pub use self::format::instance::data_types;
pub use self::format::origin::TfstateVersion;
pub use self::format::spelling::{Spelling, module_patterns};
pub use self::format::{
    ENCRYPTED, MAX_BYTES, Output, TERRAFORM_VERSION, Tfstate, VERSION, address, attributes,
    document, entries, fields, marker, minor_version, outputs, records, update,
};

#[cfg(test)]
mod tests {
    use pravo_model::Path;

    use super::records;

    fn told(module: &str, instance: &str) -> Result<String, String> {
        let text = format!(
            r#"{{"version": 4, "resources": [{{{module}"mode": "managed", "type": "random_pet", "name": "pet", "instances": [{{"attributes": {{"id": "x"}}, "schema_version": 1{instance}}}]}}]}}"#
        );
        let record = records(&text)?.remove(0);
        if record.objects?.current.is_none() {
            return Ok(String::new());
        }
        Ok(format!(
            "{} -> {}",
            record.name,
            record.places.last().unwrap()
        ))
    }

    #[test]
    fn modules_are_groups() {
        for (module, instance, expected) in [
            ("", "", "random_pet.pet -> pet"),
            ("", r#", "index_key": 2"#, "random_pet.pet[2] -> pet[2]"),
            (
                "",
                r#", "index_key": "a-b""#,
                r#"random_pet.pet["a-b"] -> pet."a-b""#,
            ),
            (
                r#""module": "module.web[\"e.u]\"].module.db[0].module.x", "#,
                "",
                r#"module.web["e.u]"].module.db[0].module.x.random_pet.pet -> web."e.u]".db[0].x.pet"#,
            ),
            ("", r#", "deposed": "12345678""#, ""),
        ] {
            assert_eq!(told(module, instance).unwrap(), expected);
        }
        assert!(told(r#""module": "web", "#, "").is_err());
    }

    #[test]
    fn other_files_are_refused() {
        for (text, expected) in [
            ("x", "not a Terraform state"),
            (r#"{"version": 3, "modules": []}"#, "version 3"),
            (" ", "empty"),
            (r#"{"version": 3, "backend": {}}"#, "backend"),
            (r#"{"format_version": "1.0"}"#, "show -json"),
            (r#"{"encrypted_data": "YQ=="}"#, "encrypted"),
        ] {
            assert!(records(text).unwrap_err().contains(expected));
        }
    }

    #[test]
    fn what_is_sensitive_stays_so() {
        let text = r#"{"version": 4, "resources": [{"mode": "managed", "type": "local_file", "name": "a", "instances": [
            {"status": "tainted", "attributes": {}, "private": "YQ==", "sensitive_attributes": [[{"type": "get_attr", "value": "content"}]]}]}]}"#;
        let found = records(text).unwrap().remove(0).objects.unwrap();
        assert!(found.tainted);
        let object = found.current.unwrap();
        assert_eq!(
            (object.handle, object.sensitive),
            (b"a".to_vec(), vec![Path::attribute("content")])
        );
    }
}
