//! Evaluates CUE files as one package and prints the value, as `pravo eval` does, but for packages
//! that are not standard ones.
//!
//! usage: evaluate [--out cue|json|yaml|def|fmt|none] [--counts] FILE…
//!
//! `--counts` tells on standard error what each stage took, and what the evaluator did. With
//! `none`, everything is checked and nothing is printed; with `fmt`, the files are laid out and not
//! evaluated.

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Instant;

use pravo_cue::export::{self, cue, json, values, yaml};
use pravo_cue::program::{LoadedPackage, Loader, build};
use pravo_cue::session::{LimitExceeded, Limits, Session, Want};
use pravo_cue::syntax::{Format, Options, ast::File, format_file, parse_file};
use pravo_diag::{Diagnostic, SourceMap, Style};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Knows the standard packages only.
struct Standard;

impl Loader for Standard {
    fn package(&mut self, path: &str, _: &mut SourceMap) -> Result<LoadedPackage, Box<Diagnostic>> {
        let found = pravo_cue::packages::package(path).map(LoadedPackage::Standard);
        found.ok_or_else(|| {
            Box::new(Diagnostic::error(
                "cue.import",
                format!("package \"{path}\" is not available here"),
            ))
        })
    }
}

/// What each stage took, where that is asked for.
struct Stages {
    told: bool,
    start: Instant,
}

impl Stages {
    fn end(&mut self, name: &str) {
        if self.told {
            let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
            let peak = status
                .lines()
                .find_map(|line| line.strip_prefix("VmHWM:"))
                .map_or("unknown", str::trim);
            eprintln!(
                "{name:10} {:9.1} ms   peak {peak}",
                self.start.elapsed().as_secs_f64() * 1e3
            );
            self.start = Instant::now();
        }
    }
}

fn main() -> ExitCode {
    let (mut form, mut paths, mut stages) = (
        "cue".to_owned(),
        Vec::new(),
        Stages {
            told: false,
            start: Instant::now(),
        },
    );
    let mut arguments = std::env::args().skip(1);
    while let Some(argument) = arguments.next() {
        match argument.as_str() {
            "--out" => form = arguments.next().unwrap_or_default(),
            "--counts" => stages.told = true,
            _ => paths.push(argument),
        }
    }
    let mut sources = SourceMap::new();
    let result = read(&paths, &form, &mut sources, &mut stages).and_then(|files| match files {
        Some(files) => evaluate(files, &form, &mut sources, &mut stages),
        None => Ok(()),
    });
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(diagnostics) => {
            eprint!(
                "{}",
                pravo_diag::render_all(&diagnostics, &sources, Style::default())
            );
            ExitCode::FAILURE
        }
    }
}

/// Parses files; where they are only laid out, that is printed and nothing is left to do.
fn read(
    paths: &[String],
    form: &str,
    sources: &mut SourceMap,
    stages: &mut Stages,
) -> Result<Option<Vec<File>>, Vec<Diagnostic>> {
    let (mut files, mut diagnostics) = (Vec::new(), Vec::new());
    for path in paths {
        let text = std::fs::read_to_string(path)
            .map_err(|error| vec![Diagnostic::error("file", format!("{path}: {error}"))])?;
        let id = sources.add(path, text);
        let parsed = parse_file(sources, id, &Options::default());
        if form == "fmt" && parsed.diagnostics.is_empty() {
            print!(
                "{}",
                format_file(
                    &parsed.file,
                    sources.get(id).map_or("", |source| source.text()),
                    Format::default()
                )
            );
        }
        diagnostics.extend(parsed.diagnostics);
        files.push(parsed.file);
    }
    stages.end("parse");
    if !diagnostics.is_empty() {
        return Err(diagnostics);
    }
    Ok((form != "fmt").then_some(files))
}

fn evaluate(
    files: Vec<File>,
    form: &str,
    sources: &mut SourceMap,
    stages: &mut Stages,
) -> Result<(), Vec<Diagnostic>> {
    let program = build("", &files, &mut Standard, sources);
    // JSON needs no more than values: the syntax trees make room for them.
    let files = if form == "json" { Vec::new() } else { files };
    stages.end("lower");
    if program.diagnostics.iter().any(Diagnostic::is_error) {
        return Err(program.diagnostics.clone());
    }
    let mut session = Session::new(Arc::new(program), Limits::default());
    let root = session.root();
    session.want(root, Want::Final);
    let ended = session.run();
    stages.end("evaluate");
    if stages.told {
        eprintln!("{:?}", session.stats());
    }
    ended.map_err(exceeded)?;
    let wrong = session
        .errors(root)
        .into_iter()
        .filter(|(_, code)| code.is_final());
    let wrong: Vec<Diagnostic> = wrong
        .take(values::MAXIMUM_FOUND)
        .filter_map(|(node, _)| session.error(node))
        .collect();
    if !wrong.is_empty() {
        return Err(wrong);
    }
    print!("{}", written(&mut session, &files, form, sources)?);
    stages.end("export");
    // The process ends; the system frees all memory at once.
    std::mem::forget(session);
    Ok(())
}

/// The value of the package in a form.
fn written(
    session: &mut Session,
    files: &[File],
    form: &str,
    sources: &SourceMap,
) -> Result<String, Vec<Diagnostic>> {
    let root = session.root();
    if form == "json"
        && let Some(text) = json::pretty_node(session, root).map_err(exceeded)?
    {
        return Ok(text);
    }
    let tree = export::tree_of(session, root, sources).map_err(exceeded)?;
    if !matches!(form, "json" | "yaml") {
        return Ok(match form {
            "none" => String::new(),
            "def" => export::definition(files, &tree, false),
            _ => cue::evaluated(&tree, cue::Options::default(), files),
        });
    }
    let open = |found: values::Unfinished| {
        Diagnostic::error(
            "cue.incomplete",
            format!("{}: {}", found.path, found.message),
        )
    };
    let value = values::concrete(&tree).map_err(|_| {
        values::unfinished(&tree)
            .into_iter()
            .map(open)
            .collect::<Vec<_>>()
    })?;
    let text = if form == "json" {
        json::pretty(&value)
    } else {
        yaml::document(&value)
    };
    text.map_err(|_| vec![Diagnostic::error("cue.export", "a value has no form here")])
}

fn exceeded(limit: LimitExceeded) -> Vec<Diagnostic> {
    let diagnostic = Diagnostic::error("cue.limit", limit.to_string());
    vec![diagnostic.at_known(limit.span)]
}
