//! Faults that wasmtime has fixed in its file sandbox, which began as a copy of cap-std. This list
//! is complete up to `wasmtime-wasi` 48.0.12. Its fixes for Windows, and for creating links and
//! setting times, concern operations that guests do not have here.

use super::*;

const WRITE_MODES: [WriteMode; 4] = [
    WriteMode::Truncate,
    WriteMode::Append,
    WriteMode::Atomic,
    WriteMode::CreateNew,
];

/// GHSA-vqjp-4c8c-hfgg. A slash after a link's name makes the kernel follow the link, even if it is
/// told not to. The slash can also be in the target of another link.
#[test]
fn a_link_whose_target_ends_in_a_slash_does_not_lead_out() {
    for suffix in ["/", "//", "/.", "/./"] {
        let ground = Ground::writing();
        let files = &ground.files;
        symlink("../outside", ground.path("root/exit")).unwrap();
        symlink(format!("exit{suffix}"), ground.path("root/link")).unwrap();

        for directory in ["link", "link/", "link/.", "exit/"] {
            let case = format!("{directory} with {suffix}");
            assert!(files.list_directory(directory).is_err(), "{case}");
            assert!(files.stat(directory, true).is_err(), "{case}");

            let secret = format!("{directory}/secret");
            let new = format!("{directory}/new");
            assert!(ground.read(&secret).is_err(), "{case}");
            assert!(files.stat(&secret, false).is_err(), "{case}");
            assert!(files.remove_file(&secret).is_err(), "{case}");
            assert!(files.rename(&secret, "stolen").is_err(), "{case}");
            assert!(files.create_directory(&new, 0o755, true).is_err(), "{case}");
            for how in WRITE_MODES {
                assert!(ground.write(&new, how).is_err(), "{case}");
            }
        }
        ground.assert_outside_untouched();
    }
}

/// GHSA-m9f7. cap-std passes a trailing slash on to `renameat`, which then follows a link on macOS.
/// Linux fails instead, so a rename that succeeds here shows that cap-std never got the slash.
#[test]
fn a_rename_with_a_trailing_slash_moves_the_link_and_not_its_target() {
    for (old, new) in [
        ("link/", "moved"),
        ("link", "moved/"),
        ("link//", "moved//"),
    ] {
        let ground = Ground::writing();
        symlink("../outside", ground.path("root/link")).unwrap();

        assert_eq!(ground.files.rename(old, new), Ok(()), "{old} {new}");
        assert!(ground.path("root/moved").is_symlink());
        ground.assert_outside_untouched();
    }

    let ground = Ground::writing();
    symlink("../outside", ground.path("root/link")).unwrap();
    fs::create_dir(ground.path("root/directory")).unwrap();
    assert!(ground.files.rename("directory", "link/").is_err());
    ground.assert_outside_untouched();
}

/// GHSA-2r75-cxrj-cmph and GHSA-4ch3-9j33-3pmj. A file that may only be read could be truncated, or
/// be given a name in a writable directory.
#[test]
fn a_readable_file_is_neither_truncated_nor_moved_to_a_writable_directory() {
    let ground = Ground::new(
        r#"{"fs":[{"path":".","access":"write"},{"path":"{granted}","access":"read"}]}"#,
    );
    let readable = ground.text("granted/file");
    symlink(&readable, ground.path("root/link")).unwrap();
    fs::write(ground.path("root/own"), "own").unwrap();

    for how in WRITE_MODES {
        assert!(ground.write(&readable, how).is_err());
        assert!(ground.write("link", how).is_err());
    }
    assert!(ground.files.rename(&readable, "moved").is_err());
    assert!(ground.files.rename("own", &readable).is_err());
    assert_eq!(ground.read(&readable), Ok("granted".into()));
}

/// cap-std negates a timestamp before 1970, which overflows for the earliest one.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's tmpfs")]
fn the_earliest_timestamp_causes_no_panic() {
    use std::os::unix::fs::MetadataExt as _;
    use std::time::{Duration, SystemTime};

    // Most other file systems would round the timestamp up.
    let root = tempfile::tempdir_in("/dev/shm").unwrap();
    let earliest = SystemTime::UNIX_EPOCH - Duration::from_secs(i64::MIN.unsigned_abs());
    for name in ["a", "b"] {
        let file = fs::File::create(root.path().join(name)).unwrap();
        file.set_modified(earliest).unwrap();
        assert_eq!(file.metadata().unwrap().mtime(), i64::MIN);
    }
    let grants = serde_json::from_str(r#"{"fs":[{"path":".","access":"write"}]}"#).unwrap();
    let files = applying(FileSandbox::new(root.path(), &grants));

    for follow in [false, true] {
        assert_eq!(
            files.stat("a", follow).unwrap().file_type,
            FileType::Regular
        );
    }
    files.read("a", &Limits::default()).unwrap();
    files.rename("a", "c").unwrap();
    files.remove_file("c").unwrap();
    files.write("b", b"new", WriteMode::Atomic, 0o644).unwrap();
}
