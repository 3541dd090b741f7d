//! The state files of Terraform and OpenTofu, version 4.

use pravo_engine::Foreign;
use pravo_engine::migrate::{ForeignRecord, Objects};
use pravo_model::specification::Kind;

/// Returns the resource instances in a state file, in the order in which they appear.
///
/// # Errors
/// If the file as a whole is not a state that can be read.
pub fn records(text: &str) -> Result<Vec<ForeignRecord>, String> {
    pravo_workspace::tfstate::records(text)
}

/// Returns the current managed objects in a state file, at their addresses without the type.
///
/// # Errors
/// If the file or one of its objects is malformed.
pub fn objects(text: &[u8]) -> Result<Vec<Foreign>, String> {
    let text = pravo_files::decode_text(text.to_vec()).map_err(|error| error.to_string())?;
    let mut found = Vec::new();
    for ForeignRecord {
        name,
        mut places,
        type_name,
        objects,
        ..
    } in records(&text)?
        .into_iter()
        .filter(|record| record.kind == Kind::Resource)
    {
        let Objects {
            current, tainted, ..
        } = objects.map_err(|reason| format!("{name}: {reason}"))?;
        found.extend(places.pop().zip(current).map(|(address, object)| Foreign {
            name,
            address,
            type_name,
            object,
            tainted,
        }));
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use pravo_model::Path;

    use super::*;

    fn told(module: &str, instance: &str) -> Result<String, String> {
        let text = format!(
            r#"{{"version": 4, "resources": [{{{module}"mode": "managed", "type": "random_pet", "name": "pet", "instances": [{{"attributes": {{"id": "x"}}, "schema_version": 1{instance}}}]}}]}}"#
        );
        let found = objects(text.as_bytes())?;
        Ok(found
            .iter()
            .map(|object| format!("{} -> {}", object.name, object.address))
            .collect())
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
            assert!(objects(text.as_bytes()).unwrap_err().contains(expected));
        }
    }

    #[test]
    fn what_is_sensitive_stays_so() {
        let text = r#"{"version": 4, "resources": [{"mode": "managed", "type": "local_file", "name": "a", "instances": [
            {"status": "tainted", "attributes": {}, "private": "YQ==", "sensitive_attributes": [[{"type": "get_attr", "value": "content"}]]}]}]}"#;
        let found = objects(text.as_bytes()).unwrap().remove(0);
        assert!(found.tainted);
        assert_eq!(
            (found.object.private, found.object.sensitive),
            (b"a".to_vec(), vec![Path::attribute("content")])
        );
    }
}
