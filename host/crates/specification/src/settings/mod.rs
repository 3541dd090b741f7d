//! The fields that apply to a root as a whole: `$settings` and `$forget`.

mod fields;
mod moves;
mod reader;
pub(crate) mod state;

use pravo_cue::session::Want;
use pravo_diag::Diagnostic;
use pravo_model::settings::{RootRemoval, RootSettings, Verify};
use pravo_model::specification::VersionConstraint;

use self::fields::{may_publish, root_field};
pub use self::moves::MOVED_FROM;
use self::reader::{SettingsReader, below};
use self::state::{OF_STAGE, STAGE_SUFFIX};
use crate::evaluator::RootEvaluator;
use crate::load::stages::{DEFAULT_STAGE, STAGES};
use crate::nodes;
use crate::tree::{Data, Tree};

pub(crate) const SETTINGS: &str = "$settings";
const READ_ALL: &str = "refresh_all: true makes every plan refresh every resource";
pub(crate) const FORGET: &str = "$forget";

/// Other roots read this field, so nothing may be silently omitted from it.
pub(crate) const PUBLISH: &str = "$publish";

/// The fields of `$settings`.
pub(crate) const FIELDS: [&str; 14] = [
    "refresh",
    "refresh_all",
    "verify",
    "parallelism",
    "policies",
    "state",
    "roots",
    "pravo",
    "gateway",
    "strict_plans",
    MOVED_FROM,
    "removed",
    STAGES,
    DEFAULT_STAGE,
];

/// Evaluates a root's settings. Returns the defaults if there is no `$settings`.
///
/// # Errors
/// Fails if a setting is unknown, not concrete, or of the wrong type.
pub(crate) fn settings(evaluator: &mut RootEvaluator) -> Result<RootSettings, Vec<Diagnostic>> {
    let root = evaluator.session.root();
    evaluator.evaluate([root], Want::Value)?;
    let written = root_field(evaluator, SETTINGS)?;
    let forget = root_field(evaluator, FORGET)?;
    if written.is_none() && nodes::is_final_error(&evaluator.session, root) {
        return Err(evaluator.errors(root));
    }
    let publishes = may_publish(&mut evaluator.session);

    let mut reader = SettingsReader {
        evaluator,
        errors: Vec::new(),
    };
    let mut of_root = written
        .map(|tree| reader.settings(&tree))
        .unwrap_or_default();
    if let Some(forget) = forget {
        for text in reader.texts(&[FORGET], &forget) {
            match text.parse() {
                Ok(address) => of_root
                    .forget
                    .push((address, evaluator.value_span(forget.node))),
                Err(error) => reader.error(&[FORGET], format!("{FORGET}: {error}"), String::new()),
            }
        }
    }
    of_root.publishes = publishes;

    if reader.errors.is_empty() {
        Ok(of_root)
    } else {
        Err(reader.errors)
    }
}

