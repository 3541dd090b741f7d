//! Orders merged fields consistently with their order in every struct, if that is possible.

use std::collections::{HashMap, HashSet};

/// Merges the label lists of several structs into one order. If several labels may come next, the
/// one of the earliest struct is taken. If all wait for each other, the first goes ahead.
pub(super) fn sorted(structs: &[Vec<String>]) -> Vec<String> {
    // For each label, count the structs in which it still has a predecessor.
    let mut waiting: HashMap<&str, usize> = HashMap::new();
    for labels in structs {
        for label in labels.iter().skip(1) {
            *waiting.entry(label).or_default() += 1;
        }
    }

    // The labels that each struct has left.
    let mut fronts: Vec<&[String]> = structs.iter().map(Vec::as_slice).collect();
    let mut out = Vec::new();
    let mut sorted = HashSet::new();

    // The structs before this index have no labels left.
    let mut begin = 0;
    while let Some(at) = next_struct(&fronts, &mut begin, &mut waiting) {
        let Some((first, rest)) = fronts.get(at).and_then(|front| front.split_first()) else {
            break;
        };
        if let Some(front) = fronts.get_mut(at) {
            *front = rest;
        }
        // The last label of a struct waits until nothing else can come.
        if let [following, _, ..] = rest
            && let Some(count) = waiting.get_mut(following.as_str())
        {
            *count = count.saturating_sub(1);
        }
        if sorted.insert(first) {
            out.push(first.clone());
        }
    }
    out
}

/// The index of the struct whose first remaining label comes next, or `None` if all are used up.
/// Advances `begin` past empty structs. If every label is waiting, releases the first.
fn next_struct(
    fronts: &[&[String]],
    begin: &mut usize,
    waiting: &mut HashMap<&str, usize>,
) -> Option<usize> {
    *begin += fronts
        .iter()
        .skip(*begin)
        .take_while(|front| front.is_empty())
        .count();
    let free = |front: &&[String]| {
        front
            .first()
            .is_some_and(|label| waiting.get(label.as_str()).is_none_or(|count| *count == 0))
    };
    if let Some(at) = fronts.iter().skip(*begin).position(free) {
        return Some(*begin + at);
    }
    let at = fronts.iter().position(|front| !front.is_empty())?;
    let label = fronts.get(at)?.first()?;
    if let Some(count) = waiting.get_mut(label.as_str()) {
        *count = 0;
    }
    Some(at)
}

#[cfg(test)]
mod tests {
    use super::sorted;

    #[test]
    fn every_order_is_kept_where_that_is_possible() {
        let labels = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
        for (structs, expected) in [
            (&["a c", "a b c"][..], "a b c"),
            (&["p", "m", "D p c"], "m D p c"),
            (&["a b", "b a"], "a b"),
            (&["x", "y"], "x y"),
        ] {
            let structs: Vec<Vec<String>> = structs.iter().map(|text| labels(text)).collect();
            assert_eq!(sorted(&structs), labels(expected), "{structs:?}");
        }
    }
}
