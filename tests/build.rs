//! The tests start this package's programs thousands of times. Linking them at a fixed address
//! spares the loader several hundred thousand relocations at each start.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    if std::env::var("TARGET").is_ok_and(|target| target.ends_with("-linux-gnu")) {
        println!("cargo::rustc-link-arg=-no-pie");
    }
}
