//! `pravo lsp`

use std::io;

use clap::Args;
use pravo_lsp::{Ending, Options};

use crate::context::Startup;
use crate::evaluation::Evaluation;
use crate::exit::{Done, Failure, Outcome};

/// `pravo lsp`
#[derive(Clone, Debug, Args)]
#[command(after_help = "Examples:\n  pravo lsp\n  pravo lsp --stage dev")]
pub(crate) struct Lsp {
    #[command(flatten)]
    evaluation: Evaluation,
    /// Use stdin and stdout, which is the default; some editors pass this option
    #[arg(long)]
    stdio: bool,
}

pub(super) fn run(startup: &Startup, arguments: &Lsp) -> Outcome {
    let mut parameters = arguments.evaluation.parameters();
    parameters.stage.clone_from(&startup.stage);
    let options = Options {
        environment: startup.environment.clone(),
        parameters,
    };
    match pravo_lsp::serve(options, io::stdin(), io::stdout()) {
        Ok(Ending::AfterShutdown) => Ok(Done::Success),
        Ok(Ending::WithoutShutdown) => Ok(Done::Failed),
        Err(error) => Err(Failure::message(
            "lsp.protocol",
            format!("cannot communicate with the editor: {error}"),
        )),
    }
}
