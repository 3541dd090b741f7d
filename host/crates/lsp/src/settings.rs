//! The settings that an editor sends when it starts the server, and when they change.

use serde::Deserialize;
use serde_json::Value;

#[derive(Debug, Default, PartialEq, Eq, Deserialize)]
pub(crate) struct Settings {
    /// As for `-t`.
    pub(crate) tags: Vec<String>,
}

impl Settings {
    /// Reads settings, which may be in a section `pravo`. Returns `None` if there are none, as when
    /// an editor only announces a change.
    pub(crate) fn parse(json: &Value) -> Result<Option<Self>, &'static str> {
        let section = json.get("pravo").unwrap_or(json);
        // serde's message could quote the value of a tag.
        let invalid =
            |_| "pravo: the setting `tags` must be a list of strings, such as [\"stage=dev\"]";
        section
            .get("tags")
            .map(|_| Self::deserialize(section).map_err(invalid))
            .transpose()
    }

    /// These tags, and those of the command line that they do not override.
    pub(crate) fn tags_over(&self, command_line: &[String]) -> Vec<String> {
        let is_overridden = |tag: &&String| {
            self.tags
                .iter()
                .any(|own| own.split('=').next() == tag.split('=').next())
        };
        command_line
            .iter()
            .filter(|tag| !is_overridden(tag))
            .chain(&self.tags)
            .cloned()
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn settings_override_the_command_line() {
        for json in [
            json!({"tags": ["a=2"]}),
            json!({"pravo": {"tags": ["a=2"]}}),
        ] {
            assert_eq!(
                Settings::parse(&json)
                    .unwrap()
                    .unwrap()
                    .tags_over(&["a=1".into(), "b".into()]),
                ["b", "a=2"]
            );
        }
        assert_eq!(Settings::parse(&Value::Null), Ok(None));
        assert!(Settings::parse(&json!({"tags": "a=2"})).is_err());
    }
}
