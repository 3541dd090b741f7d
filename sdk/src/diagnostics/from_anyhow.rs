//! Lets `?` convert the errors of `anyhow`.

use super::{Diagnostic, DiagnosticExt, Diagnostics};

/// The outermost context becomes the summary, and each cause a line of the detail.
impl From<anyhow::Error> for Diagnostics {
    fn from(error: anyhow::Error) -> Self {
        // An error of the SDK that has only passed through `anyhow` is reported as it would have
        // been otherwise.
        if error.source().is_none() {
            if let Some(diagnostics) = error.downcast_ref::<Diagnostics>() {
                return diagnostics.clone();
            }
            if let Some(failed_request) = error.downcast_ref::<crate::http::Error>() {
                return failed_request.clone().into();
            }
        }

        let causes: Vec<String> = error
            .chain()
            .skip(1)
            .map(|cause| format!("Caused by: {cause}"))
            .collect();
        let mut diagnostic = Diagnostic::error(error.to_string(), causes.join("\n"));

        // A context does not change which attribute the error is about.
        if let Some(Diagnostics(inner)) = error.downcast_ref::<Diagnostics>()
            && inner.len() == 1
        {
            diagnostic = diagnostic.at(inner[0].path.clone());
        }
        diagnostic.into()
    }
}
