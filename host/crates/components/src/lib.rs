//! Builds `providers-wasm/*` as WebAssembly components, which `pravo-bundled` then embeds.
//!
//! The build script does all the work, and the library is empty. This is a crate of its own because
//! the build script of `pravo-bundled` has to wait for Cranelift. Without any dependencies, this
//! script can build the providers in the meantime.
//!
//! | Question | File |
//! |---|---|
//! | How are the components built, and how can prebuilt ones be used? | `build/main.rs` |
//! | Which edits rebuild them? | `build/inputs.rs` |
//! | Why do they not contain the paths of the build machine? | `build/remap.rs` |
