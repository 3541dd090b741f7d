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

use self::installation::GoInstallation;
use self::overlay::ADAPTER;
use self::settings::GoSettings;
use crate::embedded::{self, ProjectFile};
use crate::language::Toolchain;
use crate::project::{BuildTool, Project, file_error};
use crate::reference::{self, ReferencePage};

const GO: BuildTool = BuildTool {
    name: "go",
    if_missing: "install Go 1.27 or later from https://go.dev/dl",
    if_failed: "see the output above",
};

const COMPILER: BuildTool = BuildTool {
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

    fn template(&self, package: &Package) -> Vec<ProjectFile> {
        let renamed = |file: ProjectFile| {
            let text = file.text().replace("example/greeting", &package.short());
            ProjectFile::new(
                &file.path,
                text.replace(
                    "\"greeting\"",
                    &format!("\"{}\"", package.name().replace('-', "_")),
                ),
            )
        };
        embedded::below("sdk/go/template")
            .map(renamed)
            .chain([ProjectFile::new(".gitignore", "/build\n")])
            .collect()
    }

    fn sdk(&self) -> Result<Vec<ProjectFile>, Diagnostic> {
        Ok(Vec::new())
    }

    fn reference(&self) -> &'static [ReferencePage] {
        &[reference::GO, reference::PROTOCOL]
    }

    fn test(&self, project: &Project) -> Result<(), Diagnostic> {
        let tags = GoSettings::read(&project.directory)?.tags.join(",");
        GO.run(
            project
                .command("go")
                .args(["test", &format!("-tags={tags}"), "./..."]),
        )
        .map(drop)
    }

    fn build(&self, project: &Project) -> Result<PathBuf, Diagnostic> {
        let settings = GoSettings::read(&project.directory)?;
        let scratch = tempfile::tempdir()
            .map_err(|error| file_error("create", Path::new("a temporary directory"), &error))?;
        let module = compile(project, &settings, scratch.path())?;
        project.write_component(&settings.declaration(), &component::from_module(module)?)
    }
}

/// Compiles the provider and the adapter to a core module.
fn compile(
    project: &Project,
    settings: &GoSettings,
    scratch: &Path,
) -> Result<Vec<u8>, Diagnostic> {
    let go = GoInstallation::find(project, scratch)?;
    let output = scratch.join("module.wasm");
    let GoSettings {
        version,
        concurrent,
        ..
    } = settings;
    let variables = format!(
        "-X main.version={version} -X {ADAPTER}/component.version={version} -X \
         {ADAPTER}/component.concurrent={concurrent} -X {ADAPTER}/component.formerNames={} -X \
         {ADAPTER}/component.confirmsCreate={}",
        settings.former_names(),
        settings.confirms_create()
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
