//! Up to 0.4.0, a refreshed resource was planned only if it had changed. So the recording of a plan
//! may lack the requests of a planning hook, which are in that of the apply before it.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use serde_json::Value as Json;

use super::faults::MAX_RECORDING;

/// Copies a recording, and adds the latest of the `earlier` answers to each request that it lacks.
pub(super) fn complete<'a>(
    recording: &Path,
    earlier: impl DoubleEndedIterator<Item = &'a PathBuf>,
    copy: &Path,
) -> io::Result<()> {
    let request = |exchange: &Json| exchange.get("request").map(Json::to_string);
    let mut all = read(recording)?;
    let mut known: HashSet<_> = all.iter().map(request).collect();
    for file in earlier.rev() {
        let exchanges = read(file)?.into_iter().rev();
        all.extend(exchanges.filter(|exchange| known.insert(request(exchange))));
    }
    fs::write(
        copy,
        all.iter()
            .map(Json::to_string)
            .collect::<Vec<_>>()
            .join("\n"),
    )
}

fn read(file: &Path) -> io::Result<Vec<Json>> {
    let text = pravo_files::read_text(file, MAX_RECORDING)?;
    let exchanges = serde_json::Deserializer::from_str(&text).into_iter();
    Ok(exchanges.collect::<Result<_, _>>()?)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_missing_requests_get_their_latest_earlier_answer() {
        let directory = tempfile::tempdir().unwrap();
        let [apply, plan, copy] = ["apply", "plan", "copy"].map(|name| directory.path().join(name));
        let [first, latest, stale, own] = [("hook", 1), ("hook", 2), ("read", 3), ("read", 4)]
            .map(|(request, response)| json!({"request": request, "response": response}));
        fs::write(&apply, format!("{first}\n{latest}\n{stale}\n")).unwrap();
        fs::write(&plan, own.to_string()).unwrap();
        complete(&plan, [apply].iter(), &copy).unwrap();
        assert_eq!(read(&copy).unwrap(), [own, latest]);
    }
}
