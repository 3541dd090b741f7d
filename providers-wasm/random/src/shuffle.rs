//! `random_shuffle`.

use pravo_sdk::schema::ResourceFeatures;
use pravo_sdk::{Attr, Context, Diagnostic, DiagnosticExt, Resource, Result};

use crate::entropy;
use crate::keepers::{self, Keepers};
use crate::seeded::SeededGenerator;

/// A list of strings in random order.
#[derive(Resource)]
#[pravo(name = "random_shuffle", repeatable)]
pub struct Shuffle {
    /// Arbitrary strings. Changing any of them generates a new result.
    #[pravo(optional, replace = keepers::replaces)]
    keepers: Keepers,
    /// The strings to shuffle.
    #[pravo(required, replace)]
    input: Attr<Vec<Attr<String>>>,
    /// A seed for the generator. The same seed always produces the same result.
    #[pravo(optional, replace)]
    seed: Attr<String>,
    /// The number of results. Defaults to the length of `input`. A smaller number omits some
    /// strings, and a larger one repeats them.
    #[pravo(optional, replace)]
    result_count: Attr<i64>,
    /// The shuffled strings.
    #[pravo(computed, keep_prior)]
    result: Attr<Vec<Attr<String>>>,
    /// Always `-`.
    #[pravo(computed, keep_prior)]
    id: Attr<String>,
}

impl Resource for Shuffle {
    type Configuration = ();

    fn features(features: &mut ResourceFeatures) {
        features.self_contained = true;
    }

    fn create(mut planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        let input = planned.input.known().cloned().unwrap_or_default();
        let count = planned
            .result_count
            .known()
            .map_or(Ok(input.len()), |count| usize::try_from(*count));
        let mut result = Vec::new();
        if !input.is_empty() {
            let problem = |_| {
                Diagnostic::error(
                    "Invalid result_count",
                    "The number of results cannot be negative.",
                )
                .at_attribute("result_count")
            };
            let count = count.map_err(problem)?;
            let mut generator = match planned.seed.known().filter(|seed| !seed.is_empty()) {
                Some(seed) => SeededGenerator::from_text(seed),
                None => SeededGenerator::new(i64::from_ne_bytes(entropy::array()?)),
            };
            while result.len() < count {
                let order = generator.permutation(input.len());
                result.extend(
                    order
                        .into_iter()
                        .filter_map(|index| input.get(index).cloned())
                        .take(count - result.len()),
                );
            }
        }
        planned.result = result.into();
        planned.id = "-".into();
        Ok(planned)
    }
}
