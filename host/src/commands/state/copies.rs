//! The copies of a state that a purge or a new key does not affect.

use pravo_model::settings::Location;

/// Lists the kinds of copies, with a line break before each item.
pub(super) fn copies(location: &Location) -> String {
    let of_store = match location {
        Location::File(_) => {
            "copies of the state file, snapshots of its file system, and the disk blocks that it \
             had"
        }
        Location::Postgres { .. } => {
            "the database's backups, replicas and write-ahead log, and dead rows until VACUUM FULL"
        }
        Location::S3(_) | Location::Gcs(_) | Location::Azure(_) => {
            "earlier versions and soft-deleted objects in the bucket, and its replicas"
        }
    };
    let others = [
        "the caches in .pravo/state of other checkouts and CI jobs, until pravo next runs there",
        "backups, and the output of pravo state pull",
        "frozen copies that pravo state move-to left behind",
        "saved plans, pravo.state.unrecorded-* files and job logs",
        "the states of other roots that read it or were given its records",
    ];
    [of_store]
        .into_iter()
        .chain(others)
        .map(|copy| format!("\n  - {copy}"))
        .collect()
}
