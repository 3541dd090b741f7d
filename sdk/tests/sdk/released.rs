//! A provider of greeting cards: each is a file.

use pravo_sdk::files::{self, ErrorCode, WriteMode};
use pravo_sdk::{Attr, Context, Diagnostic, DiagnosticExt, Resource, Result};

/// A greeting card.
#[derive(Resource)]
#[pravo(name = "greeting_card")]
pub struct Card {
    /// Who is greeted. Another name is another card.
    #[pravo(required, replace)]
    name: String,
    /// How.
    #[pravo(optional, default = "Hello")]
    word: Attr<String>,
    /// The file that the card is in.
    #[pravo(computed, keep_prior)]
    id: Attr<String>,
}

impl Card {
    fn write(self) -> Result<Self> {
        let path = format!("{}.card", self.name);
        let text = format!(
            "{}, {}!\n",
            self.word.known().map_or("", String::as_str),
            self.name
        );
        files::write(&path, text.as_bytes(), WriteMode::Atomic, 0o644).map_err(failed)?;
        Ok(Self {
            id: path.into(),
            ..self
        })
    }
}

impl Resource for Card {
    type Configuration = ();

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        planned.write()
    }

    fn read(recorded: Self, _: &Context<'_, ()>) -> Result<Option<Self>> {
        match files::stat(&format!("{}.card", recorded.name), false) {
            Ok(_) => Ok(Some(recorded)),
            Err(error) if error.code == ErrorCode::NotFound => Ok(None),
            Err(error) => Err(failed(error).into()),
        }
    }

    fn update(_: Self, planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        planned.write()
    }

    fn delete(recorded: Self, _: &Context<'_, ()>) -> Result<()> {
        match files::remove_file(&format!("{}.card", recorded.name)) {
            Err(error) if error.code != ErrorCode::NotFound => Err(failed(error).into()),
            _ => Ok(()),
        }
    }
}

fn failed(error: files::Error) -> Diagnostic {
    Diagnostic::error("The card cannot be written", error.message)
}

/// The provider.
pub fn provider() -> pravo_sdk::Provider {
    pravo_sdk::Provider::new("0.1.0").resource::<Card>()
}

pravo_sdk::export_provider! {
    name: "example/greeting",
    version: "0.1.0",
    needs: r#"{"fs": [{"path": ".", "access": "write"}]}"#,
    provider: provider,
}

#[cfg(test)]
mod tests {
    use pravo_sdk::testing::{Lab, with_root};
    use pravo_sdk::{Result, Value};

    #[test]
    fn a_card_is_written_and_removed() -> Result<()> {
        let root = tempfile::tempdir().expect("a directory can be made");
        with_root(root.path(), || {
            let lab = Lab::new(super::provider())?;
            let card = lab.create("greeting_card", &Value::object([("name", "Ann".into())]))?;
            assert_eq!(
                std::fs::read_to_string(root.path().join("Ann.card"))
                    .ok()
                    .as_deref(),
                Some("Hello, Ann!\n")
            );
            lab.delete("greeting_card", &card)?;
            assert!(!root.path().join("Ann.card").exists());
            Ok(())
        })
    }
}
