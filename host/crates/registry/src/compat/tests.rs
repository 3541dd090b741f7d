//! The tests in `tests/` also run through this API, with mirrors and registries.

use std::fs;

use super::binary::{Machine, load_on, partition};
use super::resolve::{Options, load, resolve, store};
use super::*;
use crate::binaries::LockedBinary;
use crate::{LockFile, Package, Requirement, bundled};

const RANDOM: &str = "pravo.dev/providers/hashicorp/random";

fn requirement(package: &str) -> Requirement {
    Requirement {
        package: package.to_owned(),
        ..Requirement::default()
    }
}

fn binary(package: &str) -> LockedBinary {
    toml::from_str(&format!(
        "package = {package:?}\nsource = \"example.com/acme/thing\"\nversion = \"1.0.0\"\n[hashes]"
    ))
    .unwrap()
}

#[test]
fn a_source_has_the_syntax_of_an_origin() {
    for (text, source) in [
        ("bundled", Source::Bundled),
        ("directory", Source::Directory),
        ("file:a.wasm", Source::File("a.wasm".to_owned())),
    ] {
        assert_eq!(
            (text.parse(), source.to_string()),
            (Ok(source), text.to_owned())
        );
    }
    assert_eq!(
        "ftp://x".parse::<Source>().unwrap_err(),
        "ftp://x".parse::<crate::Origin>().unwrap_err()
    );
}

#[test]
fn each_loader_sees_only_its_own_kind() {
    let root = tempfile::tempdir().unwrap();
    let options = Options {
        root: root.path().to_owned(),
        ..Options::default()
    };
    let (thing, random) = ("pravo.dev/providers/acme/thing", [requirement(RANDOM)]);
    let resolved = resolve(&random, None, &options).unwrap();
    let lock = store(&resolved, root.path())
        .unwrap()
        .with_binaries([binary(thing)]);
    lock.write(root.path()).unwrap();
    assert_eq!(Lock::read(root.path()).unwrap().as_ref(), Some(&lock));
    assert_eq!(
        LockFile::read(root.path()).unwrap().as_ref(),
        Some(lock.as_lock_file())
    );
    assert_eq!(
        lock.packages().map(Package::to_string).collect::<Vec<_>>(),
        [RANDOM, thing]
    );
    assert_eq!(
        (lock.unasked(&random).count(), lock.unasked(&[]).count()),
        (0, 1)
    );

    let both = [requirement(RANDOM), requirement(thing)];
    assert_eq!(
        partition(&both, &lock, &options).unwrap(),
        (random.to_vec(), vec![requirement(thing)])
    );
    let mut loaded = load(&both, &options).unwrap();
    assert_eq!((loaded.required.len(), loaded.left.len()), (1, 0));
    let pinned = loaded.required.remove(0);
    assert_eq!(pinned.component().unwrap().hash(), pinned.locked.hash);
    let loaded = load(&[], &options).unwrap();
    assert_eq!((loaded.required.len(), loaded.left.len()), (0, 1));
    let binaries = load_on(&Machine::default(), &random, root.path()).unwrap();
    assert!(
        matches!(&binaries[..], [(package, Err(Error::NotInitialised { .. }))] if package.to_string() == thing),
        "{binaries:?}"
    );
}

#[test]
fn resolve_does_not_answer_for_a_binary_with_a_component() {
    let requirement = Requirement {
        sources: vec!["terraform://hashicorp/random".to_owned()],
        ..requirement(RANDOM)
    };
    let error = resolve(&[requirement], None, &Options::default()).unwrap_err();
    assert!(
        matches!(error, Error::Unknown { .. }) && error.help().starts_with("Check the import path"),
        "{error}"
    );
    assert_eq!(
        BinaryError::Protocol {
            version: semver::Version::new(1, 0, 0),
            protocols: "4".to_owned()
        }
        .help(),
        "Choose another $version."
    );
}

#[test]
fn components_are_read_with_the_default_limit() {
    let (root, random) = (
        tempfile::tempdir().unwrap(),
        bundled::get(&RANDOM.parse().unwrap()).unwrap(),
    );
    assert_eq!(
        Manifest::read(random.bytes).unwrap().package.to_string(),
        RANDOM
    );
    assert_eq!(
        Manifest::read(&vec![0; MAX_COMPONENT + 1]),
        Err(ManifestError::TooLarge {
            size: MAX_COMPONENT as u64 + 1
        })
    );
    let (cache, hash) = (Cache::new(root.path()), ContentHash::of(b"genuine"));
    assert_eq!(cache.component(hash), None);
    cache.store_component(hash, b"genuine").unwrap();
    assert_eq!(cache.component(hash), Some(Ok(b"genuine".to_vec())));
    fs::write(cache.component_path(hash), "modified").unwrap();
    assert_eq!(
        cache.component(hash),
        Some(Err(ContentHash::of(b"modified")))
    );
}
