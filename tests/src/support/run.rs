//! What the tests of one run share. nextest gives each test its own process, so they coordinate
//! through locked files.

use std::fs::{self, File};
use std::path::PathBuf;
use std::sync::LazyLock;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::sandbox::binary;

const NEXTEST_RUN_ID: &str = "NEXTEST_RUN_ID";

static ID: LazyLock<String> = LazyLock::new(|| {
    std::env::var(NEXTEST_RUN_ID).unwrap_or_else(|_| format!("{:016x}", fastrand::u64(..)))
});

/// The process that lives as long as the run: nextest, or the test executable under `cargo test`.
pub(super) fn process_id() -> u32 {
    match std::env::var_os(NEXTEST_RUN_ID) {
        Some(_) => std::os::unix::process::parent_id(),
        None => std::process::id(),
    }
}

/// Waits until no other test holds the lock of this name. Dropping the file releases it.
pub(super) fn lock(name: &str) -> File {
    let file = File::create(path(&format!("{name}.lock"))).expect("a lock can be created");
    file.lock().expect("a file can be locked");
    file
}

/// Calls `prepare` in the first test that asks for `name`, and returns its result to all tests of
/// the run. If it panics, the next test tries again.
pub(super) fn once<T: Serialize + DeserializeOwned>(name: &str, prepare: impl FnOnce() -> T) -> T {
    let _lock = lock(name);
    let file = path(&format!("{name}.{}", *ID));
    if let Ok(stored) = fs::read(&file) {
        return serde_json::from_slice(&stored).expect("an earlier test has stored its result");
    }
    let result = prepare();
    let json = serde_json::to_vec(&result).expect("the result is plain data");
    fs::write(&file, json).expect("a file can be written");
    result
}

fn path(name: &str) -> PathBuf {
    let directory = binary().with_file_name("runs");
    fs::create_dir_all(&directory).expect("a directory can be created");
    directory.join(name)
}
