//! The host's source code, for tests that check where it calls something.

use std::collections::BTreeMap;
use std::path::Path;

use super::sandbox::repository;

/// The Rust code in the `src` directories below `host`, without comments and tests, by path
/// relative to `host`.
///
/// # Panics
/// If a file cannot be read.
pub fn host_code() -> BTreeMap<String, String> {
    let (host, mut found) = (repository().join("host"), BTreeMap::new());
    collect(&host, &host, &mut found);
    found
}

fn collect(directory: &Path, host: &Path, found: &mut BTreeMap<String, String>) {
    let paths = directory
        .read_dir()
        .expect("the directory can be read")
        .map(|entry| entry.expect("the directory can be read").path());
    for path in paths.filter(|path| path.file_stem().is_some_and(|name| name != "tests")) {
        let name = path.strip_prefix(host).expect("the file is below host");
        if path.is_dir() {
            collect(&path, host, found);
        } else if name.iter().any(|step| step == "src")
            && name.extension().is_some_and(|extension| extension == "rs")
        {
            let text = std::fs::read_to_string(&path).expect("the file can be read");
            let lines = text
                .split("#[cfg(test)]\nmod tests {")
                .next()
                .unwrap_or_default()
                .split_inclusive('\n');
            found.insert(
                name.display().to_string(),
                lines
                    .filter(|line| !line.trim_start().starts_with("//"))
                    .collect(),
            );
        }
    }
}
