//! The build script of the CLI.

mod commit;
mod linker;

fn main() {
    println!("cargo::rerun-if-changed=build");
    if let Some(commit) = commit::find() {
        println!("cargo::rustc-env=PRAVO_BUILT_FROM={commit}");
    }
    if is_release() {
        linker::merge_functions();
        linker::pack_relocations();
    }
}

fn is_release() -> bool {
    std::env::var("PROFILE").is_ok_and(|profile| profile == "release")
}
