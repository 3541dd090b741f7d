//! Primes for RSA keys.
//!
//! The `rsa` crate tests every candidate that has no factor up to 53. In WebAssembly that brings a
//! key of 4096 bits to the limit of processor time. A wider sieve leaves less than a third of those
//! tests.

use num_bigint_dig::RandBigInt;
use num_bigint_dig::prime::probably_prime;
use rsa::rand_core::OsRng;
use rsa::{BigUint, RsaPrivateKey};

use super::fermat;
use crate::encoding::Fallible;

const EXPONENT: u32 = 65_537;
/// The number of Miller-Rabin rounds in addition to the Baillie-PSW test. FIPS 186-5 requires at
/// most 5 for keys of 2048 bits or more.
const ROUNDS: usize = 5;

pub fn generate(bits: usize) -> Fallible<RsaPrivateKey> {
    let small = primes_below(bits * bits / 16);
    let [p, q] = [bits.div_ceil(2), bits / 2].map(|bits| random_prime(bits, &small));
    Ok(RsaPrivateKey::from_p_q(p, q, EXPONENT.into())?)
}

/// A random prime of `bits` bits, found by sieving with the primes in `small`. Its two highest bits
/// are set, so that the product of two such primes has the full length.
fn random_prime(bits: usize, small: &[usize]) -> BigUint {
    loop {
        let start = OsRng.gen_biguint(bits) | (BigUint::from(3_u32) << (bits - 2));
        let mut candidates = sieve(&start, bits, small)
            .map(|offset| &start + offset)
            .filter(fermat::passes);
        if let Some(prime) = candidates.find(|number| {
            number.bits() == bits
                && number % EXPONENT != 1_u32.into()
                && probably_prime(number, ROUNDS)
        }) {
            return prime;
        }
    }
}

/// The offsets below `length` at which no small prime divides `start + offset`.
fn sieve(start: &BigUint, length: usize, small: &[usize]) -> impl Iterator<Item = usize> {
    let mut is_open = vec![true; length];
    for &prime in small {
        let remainder = (start % prime)
            .to_bytes_be()
            .iter()
            .fold(0, |sum, byte| (sum << 8) | usize::from(*byte));
        is_open
            .iter_mut()
            .skip((prime - remainder) % prime)
            .step_by(prime)
            .for_each(|is_open| *is_open = false);
    }
    (0..length).filter(move |offset| is_open[*offset])
}

fn primes_below(bound: usize) -> Vec<usize> {
    let mut is_prime = vec![true; bound];
    for factor in 2..=bound.isqrt() {
        if is_prime[factor] {
            is_prime
                .iter_mut()
                .skip(factor * factor)
                .step_by(factor)
                .for_each(|is_prime| *is_prime = false);
        }
    }
    (2..bound).filter(|number| is_prime[*number]).collect()
}

#[cfg(test)]
mod tests {
    use rsa::traits::PublicKeyParts;

    use super::*;

    #[test]
    fn the_sieve_drops_no_prime() {
        assert_eq!(
            sieve(&1_000_000_u32.into(), 100, &primes_below(1001)).collect::<Vec<_>>(),
            [3, 33, 37, 39, 81, 99]
        );
    }

    #[test]
    fn keys_have_the_length_that_was_asked_for() {
        for bits in [1024, 1025] {
            assert_eq!(generate(bits).unwrap().n().bits(), bits);
        }
    }
}
