//! Reads a component's manifest and imports from its bytes, before anything is compiled.
//!
//! Sizes are checked before they are used. An import grants nothing, so a component may import an
//! interface that its manifest does not let it use: many toolchains keep all imports of a world.
//! The code itself is validated later, when it is compiled.

use std::collections::BTreeSet;

use pravo_model::capability::{Needs, SecretSource};
use serde::{Deserialize, Serialize};
use wasmparser::{Parser, Payload};

use crate::limits::{Exceeded, Limit, Limits};

/// The newest world version that this host runs.
pub const WORLD: &str = "0.2";

/// The oldest world version that this host runs.
pub(crate) const FIRST_WORLD: &str = "0.1";

/// The custom section that holds the manifest.
const SECTION: &str = "pravo:manifest";

/// The largest manifest, in bytes.
const MAX_MANIFEST: usize = 64 << 10;

/// The largest number of imports of a component.
const MAX_IMPORTS: usize = 1_000;

/// A component's description of itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    /// The world version that the component was built for.
    pub world: String,
    /// `namespace/name` of the provider.
    pub name: String,
    /// The provider's semantic version.
    pub version: String,
    /// The capabilities that the provider needs.
    #[serde(default)]
    pub needs: Needs,
}

/// What was found in a component's bytes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Inspection {
    /// The component's manifest.
    pub manifest: Manifest,
    /// The interfaces that it imports, with versions.
    pub imports: BTreeSet<String>,
}

/// Why a component is not accepted.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// The file cannot be read.
    #[error("cannot read the component {path}: {reason}")]
    Read {
        /// The path of the file.
        path: String,
        /// The reason.
        reason: String,
    },
    /// The component is too large.
    #[error("the component is too large: {0}")]
    TooLarge(Exceeded),
    /// The component differs from the one in the lock file.
    #[error(
        "the component's content has the hash sha256:{found}, but sha256:{expected} was expected: \
         it was changed since it was locked"
    )]
    Tampered {
        /// The expected hash, in hexadecimal.
        expected: String,
        /// The actual hash, in hexadecimal.
        found: String,
    },
    /// The file is not a component.
    #[error("this is not a WebAssembly component: {0}")]
    NotComponent(String),
    /// The manifest is missing or cannot be read.
    #[error("the component's manifest (custom section \"pravo:manifest\") {0}")]
    Manifest(String),
    /// The component was built for an unsupported version of the world.
    #[error(
        "the component was built for version {found} of the provider world, this pravo runs \
         versions {FIRST_WORLD} and {WORLD}: use a version of the provider that was built for one \
         of them, or another version of pravo"
    )]
    World {
        /// The version that it was built for.
        found: String,
    },
    /// The component imports an interface that providers cannot use.
    #[error(
        "the component imports {0}, which pravo does not offer: a provider may import the \
         interfaces pravo:provider/{{types,host,files}}@0.1, in world 0.2 also \
         pravo:provider/{{checkpoint,http,project,tcp,transport,wait}}@0.2, and what a language's \
         standard library needs (wasi: cli, io, clocks, random, filesystem, sockets and http, \
         version 0.2)"
    )]
    Import(String),
    /// No longer returned: such an import is accepted, and calls to it are denied.
    #[error("the component imports {import}, but its manifest does not declare the need: {need}")]
    Undeclared {
        /// The interface.
        import: String,
        /// What the manifest would have to declare.
        need: &'static str,
    },
    /// The component cannot be compiled or linked.
    #[error("the component cannot be compiled: {0}")]
    Compile(String),
}

/// Reads and checks a component's manifest and imports. Nothing is compiled or run.
///
/// # Errors
/// If the bytes are not a component that this host can run.
pub fn inspect(bytes: &[u8], limits: &Limits) -> Result<Inspection, LoadError> {
    if bytes.len() > limits.size(Limit::Component) {
        return Err(LoadError::TooLarge(limits.exceeded(Limit::Component)));
    }
    check_is_component(bytes)?;
    let (sections, imports) = scan_sections(bytes)?;
    let manifest = match sections.as_slice() {
        [section] => decode_manifest(section)?,
        [] => {
            return Err(LoadError::Manifest(
                "is missing: build it with an SDK, or add one with pravo provider attach-manifest"
                    .to_owned(),
            ));
        }
        _ => return Err(LoadError::Manifest("appears more than once".to_owned())),
    };
    for import in &imports {
        check_import(import, &manifest)?;
    }
    Ok(Inspection { manifest, imports })
}

/// Fails with a description of the bytes if they are not a component.
fn check_is_component(bytes: &[u8]) -> Result<(), LoadError> {
    let what = if bytes.starts_with(b"\x7fELF") {
        "it is native code (ELF), which is never accepted"
    } else if !bytes.starts_with(b"\0asm") {
        "it does not begin with the WebAssembly magic number"
    } else if Parser::is_core_wasm(bytes) {
        "it is a core module; build it for the target wasm32-wasip2 to get a component"
    } else if !Parser::is_component(bytes) {
        "it has an unknown version of the binary format"
    } else {
        return Ok(());
    };
    Err(LoadError::NotComponent(what.to_owned()))
}

