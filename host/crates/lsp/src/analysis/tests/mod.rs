//! In the sources of these tests, `‸` marks the cursor.

mod completion;
mod conformance;
mod hover;
mod references;
mod robustness;
mod schemas;

use std::path::Path;
use std::sync::Arc;

use pravo_model::schema::ProviderSchema;
use pravo_model::{Address, Segment};

use super::{Completion, Context, EvaluatedField, Snapshot};

const MAIN: &str = "/demo/main.cue";

const HEAD: &str = r#"package demo

import (
	"example.com/demo/parts"
	vpc "pravo.dev/modules/acme/vpc/aws"
	"pravo.dev/providers/hashicorp/aws"
	"strings"
)
"#;

const OTHER: &str = r#"package demo

import (
	"pravo.dev/providers/hashicorp/aws"
	"pravo.dev/providers/hashicorp/random"
)

$aws:    aws.#Provider
$random: random.#Provider
let R = $random.#Resource

// The shop's mascot.
pet: R.random_pet & {length: 2}
"#;

const PARTS: &str = r#"package parts

#Site: {
	_internal: 1
	size: *"small" | "large"
	// The host name.
	name: string
	"x-y"?: bool
	input: _
	output: input
}
"#;

const MODULE: &str = "package aws\n#Module: {\n@host(module)\n$version?: string\n$inputs?: {azs?: \
                      _, cidr!: null | string}\nvpc_id: _\n}\n";

struct Surroundings;

impl Context for Surroundings {
    fn schema(&self, import_path: &str) -> Option<Arc<ProviderSchema>> {
        schemas::schema(import_path.rsplit('/').next()?)
    }

    fn import_paths(&self) -> Vec<String> {
        vec!["pravo.dev/providers/hashicorp/aws".to_owned()]
    }

    fn package(&self, import_path: &str) -> Option<Snapshot> {
        let (path, text) = match import_path {
            "example.com/demo/parts" => ("/demo/parts/site.cue", PARTS),
            "pravo.dev/modules/acme/vpc/aws" => ("vpc.cue", MODULE),
            path => ("builtin.cue", pravo_specification::package::builtin(path)?),
        };
        Some(Snapshot::new([(path.into(), text.into())]))
    }

    fn fields(&self, path: &[Segment]) -> Vec<EvaluatedField> {
        let field = EvaluatedField {
            name: "made-up".to_owned(),
            kind: "int".to_owned(),
        };
        Vec::from_iter((path == [Segment::Field("loaded".to_owned())]).then_some(field))
    }

    fn value(&self, path: &[Segment]) -> Option<String> {
        Some(format!("value of {}", Address::from_segments(path).ok()?))
    }
}

fn snapshot(main: &str) -> Snapshot {
    Snapshot::new([
        (MAIN.into(), main.into()),
        ("/demo/other.cue".into(), OTHER.into()),
    ])
}

/// Asks a question at the cursor of a source, which gets [`HEAD`] unless it has a package clause.
fn ask<T>(source: &str, question: fn(&Snapshot, &dyn Context, &Path, usize) -> T) -> T {
    let text = if source.starts_with("package") {
        source.to_owned()
    } else {
        format!("{HEAD}{source}")
    };
    question(
        &snapshot(&text.replace('‸', "")),
        &Surroundings,
        Path::new(MAIN),
        text.find('‸').unwrap(),
    )
}

fn complete(source: &str) -> Vec<Completion> {
    ask(source, Snapshot::completions).items
}
