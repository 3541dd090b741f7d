//! The key with which saved plans are sealed.

use pravo_model::state::StateError;
use zeroize::Zeroizing;

use super::Seal;

/// Seals the saved plans of one state.
///
/// It is derived from the state's own key. A saved plan is valid only for a state with that key
/// anyway, and a backup, a restore, a prune and a move all keep it.
pub struct PlanKey(Seal);

impl PlanKey {
    /// Derives the key from the `key` of a state that has been written to its store.
    pub fn of_state(key: &[u8; 32]) -> Self {
        let key = blake3::derive_key("pravo sealed plan", key);
        Self(Seal::Encryption(Zeroizing::new(key)))
    }

    /// Derives the key from a secret that every reader of a Terraform state knows, for a state
    /// whose own key differs between checkouts.
    pub fn of_shared_secret(secret: &str) -> Self {
        Self::of_state(&blake3::derive_key(
            "pravo secret of a local history",
            secret.as_bytes(),
        ))
    }

    /// Encrypts a plan, so that it opens only together with the `public` part that reviewers see.
    ///
    /// # Errors
    /// Fails if the system has no source of randomness.
    pub fn seal(&self, public: &[u8], plan: &[u8]) -> Result<Vec<u8>, StateError> {
        self.0.seal(&blake3::hash(public).to_hex(), plan)
    }

    /// Reverses [`Self::seal`]. Returns `None` if either part was modified, or if the plan was
    /// sealed for another state.
    pub fn open(&self, public: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
        self.0.open(&blake3::hash(public).to_hex(), sealed)
    }
}
