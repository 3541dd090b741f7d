//! Refuses a plan that loses data because an input of the last apply is missing: a variable that
//! this run has forgotten, or an output that another root no longer publishes.
//!
//! To find out whether a loss is due to such an input, the root is evaluated again with the input of
//! the last apply. That happens only if an input is missing and the plan loses something.

use pravo_diag::Diagnostic;
use pravo_engine::{EvaluatedBodies, Known, Plan, Wanted};
use pravo_model::plan::{Action, ResourceChange};
use pravo_model::state::StateView;
use pravo_specification::load::Tags;
use pravo_terraform::hcl::value::Value;
use pravo_terraform::variables::literal;

use super::given_variables::{GivenVariable, VariableKind, as_argument, forgotten};
use crate::base::values::some_of;
use crate::parameters::variables::VariableFile;
use crate::root::roots::OtherRoots;
use crate::workspace::variant::VariantInputs;
use crate::{Error, LoadedRoot, VariableOption, Workspace};

/// If more variables are forgotten, they are not tried one by one.
const MOST_TRIED_ALONE: usize = 8;

/// How many addresses and variables an error names.
const MOST_NAMED: usize = 5;

/// A longer value is not shown.
const LONGEST_SHOWN: usize = 100;

/// Fails if `plan` deletes or replaces something only because an input is missing.
pub(crate) async fn check(
    workspace: &Workspace,
    state: &dyn StateView,
    plan: &Plan,
) -> Result<(), Error> {
    // The steps of a test change their variables on purpose, and a saved plan has passed this check.
    let loader = &workspace.loader;
    let losses = plan.unrequested_losses();
    if losses.is_empty() || loader.purpose.is_test() || loader.parameters.is_from_saved_plan {
        return Ok(());
    }

    let forgotten = forgotten(workspace, state)?;
    let has_forgotten = forgotten.iter().any(|one| is_declared(workspace, one));
    let with_withdrawn = workspace.roots.with_withdrawn(state)?;
    if !has_forgotten && with_withdrawn.is_none() {
        return Ok(());
    }

    // Old records may break a constraint that the planned values satisfy.
    let (known, planned) = match bodies(workspace, &workspace.loaded, state, Known::Records).await {
        Ok(planned) => (Known::Records, planned),
        Err(_) => {
            let planned = bodies(workspace, &workspace.loaded, state, Known::Nothing).await?;
            (Known::Nothing, planned)
        }
    };
    let comparison = InputComparison {
        workspace,
        state,
        known,
        planned,
        losses,
    };

    if has_forgotten {
        comparison.check_variables(&forgotten).await?;
    }
    match with_withdrawn {
        Some(roots) => comparison.check_outputs(&roots).await,
        None => Ok(()),
    }
}

/// A tag in a file that `@if` leaves out is not declared now, but is needed to restore that file.
fn is_declared(workspace: &Workspace, variable: &GivenVariable) -> bool {
    variable.kind == VariableKind::Terraform
        || workspace.root().tag_usage().is_known(&variable.name)
}

async fn bodies(
    workspace: &Workspace,
    root: &LoadedRoot,
    state: &dyn StateView,
    known: Known,
) -> Result<EvaluatedBodies, Error> {
    let front_end = root.front_end();
    let engine = workspace.quiet_engine(&front_end);
    let evaluation = engine.evaluation(state, known, Wanted::Nothing);
    Ok(evaluation.bodies().await?)
}

/// Compares the bodies that were planned with those that other inputs give.
struct InputComparison<'a> {
    workspace: &'a Workspace,
    state: &'a dyn StateView,
    known: Known,
    planned: EvaluatedBodies,
    losses: Vec<&'a ResourceChange>,
}

