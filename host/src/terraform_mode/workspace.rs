//! `workspace`

use crate::context::CommandContext;
use crate::exit::Failure;

pub(super) enum Command {
    Show,
    List,
    New(String),
    Select(String),
    SelectOrNew(String),
    Delete(String),
}

impl Command {
    pub(super) async fn run(self, context: &CommandContext) -> Result<(), Failure> {
        let loader = &context.base;
        let select = |name: &str| {
            loader
                .select_workspace(name)
                .map(|()| format!("Switched to workspace {name:?}."))
        };
        let text = match self {
            Self::Show => loader.current_workspace()?,
            Self::List => {
                let current = loader.current_workspace()?;
                let line = |name| format!("{} {name}\n", if name == current { '*' } else { ' ' });
                loader.workspaces()?.into_iter().map(line).collect()
            }
            Self::Select(name) => select(&name)?,
            Self::SelectOrNew(name) if loader.has_workspace(&name)? => select(&name)?,
            Self::New(name) | Self::SelectOrNew(name) => {
                loader.create_workspace(&name).await?;
                format!("Created and switched to workspace {name:?}!")
            }
            Self::Delete(name) => {
                loader.delete_workspace(&name).await?;
                format!("Deleted workspace {name:?}!")
            }
        };
        context.terminal.line(&text);
        Ok(())
    }
}
