//! Builds the bundled providers, and writes the list that embeds them.

mod components;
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

use crate::components::Component;

fn main() {
    if let Err(error) = run() {
        println!("cargo::error={}", error.to_string().replace('\n', "\\n"));
        eprintln!("{error}");
        std::process::exit(1);
    }
}

fn run() -> Result<(), Box<dyn Error>> {
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or("OUT_DIR is not set")?);
    let engine = native::engine(&env::var("TARGET")?)?;
    let mut list = String::from("&[\n");
    for Component { name, bytes } in components::all(&out)? {
        let file = out.join(components::short_name(name));
        let component = embed(&file.with_extension("wasm.zz"), &compress(&bytes)?)?;
        let outline = embed(&file.with_extension("outline"), &outline::of(&bytes)?)?;
        let native_code = match &engine {
            Some(engine) => {
                let code = engine
                    .precompile_component(&bytes)
                    .map_err(|error| format!("cannot compile the component {name}: {error:#}"))?;
                format!(
                    "Some({})",
                    embed(&file.with_extension("cwasm.zz"), &compress(&code)?)?
                )
            }
            None => "None".to_owned(),
        };
        let sha256 = Sha256::digest(&bytes);
        let contents =
            format!("outline: {outline}, component: {component}, native_code: {native_code}");
        writeln!(
            list,
            "    Provider {{ name: {name:?}, sha256: \"{sha256:x}\", {contents} }},"
        )?;
    }
    Ok(fs::write(out.join("providers.rs"), list + "]")?)
}

/// Writes a file, and returns the expression that includes it.
fn embed(path: &Path, bytes: &[u8]) -> io::Result<String> {
    fs::write(path, bytes)?;
    Ok(format!("include_bytes!({path:?})"))
}

fn compress(bytes: &[u8]) -> io::Result<Vec<u8>> {
    let mut encoder = ZlibEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(bytes)?;
    encoder.finish()
}