impl<'a> InputComparison<'a> {
    async fn check_variables(&self, forgotten: &[GivenVariable]) -> Result<(), Error> {
        let avoided = self.avoided_with(forgotten, &self.workspace.roots).await;
        if avoided.as_ref().is_some_and(Vec::is_empty) {
            return Ok(());
        }

        // Name only the variables that matter by themselves, if there are any.
        let declared: Vec<&GivenVariable> = forgotten
            .iter()
            .filter(|variable| is_declared(self.workspace, variable))
            .collect();
        let mut causes = Vec::new();
        if (2..=MOST_TRIED_ALONE).contains(&declared.len()) {
            for &variable in &declared {
                let alone = std::slice::from_ref(variable);
                let avoided = self.avoided_with(alone, &self.workspace.roots).await;
                if avoided.is_none_or(|losses| !losses.is_empty()) {
                    causes.push(variable);
                }
            }
        }
        if causes.is_empty() {
            causes = declared;
        }
        Err(Error::of(self.variables_error(&causes, avoided)))
    }

    async fn check_outputs(&self, roots: &OtherRoots) -> Result<(), Error> {
        // If the code does not even accept the old outputs, it has been adapted to their absence.
        let avoided = self.avoided_with(&[], roots).await.unwrap_or_default();
        if avoided.is_empty() {
            return Ok(());
        }

        let mut outputs = Vec::new();
        for (root, names) in self.workspace.roots.withdrawn(self.state)? {
            outputs.extend(names.iter().map(|name| format!("$roots.{root}.{name}")));
        }
        let summary = format!(
            "{} would be {}, because another root no longer publishes {}",
            addresses(&avoided),
            verb(&avoided),
            some_of(&outputs, MOST_NAMED)
        );
        Err(Error::of(
            Diagnostic::error("specification.roots", summary).with_help(
                "if the output was renamed, rename it in $roots too\n\
                 to go on without the output, replace its default in $roots with a plain value",
            ),
        ))
    }

