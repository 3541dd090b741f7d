//! The messages of Terraform's plugin protocol, without its clients.

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let directory = "../../host/crates/legacy/proto";
    println!("cargo:rerun-if-changed={directory}");
    let definitions = protox::compile(["provider.proto"], [directory])?;
    prost_build::Config::new()
        .btree_map(["."])
        .compile_fds(definitions)?;
    Ok(())
}
