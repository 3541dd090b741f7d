//! What a case asks pravo to do.

/// A command, which the binary or the library can carry out.
#[derive(Clone, Copy, Debug)]
pub enum Request {
    /// Approves and installs the providers.
    Init,
    /// Makes a plan and saves it.
    Plan {
        /// Whether every object is read first.
        refresh_all: bool,
    },
    /// Applies the saved plan.
    Apply,
    /// Destroys all objects.
    Destroy {
        /// Whether they are read first.
        refresh: bool,
    },
    /// Shows the state.
    Show,
}

impl Request {
    /// The command line for it.
    pub fn arguments(self, plan_file: &str) -> Vec<&str> {
        match self {
            Self::Init => vec!["init", "--approve"],
            Self::Plan { refresh_all } => {
                ["plan", "--json", "--show-sensitive", "--out", plan_file]
                    .into_iter()
                    .chain(refresh_all.then_some("-refresh=all"))
                    .collect()
            }
            Self::Apply => vec!["apply", "--json", plan_file],
            Self::Destroy { refresh } => {
                let option = if refresh {
                    "-refresh=all"
                } else {
                    "-refresh=false"
                };
                vec!["destroy", "--auto-approve", "--json", option]
            }
            Self::Show => vec!["show", "--json", "--show-sensitive"],
        }
    }
}
