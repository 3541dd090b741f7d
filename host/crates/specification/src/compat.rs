//! What exists only to keep the released API working.

use pravo_model::AsSpecification;
use pravo_model::settings::RootSettings;
use pravo_model::specification::{Settings, Specification};

use crate::conversation::CueConversation;
use crate::{Rejected, Root, Schemas};

impl Root {
    /// Evaluates the settings. They cannot depend on a provider, but their sibling fields can
    /// (`if pet.id == "x" {…}` at the top level). If no schemas are available yet, empty ones work
    /// for most specifications.
    ///
    /// # Errors
    /// Fails if the settings cannot be evaluated.
    pub fn settings(&self, schemas: Schemas<'_>) -> Result<Settings, Rejected> {
        Ok(Settings::from(&self.root_settings(schemas)?))
    }

    /// Like [`Root::settings`], but also returns the settings that commands act on.
    ///
    /// # Errors
    /// Fails if the settings cannot be evaluated.
    pub fn all_settings(&self, schemas: Schemas<'_>) -> Result<(Settings, RootSettings), Rejected> {
        self.root_settings(schemas)
            .map(|settings| (Settings::from(&settings), settings))
    }

    /// Starts an evaluation of the root. It must use the schemas that the settings were read with.
    ///
    /// # Errors
    /// Fails if a provider package has no schema, or the settings are invalid.
    pub fn start(&self, schemas: Schemas<'_>) -> Result<Box<dyn Specification>, Rejected> {
        self.new_conversation(schemas, None).map(as_specification)
    }

    /// Starts an evaluation whose output without a path is the value of an expression. The
    /// expression can refer to the root's fields and the standard packages.
    ///
    /// # Errors
    /// As for [`Root::start`], and if the expression is malformed.
    pub fn ask(
        &self,
        schemas: Schemas<'_>,
        expression: &str,
    ) -> Result<Box<dyn Specification>, Rejected> {
        self.new_conversation(schemas, Some(expression))
            .map(as_specification)
    }
}

fn as_specification(
    (conversation, settings): (CueConversation, RootSettings),
) -> Box<dyn Specification> {
    Box::new(AsSpecification::with_outputs(
        conversation,
        Settings::from(&settings),
        CueConversation::set_purpose,
    ))
}

#[cfg(test)]
mod tests {
    use pravo_model::Value;
    use pravo_model::specification::{Answer, Demand, Event};

    use super::*;
    use crate::Options;
    use crate::fixtures::schemas;

    fn root(more: &str) -> Root {
        let text = r#"package demo
import "pravo.dev/providers/hashicorp/random"
$settings: {parallelism: 2 + 2, state: redb: path: "\(name).state", pravo: ">=0.1"}
$random: random.#Provider
name: "x"
pet: $random.#Resource.random_pet & {length: 2}
"#;
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("main.cue"), format!("{text}{more}")).unwrap();
        Root::load(directory.path(), &Options::default()).unwrap()
    }

    /// Gives the same answer to every question. Returns the addresses of the bodies, or `None` if
    /// the evaluation fails.
    fn drive(specification: &mut dyn Specification, answer: &Answer) -> Option<Vec<String>> {
        let mut addresses = Vec::new();
        loop {
            let progress = specification.advance().ok()?;
            for event in progress.events {
                match event {
                    Event::Body(body) => addresses.push(body.address.to_string()),
                    Event::Question(question) => specification.answer(question.id, answer.clone()),
                    Event::Instance(_) | Event::Group(_) => {}
                }
            }
            if progress.done {
                return Some(addresses);
            }
        }
    }

    #[test]
    fn the_settings_include_the_state_and_the_version() {
        let root = root("");
        let settings = root.settings(&schemas).unwrap();
        assert_eq!(
            (settings.parallelism, settings.state.as_str()),
            (4, "x.state")
        );
        assert_eq!(settings.pravo.as_ref().unwrap().constraint, ">=0.1");
        assert_eq!(root.all_settings(&schemas).unwrap().0, settings);
        assert_eq!(*root.start(&schemas).unwrap().settings(), settings);
    }

    #[test]
    fn an_output_can_be_wanted_after_the_start() {
        let mut specification = root("").ask(&schemas, r#"pet.id + "!""#).unwrap();
        assert!(specification.want_output(Some("a..b")).is_err());
        specification.want_output(None).unwrap();
        assert_eq!(
            drive(
                &mut *specification,
                &Answer::Known {
                    value: "fido".into(),
                    sensitive: false,
                    ephemeral: false
                }
            )
            .unwrap(),
            ["pet"]
        );
        assert_eq!(
            specification.output(None).unwrap().value,
            Value::from("fido!")
        );
    }

    #[test]
    fn the_demand_can_be_set_after_the_start() {
        let root =
            root(r#"more: {if pet.id == "a" {other: $random.#Resource.random_pet & {length: 1}}}"#);
        let unknown = Answer::Unknown {
            sensitive: false,
            ephemeral: false,
        };
        assert_eq!(drive(&mut *root.start(&schemas).unwrap(), &unknown), None);
        let mut specification = root.start(&schemas).unwrap();
        specification.demand(Demand::Nothing);
        assert_eq!(drive(&mut *specification, &unknown).unwrap(), ["pet"]);
    }
}