    /// The losses that the plan would not have with the `restored` variables and with `roots`.
    /// `None` if the root cannot be evaluated like that, for which the caller has its own answer.
    async fn avoided_with(
        &self,
        restored: &[GivenVariable],
        roots: &OtherRoots,
    ) -> Option<Vec<&'a ResourceChange>> {
        let variant = self.load_with(restored, roots)?;
        let other = bodies(self.workspace, &variant, self.state, self.known).await;
        Some(self.planned.losses_avoided_by(&other.ok()?, &self.losses))
    }

    fn load_with(&self, restored: &[GivenVariable], roots: &OtherRoots) -> Option<LoadedRoot> {
        let mut arguments = self.workspace.root().tags().arguments();
        let mut assignments = String::new();
        for variable in restored {
            let value = match &variable.value {
                Some(value) => value.clone(),
                None => self.stand_in(variable)?,
            };
            match variable.kind {
                VariableKind::Tag => arguments.push(value),
                VariableKind::Terraform => assignments += &format!("{}={value}\n", variable.name),
            }
        }

        let overriding = (!assignments.is_empty()).then(|| {
            VariableOption::File(VariableFile::with_text(
                "the last apply".into(),
                assignments,
            ))
        });
        let variant = self.workspace.load_variant(VariantInputs {
            tags: &Tags::parse(arguments.iter().map(String::as_str)),
            overriding,
            ephemeral_tags: &[],
            ephemeral_variables: &[],
            roots,
        });
        variant.ok()
    }

    /// A value in place of a secret, which the state does not have. Any value other than the present
    /// one shows what depends on the variable. There is no such value for a collection.
    fn stand_in(&self, variable: &GivenVariable) -> Option<String> {
        let name = variable.name.as_str();
        if variable.kind == VariableKind::Tag {
            let default = self.workspace.root().tag_usage().written_default(name);
            return Some(format!(
                "{name}={}",
                other_than(default.unwrap_or_default())
            ));
        }

        let present = self.workspace.loaded.variables.values.get(name)?;
        if present.as_sequence().is_some() || present.as_mapping().is_some() {
            return None;
        }
        Some(literal(&Value::string(other_than(&as_argument(present)))))
    }

    /// `avoided` is `None` if the comparison has failed, so that any loss may be due to `causes`.
    fn variables_error(
        &self,
        causes: &[&GivenVariable],
        avoided: Option<Vec<&ResourceChange>>,
    ) -> Diagnostic {
        let names = some_of(causes.iter().map(|cause| &cause.name), MOST_NAMED);
        let losses = avoided.as_deref().unwrap_or(&self.losses);
        let link = if avoided.is_some() { "because" } else { "and" };
        let summary = format!(
            "{} would be {}, {link} this run lacks {names}, which the last apply set",
            addresses(losses),
            verb(losses),
        );

        let mut detail: Vec<String> = causes
            .iter()
            .take(MOST_NAMED)
            .map(|one| origin(one))
            .collect();
        if avoided.is_none() {
            detail.push("pravo cannot tell whether the plan would be the same with it.".to_owned());
        }

        let mut help = vec!["pass the same variables as in the last apply".to_owned()];
        let confirmations: Option<Vec<String>> =
            causes.iter().map(|one| self.confirmation(one)).collect();
        help.push(match confirmations {
            Some(options) => format!("to confirm the loss, pass {}", options.join(" ")),
            None => {
                "to confirm the loss, pass the value that you want, or name the resource: with \
                     -replace for a replacement, and otherwise with destroy -target"
                    .to_owned()
            }
        });
        Diagnostic::error("plan.forgotten_variable", summary)
            .with_detail(detail.join("\n"))
            .with_help(help.join("\n"))
    }

    /// The option that gives a variable the value which it has in this run. `None` if that value may
    /// be a secret, is computed, or cannot be written on the command line.
    fn confirmation(&self, variable: &GivenVariable) -> Option<String> {
        let name = variable.name.as_str();
        variable.value.as_ref()?;

        let usage = self.workspace.root().tag_usage();
        let (option, value) = match variable.kind {
            VariableKind::Tag if !usage.has_field(name) => ("-t", "false".to_owned()),
            VariableKind::Tag => ("-t", usage.written_default(name)?.to_owned()),
            VariableKind::Terraform => {
                let present = self.workspace.loaded.variables.values.get(name)?;
                ("-var", as_argument(present))
            }
        };
        if value == "null" || value.len() > LONGEST_SHOWN || value.contains(['\'', '\n']) {
            return None;
        }

        let is_plain = |letter: char| letter.is_alphanumeric() || "-_./:,".contains(letter);
        Some(if value.chars().all(is_plain) {
            format!("{option} {name}={value}")
        } else {
            format!("{option} '{name}={value}'")
        })
    }
}

/// A text that differs from `present`, and is a boolean or a number if `present` is one.
fn other_than(present: &str) -> String {
    match present {
        "true" => "false".to_owned(),
        "false" => "true".to_owned(),
        _ if present.parse::<f64>().is_ok() => format!("1{}", present.trim_start_matches('-')),
        _ => format!("{present}other"),
    }
}

/// A sentence on what the last apply had for a variable.
fn origin(variable: &GivenVariable) -> String {
    let name = &variable.name;
    let shown = variable
        .value
        .as_ref()
        .filter(|value| value.len() <= LONGEST_SHOWN && !value.contains(char::is_control));
    let setting = match (shown, variable.kind) {
        (Some(argument), VariableKind::Tag) => argument.clone(),
        (Some(value), VariableKind::Terraform) => format!("{name} = {value}"),
        (None, _) => format!("a value for {name}"),
    };
    match &variable.file {
        Some(file) => format!("The last apply had {setting} from {file}, which was not read now."),
        None => format!("The last apply had {setting}."),
    }
}

fn addresses(losses: &[&ResourceChange]) -> String {
    // A deleted record may have made room for another one. `destroy -target` needs the address that
    // the record has in the state.
    let addresses = losses.iter().map(|change| match &change.previous {
        Some(stored) if change.action == Action::Delete => stored,
        _ => &change.address,
    });
    some_of(addresses, MOST_NAMED)
}

fn verb(losses: &[&ResourceChange]) -> &'static str {
    if losses.iter().any(|change| change.action == Action::Delete) {
        "destroyed"
    } else {
        "replaced"
    }
}
