//! Makes up the values that take the place of the secrets which a service has issued.
//!
//! In a replay, the provider takes a surrogate for the secret: it parses it, stores it and sends it
//! back. So a surrogate needs no escapes, and a number, a UUID or hexadecimal text remains one.

use sha2::{Digest, Sha256};

const PREFIX: &str = "masked";
/// The bounds for the length of a surrogate that has the prefix.
const SHORTEST: usize = 12;
const LONGEST: usize = 128;
/// The lengths of the groups of digits in a UUID.
const UUID_GROUPS: [usize; 5] = [8, 4, 4, 4, 12];

/// What the surrogates of a session are derived from.
#[derive(Clone, Copy)]
pub(super) enum SurrogateSeeds {
    /// The order in which the secrets were issued. A new recording then has the same surrogates.
    Position,
    /// The hash of the secret. The recording of a later command has that hash in its stand-in, and
    /// so can be matched with a state that has the surrogate.
    Hash,
}

/// A value that has the shape of `secret`, and otherwise depends only on `seed`.
pub(super) fn surrogate(seed: &str, secret: &str) -> String {
    let mut random = (0_u64..).flat_map(|block| Sha256::digest(format!("{seed} {block}")));
    let mut digits = |alphabet: &str, count: usize| -> String {
        let alphabet: Vec<char> = alphabet.chars().collect();
        let bytes = random.by_ref().take(count);
        bytes
            .filter_map(|byte| alphabet.get(usize::from(byte) % alphabet.len()))
            .collect()
    };
    let hexadecimal = "0123456789abcdef";
    let is_hexadecimal = |text: &str| text.bytes().all(|byte| byte.is_ascii_hexdigit());

    if secret.bytes().all(|byte| byte.is_ascii_digit()) {
        // The leading 1 keeps the number within the range of the secret's type.
        format!("1{}", digits("0123456789", secret.len().saturating_sub(1)))
    } else if is_hexadecimal(secret) {
        format!("a{}", digits(hexadecimal, secret.len().saturating_sub(1)))
    } else if secret.split('-').map(str::len).eq(UUID_GROUPS)
        && secret.split('-').all(is_hexadecimal)
    {
        format!("00000000-0000-4000-8000-{}", digits(hexadecimal, 12))
    } else {
        let length = secret.len().clamp(SHORTEST, LONGEST);
        format!("{PREFIX}{}", digits(hexadecimal, length - PREFIX.len()))
    }
}
