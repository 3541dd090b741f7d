//! A root with a secret of each kind, and a provider that repeats them all.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::Command;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use pravo_tests::support::guest::component;
use pravo_tests::support::sandbox::{Ran, Sandbox, repository};
use serde_json::Value;

use crate::editor::client::Client;
use crate::network::servers::Server;

/// How a secret gets into the root.
enum Source {
    /// A tag, or a variable of Terraform.
    Input(&'static str),
    /// A file that the provider reads.
    File(&'static str),
}

/// The letter of each kind, its source, and how its values start. They share no fragment, so that
/// masking one cannot hide another.
const KINDS: [(char, Source, &str); 7] = [
    ('C', Source::Input("login"), "qzcwvxjkhgfd"),
    ('S', Source::Input("sensitive"), "mxsbnplrtyvz"),
    ('E', Source::File("lease"), "jvekqwzuoxhb"),
    ('W', Source::Input("write_only"), "hbwyzfcmqnxj"),
    ('K', Source::Input("kubernetes"), "tgkxjdvbzwpq"),
    ('D', Source::File("entry"), "fpdzqhynkcvw"),
    ('I', Source::File("by-hand"), "wnixcgtjbqzm"),
];

/// The letters of the kinds that are in a text, plain or in Base64, and a dot for each other one.
pub fn kinds_in(text: &str) -> String {
    let letter = |(letter, _, start): &(char, Source, &str)| {
        let is_encoded =
            |skip: usize| text.contains(&BASE64_STANDARD.encode(&start[skip..skip + 9]));
        if text.contains(start) || (0..3).any(is_encoded) {
            *letter
        } else {
            '.'
        }
    };
    KINDS.iter().map(letter).collect()
}

pub fn fixture(name: &str) -> PathBuf {
    repository().join("tests/tests/secrets").join(name)
}

pub struct Planted {
    pub root: Sandbox,
    server: Server,
    language: &'static str,
    inputs: Vec<(String, String)>,
    generation: u32,
}

impl Planted {
    pub fn new(language: &'static str) -> Self {
        let mut planted = Self {
            root: Sandbox::new(),
            server: Server::service("http"),
            language,
            inputs: Vec::new(),
            generation: 0,
        };
        planted
            .root
            .write("leaky.wasm", fs::read(component("leaky")).unwrap());
        planted
            .root
            .write("main_test.cue", fs::read(fixture("main_test.cue")).unwrap());
        let expression = if language == "cue" {
            "leaky_thing"
        } else {
            "$terraform.copy"
        };
        planted.root.write("stdin", expression);
        let objects = "[leaky_thing.a, leaky_thing.b, ephemeral.leaky_lease.once, var.sensitive]";
        planted.root.write("stdin.hcl", objects);
        planted.add("main");
        planted.rotate();
        planted
    }

    /// The names and the texts of the language's files with this stem.
    fn files(&self, stem: &str) -> Vec<(String, String)> {
        let grants = format!(
            r#"{{net: [{{host: "{}", private: true}}], fs: [{{path: ".", access: "read"}}]}}"#,
            self.server.host
        );
        let file = |extension| {
            let name = format!("{stem}.{extension}");
            let text = fs::read_to_string(fixture(self.language).join(&name)).ok()?;
            Some((
                name,
                text.replace("GRANTS", &grants)
                    .replace("SERVER", &self.server.url),
            ))
        };
        ["cue", "tf"].into_iter().filter_map(file).collect()
    }

    pub fn add(&self, stem: &str) {
        for (name, text) in self.files(stem) {
            self.root.write(&name, text);
        }
    }

    /// Copies a fixture that is the same for both languages to the same path in the root.
    pub fn copy(&self, path: &str) {
        self.root.write(path, fs::read(fixture(path)).unwrap());
    }

    /// Removes the files whose names start with a prefix.
    pub fn remove(&self, prefix: &str) {
        for (path, _) in self.root.files() {
            if path
                .file_name()
                .unwrap()
                .to_string_lossy()
                .starts_with(prefix)
            {
                fs::remove_file(path).unwrap();
            }
        }
    }

    /// Gives every secret a new value.
    pub fn rotate(&mut self) {
        self.generation += 1;
        let prefix = if self.language == "cue" {
            "PRAVO_TAG_"
        } else {
            "TF_VAR_"
        };
        self.inputs.clear();
        for (_, source, start) in KINDS {
            let value = format!("{start}{}", self.generation);
            match source {
                Source::Input(name) => self.inputs.push((format!("{prefix}{name}"), value)),
                Source::File(name) => self.root.write(name, value),
            }
        }
    }

    pub fn command(&self, line: &str) -> Command {
        let mut command = self.root.command(line);
        command
            .envs(self.inputs.clone())
            .envs([("NO_PROXY", "*"), ("no_proxy", "*")]);
        command
    }

    /// Runs a command with the log turned on.
    pub fn pravo(&self, line: &str) -> Ran {
        let input = File::open(self.root.path().join("stdin")).unwrap();
        let mut command = self.command(line);
        command.env("PRAVO_LOG", "pravo=trace,provider=trace,http=trace");
        command.stdin(input).output().unwrap().into()
    }

    /// Runs pravo in Terraform's place.
    pub fn terraform(&self, line: &str) -> Ran {
        let mut command = self.command(line);
        command.env("PRAVO_AS_TERRAFORM", "1");
        let input = File::open(self.root.path().join("stdin.hcl")).unwrap();
        command.stdin(input).output().unwrap().into()
    }

    /// The editor's diagnostics and its hover for every field. It takes tags only as arguments.
    pub fn editor(&self) -> String {
        let mut command = self.root.command("lsp");
        for (name, value) in &self.inputs {
            match name.strip_prefix("PRAVO_TAG_") {
                Some(tag) => command.args(["-t", &format!("{tag}={value}")]),
                None => command.env(name, value),
            };
        }
        let mut client = Client::with(&self.root, &mut command);
        let text = self.root.read("main.cue").unwrap();
        let mut shown = client.set("main.cue", &text);
        for (offset, _) in text.match_indices(':') {
            shown.push(client.ask("hover", "main.cue", offset - 1));
        }
        Value::from(shown).to_string()
    }

    /// The contents of a file, or of all files below a directory.
    pub fn contents(&self, name: &str) -> Option<String> {
        let path = self.root.path().join(name);
        let Ok(entries) = fs::read_dir(&path) else {
            return Some(String::from_utf8_lossy(&fs::read(path).ok()?).into_owned());
        };
        entries
            .map(|entry| self.contents(entry.ok()?.path().to_str()?))
            .collect()
    }
}
