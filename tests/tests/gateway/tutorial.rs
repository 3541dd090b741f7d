//! The manual's tutorial, which runs the real AWS provider against moto.

use pravo_tests::support::landlock::Restriction;
use pravo_tests::support::parts::{Server, program, provider_directory};
use pravo_tests::support::root::Root;
use pravo_tests::support::sandbox::repository;

fn start() -> Option<(Root, Server)> {
    Restriction::Ports.require()?;
    program("curl")?;
    program("git")?;
    let root = Root::with_mirrors(&[provider_directory()?]);
    Some((root, Server::moto()?))
}

#[test]
fn works_as_shown() {
    let Some((mut root, moto)) = start() else {
        return;
    };
    root.home.write(
        ".gitconfig",
        "[user]\nname = Ann\nemail = ann@example.com\n",
    );
    root.set("AWS_ENDPOINT_URL", &moto.url())
        .set("AWS_ACCESS_KEY_ID", "moto")
        .set("AWS_SECRET_ACCESS_KEY", "moto");
    crate::pages::run(&repository().join("docs/tutorial.md"), &root.environment());
}
