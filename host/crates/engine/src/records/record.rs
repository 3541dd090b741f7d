//! What a record says apart from the attributes of its objects.

use pravo_model::Address;
use pravo_model::state::{Head, Record, Timestamp};

/// The `read_at` of a record whose object a deletion may have affected. The next plan reads it
/// regardless of its refresh age. (Zero marks a record that is not known to have been read in its
/// location, such as one from another program's state.)
pub(crate) const UNVERIFIED: Timestamp = Timestamp(1);

pub(crate) fn is_unverified(head: &Head) -> bool {
    head.read_at == UNVERIFIED
}

/// A hash of everything in a record that a plan may depend on. It leaves out the fingerprint, the
/// edges and the times, but includes whether the record is unverified.
pub(crate) fn stamp(record: &Record) -> [u8; 16] {
    let mut hasher = blake3::Hasher::new();
    let mut part = |bytes: &[u8]| {
        hasher.update(&(bytes.len() as u64).to_le_bytes());
        hasher.update(bytes);
    };
    part(record.type_name.as_bytes());
    part(record.binding.package.as_bytes());
    part(format!("{:?}", record.head.status).as_bytes());
    for object in record.objects() {
        part(&object.attributes);
        part(&object.private);
        part(&object.schema_version.to_le_bytes());
    }
    part(&[u8::from(record.object.is_some())]);
    record
        .deposed
        .iter()
        .for_each(|deposed| part(deposed.key.as_bytes()));
    if is_unverified(&record.head) {
        part(b"unverified");
    }
    let mut short = [0; 16];
    short
        .iter_mut()
        .zip(hasher.finalize().as_bytes())
        .for_each(|(to, from)| *to = *from);
    short
}

/// Eight hexadecimal digits that no other deposed object of the record has.
pub(crate) fn deposed_key(address: &Address, record: &Record) -> String {
    let mut round = record.deposed.len() as u64;
    loop {
        let mut hasher = blake3::Hasher::new();
        hasher.update(address.as_str().as_bytes());
        hasher.update(&round.to_le_bytes());
        hasher.update(&record.head.read_at.0.to_le_bytes());
        let key: String = hasher.finalize().to_hex().chars().take(8).collect();
        if record.deposed.iter().all(|deposed| deposed.key != key) {
            return key;
        }
        round += 1;
    }
}
