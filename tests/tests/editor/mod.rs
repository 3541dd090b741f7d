//! `pravo lsp`, driven by a minimal client and by Neovim.

pub mod client;
mod diagnostics;
mod fixes;
mod neovim;
mod protocol;
mod references;
mod rename;
mod secrets;
mod typing;

const HEAD: &str = r#"package demo

import (
	"pravo.dev/providers/hashicorp/local"
	"pravo.dev/providers/hashicorp/random"
)

$local:  local.#Provider
$random: random.#Provider

pet: $random.#Resource.random_pet & {length: 2}
"#;

const MODULE: &str = "module: \"example.com/demo\"\nlanguage: version: \"v0.16.0\"\n";
