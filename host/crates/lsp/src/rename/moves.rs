//! Writes the `$from` fields of a rename.
//!
//! An editor cannot know which earlier renames have been applied, so a `$from` keeps all addresses
//! that the record may have. The innermost `$from` takes precedence. A new one therefore repeats
//! what the enclosing group's says, and those below it learn of the rename too.

use pravo_cue::session::quote;
use pravo_cue::syntax::ast::Expression;
use pravo_cue::syntax::literal;
use pravo_model::Address;

use super::Edits;
use super::fields::{Fields, Written, range, structs};

pub(super) fn write(
    fields: &Fields,
    old: &Address,
    new: &Address,
    edits: &mut Edits,
) -> Result<(), String> {
    let value_at = |owner: &Address| {
        let renamed = owner.rebase(old, new);
        let mut addresses = Vec::new();
        for address in [owner.clone()].into_iter().chain(previous(fields, owner)?) {
            if Some(&address) != renamed.as_ref() && !addresses.contains(&address) {
                addresses.push(address);
            }
        }
        let quoted = Vec::from_iter(addresses.iter().map(|address| quote(address.as_str())));
        Ok::<_, String>(if let [only] = quoted.as_slice() {
            only.clone()
        } else {
            format!("[{}]", quoted.join(", "))
        })
    };
    for existing in fields
        .moves
        .iter()
        .filter(|existing| old.contains(&existing.address))
    {
        edits.add(
            &existing.file,
            range(existing.value.span()),
            value_at(&existing.address)?,
        );
    }
    // The field has to have its `$from` under every condition under which it exists.
    let unconditional = fields
        .declarations
        .iter()
        .filter(|declaration| declaration.conditions == 0);
    let main = unconditional.min_by_key(|declaration| {
        (
            matches!(declaration.value, Expression::Struct(_)),
            braces(declaration).is_none(),
        )
    });
    for declaration in main.map_or_else(|| Vec::from_iter(&fields.declarations), |main| vec![main])
    {
        let is_inside = |existing: &Written| {
            existing.file == declaration.file
                && range(declaration.value.span()).contains(&existing.shorthand.0.start)
        };
        let covers = |existing: &Written| {
            existing.conditions == 0
                || existing.conditions == declaration.conditions && is_inside(existing)
        };
        if !fields
            .moves
            .iter()
            .any(|existing| existing.address == *old && covers(existing))
        {
            insert(declaration, new, &value_at(old)?, edits);
        }
    }
    Ok(())
}

/// The addresses that the innermost `$from` at or above an address gives for it.
fn previous(fields: &Fields, address: &Address) -> Result<Vec<Address>, String> {
    let enclosing = fields
        .moves
        .iter()
        .filter(|existing| existing.address.contains(address));
    let Some(owner) = enclosing
        .clone()
        .map(|existing| &existing.address)
        .max_by_key(|owner| owner.as_str().len())
    else {
        return Ok(Vec::new());
    };
    let mut previous = Vec::new();
    for existing in enclosing.filter(|existing| existing.address == *owner) {
        let addresses = literal_addresses(&existing.value)
            .ok_or_else(|| format!("the $from of {owner} is not a literal"))?;
        previous.extend(
            addresses
                .iter()
                .filter_map(|from| address.rebase(owner, from)),
        );
    }
    Ok(previous)
}

fn literal_addresses(value: &Expression) -> Option<Vec<Address>> {
    let address = |value: &Expression| match value {
        Expression::Literal(text) => literal::plain_string(&text.text)?.parse().ok(),
        _ => None,
    };
    match value {
        Expression::List(list) => list.elements.iter().map(address).collect(),
        value => Some(vec![address(value)?]),
    }
}

/// The offset after the `{` of a declaration's last struct literal.
fn braces(declaration: &Written) -> Option<usize> {
    structs(&declaration.value)
        .into_iter()
        .rev()
        .find_map(|inner| Some(inner.open?.offset as usize + 1))
}

/// Adds a `$from` as the first field between the braces of a declaration. If it has none, another
/// declaration follows it.
fn insert(declaration: &Written, address: &Address, value: &str, edits: &mut Edits) {
    let (text, (outermost, labels)) = (&*declaration.text, &declaration.shorthand);
    let open = braces(declaration);
    let offset = open.unwrap_or(outermost.end);
    let (before, after) = text.split_at_checked(offset).unwrap_or_default();
    let rest = after.split(['\r', '\n']).next().unwrap_or_default();
    let ends_line = matches!(rest.trim().trim_start_matches(',').trim_start(), rest if rest.is_empty() || rest.starts_with("//"));
    let line_break = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let line = if open.is_some() {
        before
    } else {
        before.get(..outermost.start).unwrap_or_default()
    }
    .rsplit('\n')
    .next()
    .unwrap_or_default();
    let indent = line.strip_suffix(line.trim_start()).unwrap_or_default();

    let segments = address.segments();
    let written_labels = segments
        .iter()
        .skip(segments.len().saturating_sub(*labels))
        .filter_map(|one| Address::from_segments(std::slice::from_ref(one)).ok());
    let prefix: String = written_labels.map(|label| format!("{label}: ")).collect();
    let (offset, inserted) = match (open, ends_line) {
        (Some(_), true) => (
            offset + rest.len(),
            format!("{line_break}{indent}\t$from: {value}"),
        ),
        (Some(_), false) => (
            offset,
            format!(
                "$from: {value}{}",
                if rest.trim_start().starts_with('}') {
                    ""
                } else {
                    ", "
                }
            ),
        ),
        (None, true) => (
            offset + rest.len(),
            format!("{line_break}{indent}{prefix}$from: {value}"),
        ),
        (None, false) => (offset, format!(", {prefix}$from: {value}")),
    };
    edits.add(&declaration.file, offset..offset, inserted);
}