impl SettingsReader<'_> {
    /// Reads the value of `$settings`. An invalid field adds an error and keeps its default.
    fn settings(&mut self, tree: &Tree) -> RootSettings {
        let mut root = RootSettings::default();
        for (field, tree) in self.fields(&[SETTINGS], tree, &FIELDS) {
            let path = &[SETTINGS, field];
            match (field.as_str(), &tree.data) {
                ("refresh", Data::String(text)) => match text.parse() {
                    Ok(age) => root.engine.refresh = age,
                    Err(error) => self.error(
                        path,
                        format!("$settings.refresh: {error}"),
                        if text == "all" {
                            READ_ALL.to_owned()
                        } else {
                            String::new()
                        },
                    ),
                },
                ("parallelism", Data::Number(number)) => match number
                    .as_i64()
                    .and_then(|number| usize::try_from(number).ok())
                {
                    Some(parallelism) if (1..=1_000).contains(&parallelism) => {
                        root.engine.parallelism = parallelism;
                        root.has_fixed_parallelism = true;
                    }
                    _ => self.error(
                        path,
                        format!(
                            "$settings.parallelism must be a number from 1 to 1000, not {number}"
                        ),
                        String::new(),
                    ),
                },
                ("pravo", Data::String(text)) => {
                    root.pravo = Some(VersionConstraint {
                        constraint: text.clone(),
                        span: self.evaluator.value_span(tree.node),
                    })
                }
                ("verify", Data::String(text)) if text == "all" => {
                    root.engine.verify = Some(Verify::All)
                }
                ("verify", Data::String(text)) if text == "related" => {
                    root.engine.verify = Some(Verify::Related)
                }
                ("verify", _) => self.error(
                    path,
                    r#"$settings.verify must be "all" or "related""#.to_owned(),
                    String::new(),
                ),
                ("removed", Data::String(text)) if text == "destroy" => {
                    root.removal = Some(RootRemoval::Destroy)
                }
                ("removed", Data::String(text)) if text == "forget" => {
                    root.removal = Some(RootRemoval::Forget)
                }
                ("removed", _) => self.error(
                    path,
                    r#"$settings.removed must be "destroy" or "forget""#.to_owned(),
                    r#""forget" drops the records and keeps the objects"#.to_owned(),
                ),
                (MOVED_FROM, _) => root.moved_from = self.moves(path, tree),
                ("strict_plans", Data::Bool(strict)) => root.engine.strict_plans = *strict,
                ("refresh_all", Data::Bool(all)) => root.refresh_all = *all,
                // These values were read from the syntax.
                ("gateway", Data::Bool(_)) | (STAGES | DEFAULT_STAGE, _) => {}
                ("policies", _) => root.policies = self.texts(path, tree),
                ("state", _) => root.state = self.state(path, tree, STAGE_SUFFIX),
                ("roots", Data::Struct(roots)) => {
                    root.roots = roots
                        .iter()
                        .map(|(name, tree)| {
                            (
                                name.to_string(),
                                self.state(&below(path, name), tree, OF_STAGE),
                            )
                        })
                        .collect()
                }
                ("refresh" | "pravo", _) => self.mistyped(path, "string", tree),
                ("parallelism", _) => self.mistyped(path, "number", tree),
                ("refresh_all" | "gateway" | "strict_plans", _) => {
                    self.mistyped(path, "bool", tree)
                }
                ("roots", _) => self.mistyped(path, "struct", tree),
                _ => {}
            }
        }
        root
    }
}

#[cfg(test)]
mod tests {
    use pravo_model::settings::Location;

    use super::*;

    fn read(text: &str) -> Result<RootSettings, Vec<String>> {
        let (evaluator, tree) = crate::fixtures::tree(text);
        let mut reader = SettingsReader {
            evaluator: &evaluator,
            errors: Vec::new(),
        };
        let settings = reader.settings(&tree);
        if reader.errors.is_empty() {
            Ok(settings)
        } else {
            Err(reader
                .errors
                .into_iter()
                .map(|error| error.summary.to_string())
                .collect())
        }
    }

    #[test]
    fn settings_are_read() {
        let settings = read(
            r#"{refresh: "15m", parallelism: 4, state: redb: path: "x.state", pravo: ">=0.1"}"#,
        )
        .unwrap();
        assert_eq!(
            (
                settings.engine.refresh.to_string().as_str(),
                settings.engine.parallelism
            ),
            ("15m", 4)
        );
        assert_eq!(
            settings.state.location,
            Location::File("x.state".to_owned())
        );
        assert_eq!(read("{}"), Ok(RootSettings::default()));
    }

    #[test]
    fn what_is_wrong_is_named() {
        let cases = [
            (
                r#"refresh: "soon""#,
                "$settings.refresh: \"soon\" is not a refresh age",
            ),
            (
                "refresh: pet.id",
                "$settings.refresh must be a string, but its value is unknown",
            ),
            (
                r#"parallelism: "4""#,
                "$settings.parallelism must be a number, not a string",
            ),
            (
                r#"strict_plans: "true""#,
                "$settings.strict_plans must be a bool, not a string",
            ),
            (
                "parallelism: 0",
                "$settings.parallelism must be a number from 1 to 1000, not 0",
            ),
            ("removed: true", "$settings.removed must be \"destroy\" or"),
            (
                r#"moved_from: [{root: "../shop"}]"#,
                "$settings.moved_from needs the field from",
            ),
            (
                r#"moved_from: root: "../shop""#,
                "$settings.moved_from must be a list",
            ),
            ("paralelism: 1", "$settings has no field \"paralelism\""),
            ("state: s4: null", "$settings.state has no field \"s4\""),
            ("state: s3: {}", "$settings.state.s3 needs the field bucket"),
            (
                r#"state: lease: "5ms""#,
                "$settings.state.lease must be a duration from",
            ),
        ];
        for (field, expected) in cases {
            let errors = read(field).unwrap_err();
            assert!(
                errors.len() == 1 && errors[0].starts_with(expected),
                "{errors:?}"
            );
        }
    }
}
