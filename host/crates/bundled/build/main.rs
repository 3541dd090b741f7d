//! Builds the bundled providers, and writes the list that embeds them.

mod components;
mod inputs;
mod native;
mod outline;
mod remap;

use std::error::Error;
use std::fmt::Write as _;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

use flate2::Compression;
use flate2::write::ZlibEncoder;
use sha2::{Digest, Sha256};
use wasmtime::Engine;

use crate::components::Component;

fn main() {
    if let Err(error) = run() {
        println!("cargo::error={}", error.to_string().replace('\n', "\\n"));
        eprintln!("{error}");
        std::process::exit(1);
    }
}

/// Builds and packs every provider, and writes `providers.rs`, which the library includes.
fn run() -> Result<(), Box<dyn Error>> {
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or("OUT_DIR is not set")?);
    let engine = native::engine(&env::var("TARGET")?)?;
    let script_built = env::current_exe()?.metadata()?.modified()?;
    let mut list = String::from("&[\n");
    for component in components::all(&out)? {
        let file = out.join(components::short_name(component.name));
        let sha256 = format!("{:x}", Sha256::digest(&component.bytes));
        // Compiling takes seconds, so an entry is kept until its component or this script changes.
        let entry = file.with_extension("rs");
        let key = format!("// {sha256} {script_built:?}\n");
        if !fs::read_to_string(&entry).is_ok_and(|entry| entry.ends_with(&key)) {
            // If the build is interrupted, the old entry must not vouch for the new files.
            fs::write(&entry, "")?;
            let provider = pack(&component, &sha256, engine.as_ref(), &file)?;
            fs::write(&entry, provider + &key)?;
        }
        writeln!(list, "    include!({entry:?}),")?;
    }
    Ok(fs::write(out.join("providers.rs"), list + "]")?)
}

/// Writes the parts of a provider next to `file`, and returns the expression that includes them.
fn pack(
    Component { name, bytes }: &Component,
    sha256: &str,
    engine: Option<&Engine>,
    file: &Path,
) -> Result<String, Box<dyn Error>> {
    let component = embed(&file.with_extension("wasm.zz"), &compress(bytes)?)?;
    let outline = embed(&file.with_extension("outline"), &outline::of(bytes)?)?;
    let native_code = match engine {
        Some(engine) => {
            let code = engine
                .precompile_component(bytes)
                .map_err(|error| format!("cannot compile the component {name}: {error:#}"))?;
            let code = embed(&file.with_extension("cwasm.zz"), &compress(&code)?)?;
            format!("Some({code})")
        }
        None => "None".to_owned(),
    };
    Ok(format!(
        "Provider {{ name: {name:?}, sha256: {sha256:?}, outline: {outline}, \
         component: {component}, native_code: {native_code} }}\n"
    ))
}

/// Writes a file, and returns the expression that includes it.
fn embed(path: &Path, bytes: &[u8]) -> io::Result<String> {
    fs::write(path, bytes)?;
    Ok(format!("include_bytes!({path:?})"))
}

fn compress(bytes: &[u8]) -> io::Result<Vec<u8>> {
    let level = if is_release() {
        Compression::best()
    } else {
        Compression::fast()
    };
    let mut encoder = ZlibEncoder::new(Vec::new(), level);
    encoder.write_all(bytes)?;
    encoder.finish()
}

/// Whether the size and speed of the result matter more than the time of the build.
fn is_release() -> bool {
    env::var("PROFILE").is_ok_and(|profile| profile == "release")
}
