//! Suggestions for misspelt names.

/// Longer names get no suggestion, because the comparison takes quadratic time.
const LONGEST: usize = 200;

/// The candidate that is closest to `name`, if at most a third of its letters are inserted,
/// deleted, replaced or swapped.
pub fn nearest<'a>(name: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let length = name.chars().count();
    let limit = (length / 3).max(1);
    candidates
        .into_iter()
        .filter(|candidate| {
            length <= LONGEST && candidate.chars().count().abs_diff(length) <= limit
        })
        .map(|candidate| (strsim::osa_distance(name, candidate), candidate))
        .filter(|(distance, _)| *distance <= limit)
        .min()
        .map(|(_, candidate)| candidate)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_name_is_suggested() {
        let names = ["filename", "content", "file_permission", "id"];
        for (name, expected) in [
            ("file_permision", Some("file_permission")),
            ("conetnt", Some("content")),
            ("filenam", Some("filename")),
            ("xyz", None),
            ("idd", Some("id")),
        ] {
            assert_eq!(nearest(name, names), expected, "{name}");
        }
    }
}
