//! Compares what a root declares before and after a rename.

use pravo_model::Address;
use pravo_workspace::preview::Declarations;

use super::BY_HAND;

/// Fails unless everything is declared as before, and every record can reach its new address.
/// `renamed` has the old and the new addresses.
pub(super) fn check(
    before: &Declarations,
    after: &Declarations,
    renamed: &[(Address, Address)],
) -> Result<(), String> {
    let new_address = |address: &Address| {
        renamed
            .iter()
            .find_map(|(old, new)| address.rebase(old, new))
            .unwrap_or_else(|| address.clone())
    };

    for (address, old) in before {
        let moved = new_address(address);
        let new = after.get(&moved).ok_or_else(|| {
            format!("{address} depends on its name, and would no longer exist; {BY_HAND}")
        })?;
        let is_unchanged = old.type_name == new.type_name
            && old.config == new.config
            && old.instance.as_ref().map(new_address) == new.instance;
        if !is_unchanged {
            return Err(format!(
                "{address} depends on its name, and would change; {BY_HAND}"
            ));
        }
        if !old.is_managed {
            continue;
        }

        // The state may have the record at its present address or at any earlier one.
        if let Some(lost) = old
            .previous
            .iter()
            .chain([address])
            .find(|from| **from != moved && !new.previous.contains(from))
        {
            return Err(format!(
                "a record at {lost} would not move to {moved}, because of a $from that cannot be \
                 edited; {BY_HAND}"
            ));
        }

        // A `$from` elsewhere must not claim an address that the rename brings into use.
        let is_taken = |from: &&Address| {
            renamed
                .iter()
                .any(|(_, name)| name.contains(from) && !name.contains(&moved))
        };
        if let Some(taken) = new.previous.iter().find(is_taken) {
            return Err(format!(
                "the $from of {address} names {taken}; apply that move and remove it from $from \
                 first"
            ));
        }
    }

    if after.len() == before.len() {
        Ok(())
    } else {
        Err(format!(
            "more resources would be declared than before; {BY_HAND}"
        ))
    }
}
