//! What a peer did in one history, so that pravo can be compared with it on any machine.

use std::collections::VecDeque;
use std::fs::{self, File};
use std::path::PathBuf;

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use pravo_tests::support::sandbox::repository;
use serde::{Deserialize, Serialize};

use super::program::Program;
use super::text::Files;

const OUTDATED: &str =
    "this history is no longer the recorded one; tests/README.md says how to record it again";

/// One command and its result.
#[derive(Serialize, Deserialize)]
pub struct Exchange {
    pub line: String,
    /// A hash of the code, the state and the objects before the command.
    pub inputs: String,
    /// The standard output, or else the errors.
    pub result: Result<String, String>,
    /// The state and the objects afterwards, if they changed.
    pub effects: Option<Files>,
}

#[derive(Default)]
pub struct Recording(VecDeque<Exchange>);

impl Recording {
    pub fn load(program: Program, seed: u64) -> Self {
        let path = path(program, seed);
        let text = File::open(&path)
            .and_then(|file| std::io::read_to_string(GzDecoder::new(file)))
            .unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        Self(serde_json::from_str(&text).unwrap())
    }

    pub fn save(&self, program: Program, seed: u64) {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
        serde_json::to_writer_pretty(&mut encoder, &self.0).unwrap();
        fs::write(path(program, seed), encoder.finish().unwrap()).unwrap();
    }

    pub fn add(&mut self, exchange: Exchange) {
        self.0.push_back(exchange);
    }

    /// The next exchange, which must be for this command and these inputs.
    pub fn take(&mut self, line: &str, inputs: &str) -> Exchange {
        let exchange = self.0.pop_front().expect(OUTDATED);
        assert_eq!(exchange.line, line, "{OUTDATED}");
        assert_eq!(exchange.inputs, inputs, "{OUTDATED}");
        exchange
    }

    pub fn assert_exhausted(&self) {
        assert!(self.0.is_empty(), "{OUTDATED}");
    }
}

fn path(program: Program, seed: u64) -> PathBuf {
    repository()
        .join("tests/conformance/histories")
        .join(format!("{}-{seed}.json.gz", program.name()))
}
