//! Providers in Go: any Terraform provider, built from its unchanged source with the adapter in
//! `sdk/go`.

mod component;
mod installation;
mod overlay;
mod settings;
mod shims;

use std::fs;
use std::path::{Path, PathBuf};

use pravo_diag::Diagnostic;
use pravo_registry::Package;

use self::installation::Installation;
use self::overlay::ADAPTER;
use self::settings::Settings;
use crate::embedded::{self, File};
use crate::language::Toolchain;
use crate::project::{Project, Tool, file_error};
use crate::reference::{self, Page};

const GO: Tool = Tool {
    name: "go",
    if_missing: "install Go 1.24 or later from https://go.dev/dl",
    if_failed: "see the output above",
};

const COMPILER: Tool = Tool {
    if_failed: "see the output above. If the provider builds as a binary, it uses code that does \
                not exist for WebAssembly (GOOS=wasip1), such as cgo, golang.org/x/sys/unix or \
                parts of package syscall. Exclude that code with a build tag, or run the provider \
                as a binary",
    ..GO
};

pub(crate) struct Go;

impl Toolchain for Go {
    fn project_file(&self) -> &'static str {
        "go.mod"
    }

    /// A module may hold several providers, each in a directory with its settings.
    fn is_project(&self, directory: &Path) -> bool {
        [self.project_file(), settings::FILE]
            .iter()
            .any(|name| directory.join(name).is_file())
    }

    fn template(&self, package: &Package) -> Vec<File> {
        let renamed = |file: File| {
            let text = file.text().replace("example/greeting", &package.short());
            File::new(
                &file.path,
                text.replace(
                    "\"greeting\"",
                    &format!("\"{}\"", package.name().replace('-', "_")),
                ),
            )
        };
        embedded::below("sdk/go/template")
            .map(renamed)
            .chain([File::new(".gitignore", "/build\n")])
            .collect()
    }

    fn sdk(&self) -> Result<Vec<File>, Diagnostic> {
        Ok(Vec::new())
    }

    fn reference(&self) -> &'static [Page] {
        &[reference::GO, reference::PROTOCOL]
    }

    fn test(&self, project: &Project) -> Result<(), Diagnostic> {
        let tags = Settings::read(&project.directory)?.tags.join(",");
        GO.run(
            project
                .command("go")
                .args(["test", &format!("-tags={tags}"), "./..."]),
        )
        .map(drop)
    }

    fn build(&self, project: &Project) -> Result<PathBuf, Diagnostic> {
        let settings = Settings::read(&project.directory)?;
        let scratch = tempfile::tempdir()
            .map_err(|error| file_error("create", Path::new("a temporary directory"), &error))?;
        let module = compile(project, &settings, scratch.path())?;
        project.write_component(&settings.declaration(), &component::from_module(module)?)
    }
}

/// Compiles the provider and the adapter to a core module.
fn compile(project: &Project, settings: &Settings, scratch: &Path) -> Result<Vec<u8>, Diagnostic> {
    let go = Installation::find(project, scratch)?;
    let output = scratch.join("module.wasm");
    let Settings {
        version,
        concurrent,
        ..
    } = settings;
    let variables = format!(
        "-X main.version={version} -X {ADAPTER}/component.version={version} -X \
         {ADAPTER}/component.concurrent={concurrent} -X {ADAPTER}/component.formerNames={}",
        settings.former_names()
    );

    let mut command = go.command("build", settings);
    command.args(overlay::prepare(&go, settings, scratch)?);
    command.args([
        "-buildmode=c-shared",
        "-trimpath",
        "-buildvcs=false",
        &format!("-ldflags=-s -w -buildid= {variables}"),
    ]);
    COMPILER.run(command.arg("-o").arg(&output).arg(settings.main_package()))?;
    fs::read(&output).map_err(|error| file_error("read", &output, &error))
}
