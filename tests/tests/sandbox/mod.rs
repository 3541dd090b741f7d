//! What the sandbox promises about a stranger's component, through the command line.

mod activity;
mod approvals;
pub(crate) mod descriptions;
mod files;
mod guarantees;
mod listed;
mod releases;
mod self_hosted;

use std::ops::Deref;

use pravo_tests::support::guest;
use pravo_tests::support::sandbox::{Ran, Sandbox};

use crate::network::servers::Server;

const KEY: &str = "withheld-value";
const APPLY: &str = "apply --auto-approve";
const INIT: &str = "init --approve";

/// A root with the instance `$probe` of `test/probe`, and the service that it is configured for.
struct Probe {
    root: Sandbox,
    service: Server,
}

impl Deref for Probe {
    type Target = Sandbox;

    fn deref(&self) -> &Sandbox {
        &self.root
    }
}

impl Probe {
    fn new(declarations: &str) -> Self {
        Self::with_scheme("http", declarations)
    }

    fn with_scheme(scheme: &str, declarations: &str) -> Self {
        let probe = Self {
            root: Sandbox::new(),
            service: Server::service(scheme),
        };
        probe.write(
            "probe.wasm",
            std::fs::read(guest::component("probe")).unwrap(),
        );
        probe.declare(declarations);
        probe
    }

    /// `URL` stands for the service's, and `LOOK` and `JOB` for the two types.
    fn declare(&self, declarations: &str) {
        let declarations = declarations
            .replace("URL", &self.service.url)
            .replace("LOOK", "$probe.#Data.probe_look")
            .replace("JOB", "$probe.#Resource.probe_job");
        let head = r#"package demo
            import "pravo.dev/providers/test/probe"
            $probe: probe.#Provider & {$source: "file:probe.wasm"}"#;
        self.write("main.cue", format!("{head}\n{declarations}\n"));
    }

    /// Replaces the component with a release that has this version and these needs.
    fn release(&self, version: &str, needs: &str) {
        let built = std::fs::read(guest::component("probe")).unwrap();
        let release = crate::registries::with_manifest(built, "test/probe", version, needs);
        self.write("probe.wasm", release);
    }

    /// Gives `$probe` these fields.
    fn grant(&self, fields: &str) {
        self.write(
            "grants.cue",
            format!("package demo\n$probe: {{\n{fields}\n}}\n"),
        );
    }

    /// Pastes the first grant that a message advises, and approves it.
    #[track_caller]
    fn follow(&self, message: &str) -> Ran {
        let advice = message
            .lines()
            .find_map(|line| Some(&line[line.find("$allow: ")?..=line.rfind(']')?]));
        self.grant(advice.expect(message));
        self.run(INIT).exits(0)
    }

    fn run(&self, line: &str) -> Ran {
        self.run_with(line, &[])
    }

    fn run_with(&self, line: &str, variables: &[(&str, &str)]) -> Ran {
        let usual = [
            ("PROBE_SERVER", self.service.url.as_str()),
            ("DEPLOY_KEY", KEY),
        ];
        crate::network::run(&self.root, line, &[&usual, variables].concat())
    }
}
