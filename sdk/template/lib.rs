//! An example provider that manages greeting cards. Each card is a file.

use pravo_sdk::files::{self, ErrorCode, WriteMode};
use pravo_sdk::{Attr, Context, Resource, Result};

/// A greeting card.
#[derive(Resource)]
#[pravo(name = "greeting_card")]
pub struct Card {
    /// The person to greet. Changing it replaces the card.
    #[pravo(required, replace)]
    name: String,
    /// The word to greet them with.
    #[pravo(optional, default = "Hello")]
    word: Attr<String>,
    /// The path of the card's file.
    #[pravo(computed, keep_prior)]
    id: Attr<String>,
}

impl Card {
    fn write(self) -> Result<Self> {
        let path = format!("cards/{}.card", self.name);
        let text = format!(
            "{}, {}!\n",
            self.word.known().map_or("", String::as_str),
            self.name
        );
        files::write(&path, text.as_bytes(), WriteMode::Atomic, 0o644)?;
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
        match files::stat(&format!("cards/{}.card", recorded.name), false) {
            Ok(_) => Ok(Some(recorded)),
            Err(error) if error.code == ErrorCode::NotFound => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    fn update(_: Self, planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        planned.write()
    }

    fn delete(recorded: Self, _: &Context<'_, ()>) -> Result<()> {
        match files::remove_file(&format!("cards/{}.card", recorded.name)) {
            Err(error) if error.code != ErrorCode::NotFound => Err(error.into()),
            _ => Ok(()),
        }
    }
}

/// The provider.
pub fn provider() -> pravo_sdk::Provider {
    pravo_sdk::Provider::new(env!("CARGO_PKG_VERSION")).resource::<Card>()
}

pravo_sdk::export_provider! {
    name: "example/greeting",
    needs: r#"{"fs": [{"path": "cards", "access": "write"}]}"#,
    provider: provider,
}

#[cfg(test)]
mod tests {
    use pravo_sdk::testing::{Allocator, Lab, with_root};
    use pravo_sdk::{Result, Value};

    /// Lets `Lab` apply the memory limit.
    #[global_allocator]
    static ALLOCATOR: Allocator = Allocator;

    #[test]
    fn a_card_is_written_and_removed() -> Result<()> {
        let root = tempfile::tempdir().expect("a directory can be made");
        with_root(root.path(), || {
            let lab = Lab::with_needs(super::provider(), &Value::Null, super::PRAVO_NEEDS)?;
            let card = lab.create("greeting_card", &Value::object([("name", "Ann".into())]))?;
            assert_eq!(
                std::fs::read_to_string(root.path().join("cards/Ann.card"))
                    .ok()
                    .as_deref(),
                Some("Hello, Ann!\n")
            );
            lab.delete("greeting_card", &card)?;
            assert!(!root.path().join("cards/Ann.card").exists());
            Ok(())
        })
    }
}