/// Returns the manifest sections at any depth, and the names of the outermost component's imports.
fn scan_sections(bytes: &[u8]) -> Result<(Vec<&[u8]>, BTreeSet<String>), LoadError> {
    let broken = |error: wasmparser::BinaryReaderError| {
        LoadError::NotComponent(format!("it is damaged or cut off: {error}"))
    };
    let mut sections = Vec::new();
    let mut imports = BTreeSet::new();
    let mut depth = 0_u32;
    for payload in Parser::new(0).parse_all(bytes) {
        match payload.map_err(broken)? {
            Payload::Version { .. } => depth = depth.saturating_add(1),
            Payload::End(_) => depth = depth.saturating_sub(1),
            Payload::CustomSection(section) if section.name() == SECTION => {
                sections.push(section.data())
            }
            Payload::ComponentImportSection(section) if depth == 1 => {
                for import in section {
                    imports.insert(import.map_err(broken)?.name.name.to_owned());
                    if imports.len() > MAX_IMPORTS {
                        return Err(LoadError::NotComponent(format!(
                            "it has more than {MAX_IMPORTS} imports"
                        )));
                    }
                }
            }
            _ => {}
        }
    }
    Ok((sections, imports))
}

/// Parses and validates the contents of the manifest section.
fn decode_manifest(section: &[u8]) -> Result<Manifest, LoadError> {
    if section.len() > MAX_MANIFEST {
        return Err(LoadError::Manifest(format!(
            "is larger than {MAX_MANIFEST} bytes"
        )));
    }

    // The world is read first, because the manifest of another world may have a different format.
    #[derive(Deserialize)]
    struct World {
        world: String,
    }
    let broken = |error: serde_json::Error| LoadError::Manifest(format!("cannot be read: {error}"));
    let World { world } = serde_json::from_slice(section).map_err(broken)?;
    if world != WORLD && world != FIRST_WORLD {
        return Err(LoadError::World {
            found: world
                .chars()
                .take(40)
                .map(|c| if c.is_control() { '?' } else { c })
                .collect(),
        });
    }

    let manifest: Manifest = serde_json::from_slice(section).map_err(broken)?;
    if !is_provider_name(&manifest.name) {
        return Err(LoadError::Manifest(format!(
            "has the name {:?}; expected \"namespace/name\" in lowercase letters, digits, \
                 \"-\" and \"_\"",
            abbreviate(&manifest.name)
        )));
    }
    if semver::Version::parse(&manifest.version).is_err() {
        return Err(LoadError::Manifest(format!(
            "has the version {:?}, which is not a semantic version",
            abbreviate(&manifest.version)
        )));
    }
    check_needs(&manifest.needs)?;
    Ok(manifest)
}

/// Whether `name` has the form `namespace/name`, in the characters that are allowed.
fn is_provider_name(name: &str) -> bool {
    let is_valid_part = |part: &str| {
        !part.is_empty()
            && part.bytes().all(|byte| {
                byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-' || byte == b'_'
            })
    };
    let Some((namespace, short_name)) = name.split_once('/') else {
        return false;
    };
    is_valid_part(namespace) && is_valid_part(short_name) && name.len() <= 200
}

/// Rejects needs that only the operator may state. A component may suggest the environment variable
/// that holds a token, but cannot name files, commands, proxies or clusters.
fn check_needs(needs: &Needs) -> Result<(), LoadError> {
    let mut sources = needs.net.iter().flat_map(|host| host.terms().sources());
    if needs.proxies.is_empty()
        && needs.clusters.is_empty()
        && sources.all(|source| matches!(source, SecretSource::Env(_)))
    {
        return Ok(());
    }
    Err(LoadError::Manifest(
        "names a proxy, a cluster, or a file or command for a credential; only the operator can \
         set those"
            .to_owned(),
    ))
}

fn abbreviate(text: &str) -> String {
    text.chars().take(80).collect()
}

/// Fails unless the host offers an interface, such as `wasi:io/streams@0.2.0`, in the world of the
/// manifest.
fn check_import(import: &str, manifest: &Manifest) -> Result<(), LoadError> {
    let refused = || {
        LoadError::Import(
            import
                .chars()
                .take(200)
                .flat_map(char::escape_default)
                .collect(),
        )
    };
    let (interface, version) = import.split_once('@').ok_or_else(refused)?;
    let (package, name) = interface.split_once('/').ok_or_else(refused)?;
    let version = semver::Version::parse(version).map_err(|_| refused())?;

    let is_wasi = matches!(
        package,
        "wasi:cli"
            | "wasi:io"
            | "wasi:clocks"
            | "wasi:random"
            | "wasi:filesystem"
            | "wasi:sockets"
            | "wasi:http"
    );
    let is_release =
        |major, minor| version.major == major && version.minor == minor && version.pre.is_empty();
    let is_offered = match (package, name) {
        ("pravo:provider", "types" | "host" | "files") => is_release(0, 1),
        ("pravo:provider", "checkpoint" | "http" | "project" | "tcp" | "transport" | "wait") => {
            manifest.world == WORLD && is_release(0, 2)
        }
        _ => is_wasi && is_release(0, 2),
    };
    if is_offered { Ok(()) } else { Err(refused()) }
}
