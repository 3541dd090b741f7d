//! How a saved plan repeats the variables of a Terraform project.
//!
//! The plan has the hash of each value among its inputs. Its apply reads the files and the
//! environment again, so that a change there makes it stale. What may be gone by then is among the
//! plan's tags:
//!
//! | Tag | Meaning |
//! |---|---|
//! | `-env NAME=HCL` | a value from the environment |
//! | `-var NAME=HCL` | a value from the command line |
//! | `-var-file PATH`, `-auto-file PATH` | a file that was named, or that is read anyway |
//! | `-value NAME=HCL` | a value from the preceding file |
//! | `-ephemeral NAME` | a variable that was set, and whose value is not saved |
//! | `-workspace NAME` | the workspace |

use pravo_diag::Diagnostic;
use pravo_terraform::config::Module;
use pravo_terraform::variables::{Source, Variables, literal};

use crate::parameters::variables::{Origin, VariableFile};
use crate::{Error, Loader};

/// The values are lines in the syntax of a `.tfvars` file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SavedVariables {
    environment: String,
    files: Vec<SavedFile>,
    command_line: String,
    ephemerals: Vec<String>,
    pub(super) workspace: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct SavedFile {
    path: String,
    is_named: bool,
    values: String,
}

impl SavedVariables {
    /// The tags that stand for the variables in a plan. `given` is what they were read from.
    pub(crate) fn tags<'a>(
        module: &Module,
        given: impl Iterator<Item = (Origin, &'a Source)>,
        variables: &Variables,
    ) -> Vec<String> {
        let start = |(origin, source): (Origin, &Source)| match (origin, source) {
            (Origin::Environment, _) => ("-env", Vec::new()),
            (_, Source::Text { .. }) => ("-var", Vec::new()),
            (Origin::Automatic, Source::File { path, .. }) => {
                ("-value", vec![format!("-auto-file {path}")])
            }
            (Origin::CommandLine, Source::File { path, .. }) => {
                ("-value", vec![format!("-var-file {path}")])
            }
        };
        let mut groups: Vec<(&str, Vec<String>)> = given.map(start).collect();
        for (name, setting) in &variables.values {
            let Some((kind, tags)) = groups.get_mut(setting.source) else {
                continue;
            };
            let is_ephemeral = module
                .variables
                .get(name)
                .is_none_or(|variable| variable.ephemeral);
            tags.push(if is_ephemeral {
                format!("-ephemeral {name}")
            } else {
                format!("{kind} {name}={}", literal(&setting.value))
            });
        }
        groups.into_iter().flat_map(|(_, tags)| tags).collect()
    }

    pub(crate) fn workspace_tag(workspace: &str) -> String {
        format!("-workspace {workspace}")
    }

    /// Separates the variables in a plan's tags from the ordinary tags.
    pub(crate) fn split(tags: &[String]) -> (Self, Vec<String>) {
        let (mut saved, mut ordinary) = (Self::default(), Vec::new());
        for tag in tags {
            match tag.split_once(' ') {
                Some(("-env", line)) => saved.environment.extend([line, "\n"]),
                Some(("-var", line)) => saved.command_line.extend([line, "\n"]),
                Some((kind @ ("-var-file" | "-auto-file"), path)) => {
                    saved.files.push(SavedFile {
                        path: path.to_owned(),
                        is_named: kind == "-var-file",
                        values: String::new(),
                    });
                }
                Some(("-value", line)) => saved
                    .files
                    .last_mut()
                    .into_iter()
                    .for_each(|file| file.values.extend([line, "\n"])),
                Some(("-ephemeral", name)) => saved.ephemerals.push(name.to_owned()),
                Some(("-workspace", name)) => saved.workspace = Some(name.to_owned()),
                _ => ordinary.push(tag.clone()),
            }
        }
        (saved, ordinary)
    }

    /// What comes before the present environment.
    pub(crate) fn environment(&self) -> Source {
        source(&self.environment)
    }

    /// What comes before the present options. The saved values come last, because they have won
    /// over all files.
    pub(crate) fn options(&self, loader: &Loader) -> Result<Vec<Source>, Error> {
        let (mut sources, mut values) = (Vec::new(), self.command_line.clone());
        for SavedFile {
            path,
            is_named,
            values: saved,
        } in &self.files
        {
            let directory = if *is_named {
                loader.environment().working_directory()
            } else {
                loader.directory()
            };
            // Standard input, or a descriptor from the shell's `<(…)`, is something else in this
            // process.
            if path.starts_with("/dev/") || !directory.join(path).is_file() {
                values.push_str(saved);
            } else if *is_named {
                sources.push(VariableFile::new(path.into()).source(loader.environment())?);
            }
        }
        sources.push(source(&values));
        Ok(sources)
    }

    /// Fails if the plan had an ephemeral variable that is not set now.
    pub(crate) fn require_ephemerals(&self, variables: &Variables) -> Result<(), Error> {
        let Some(name) = self
            .ephemerals
            .iter()
            .find(|name| !variables.values.contains_key(name.as_str()))
        else {
            return Ok(());
        };
        let error = Diagnostic::error(
            "plan.tag",
            format!("the saved plan does not include var.{name}, because it is ephemeral"),
        );
        Err(Error::of(error.with_help(format!(
            "pass it again, with -var, -var-file or TF_VAR_{name}"
        ))))
    }
}

fn source(values: &str) -> Source {
    Source::File {
        path: "the saved plan".to_owned(),
        text: values.into(),
        is_json: false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read() {
        let tags = Vec::from_iter(
            include_str!("../../../../../tests/fixtures/format-1.plan-variables")
                .lines()
                .map(str::to_owned),
        );
        let file = |path: &str, is_named, values: &str| SavedFile {
            path: path.to_owned(),
            is_named,
            values: values.to_owned(),
        };
        let expected = SavedVariables {
            environment: "region=\"eu\"\n".to_owned(),
            files: vec![
                file("terraform.tfvars", false, "size=2\n"),
                file("my prod.tfvars", true, "zones=[\"a\", \"b\"]\n"),
            ],
            command_line: "name=\"a=b\"\n".to_owned(),
            ephemerals: vec!["token".to_owned()],
            workspace: Some("prod".to_owned()),
        };
        assert_eq!(
            SavedVariables::split(&tags),
            (expected, vec!["stage=-var x".to_owned()])
        );
    }
}
