//! Bipartite matching: decides whether the items on one side can each have their own partner on the
//! other.

use std::collections::VecDeque;

/// Whether each of `seekers` can get a different partner from `0..partners` that `fits` it.
pub(super) fn exists(
    mut seekers: impl Iterator<Item = usize>,
    partners: usize,
    fits: impl Fn(usize, usize) -> bool,
) -> bool {
    let mut holders = vec![None; partners];
    seekers.all(|seeker| assign_partner(seeker, &mut holders, &fits))
}

/// Finds a partner for one more seeker, by a breadth-first search for an augmenting path. `holders`
/// has the seeker that holds each partner. If all partners that fit are taken, their holders move
/// on to other partners.
fn assign_partner(
    seeker: usize,
    holders: &mut [Option<usize>],
    fits: impl Fn(usize, usize) -> bool,
) -> bool {
    /// A seeker, and the partner that it gives up if it finds another.
    type Mover = (usize, Option<usize>);

    let mut wanted_by: Vec<Option<Mover>> = vec![None; holders.len()];
    let mut movers = VecDeque::from([(seeker, None)]);
    while let Some(mover @ (seeker, _)) = movers.pop_front() {
        let is_available = |partner: &usize| holders[*partner].is_none() && fits(seeker, *partner);
        // If a fitting partner is free, every seeker on the path to it moves one place.
        if let Some(partner) = (0..holders.len()).find(is_available) {
            wanted_by[partner] = Some(mover);
            let mut vacant = Some(partner);
            while let Some(partner) = vacant
                && let Some((seeker, given_up)) = wanted_by[partner]
            {
                holders[partner] = Some(seeker);
                vacant = given_up;
            }
            return true;
        }

        // Otherwise, ask the holders of the fitting partners to look for others.
        for (partner, holder) in holders.iter().enumerate() {
            if let Some(holder) = *holder
                && wanted_by[partner].is_none()
                && fits(seeker, partner)
            {
                wanted_by[partner] = Some(mover);
                movers.push_back((holder, Some(partner)));
            }
        }
    }
    false
}
