//! Writes the `$from` fields of a rename.
//!
//! An editor cannot know which earlier renames have been applied, so a `$from` keeps all addresses
//! that the record may have. The innermost `$from` takes precedence. A new one therefore repeats
//! what the enclosing group's says, and those below it learn of the rename too.
//!
//! In a definition, the addresses are relative. Those combine with the moves around them, so only
//! the renamed field needs one.

use pravo_cue::session::quote;
use pravo_cue::syntax::ast::Expression;
use pravo_cue::syntax::literal;
use pravo_model::{Address, Segment};
use pravo_specification::previous_address;

use super::RenameEdits;
use super::fields::{DEFINITION, MoveFields, Shorthand, WrittenField, range, structs};

/// Adds the edits that record a move from `old` to `new`: rewrites each `$from` at or below `old`,
/// and gives the field one if it has none. Fails if a relevant `$from` is not a literal.
///
/// Each value lists the address before this rename and then the earlier ones, without the address
/// after the rename, so that renaming back does not make a field its own predecessor.
pub(super) fn write(
    fields: &MoveFields,
    old: &Address,
    new: &Address,
    edits: &mut RenameEdits,
) -> Result<(), String> {
    let value_at = |owner: &Address| {
        let renamed = owner.rebase(old, new);
        let mut addresses = Vec::new();
        for address in [owner.clone()].into_iter().chain(previous(fields, owner)?) {
            if Some(&address) != renamed.as_ref() && !addresses.contains(&address) {
                addresses.push(address);
            }
        }
        Ok::<_, String>(value(addresses.iter().map(Address::as_str)))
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
    insert_where_missing(fields, old, new, &value_at(old)?, edits);
    Ok(())
}

/// Like [`write`], for a field of a definition.
///
/// The addresses have the form `./label`. A `$from` further down stays as it is, which is only
/// right if it is relative too.
pub(super) fn write_relative(
    fields: &MoveFields,
    old: &Address,
    new: &Address,
    edits: &mut RenameEdits,
) -> Result<(), String> {
    let relative = |address: &Address| {
        let last =
            Address::from_segments(address.segments().last().map_or(&[], std::slice::from_ref));
        last.map(|last| format!("./{last}"))
            .map_err(|error| error.to_string())
    };
    let from = relative(old)?;
    let to = relative(new)?;
    for existing in fields
        .moves
        .iter()
        .filter(|existing| old.contains(&existing.address))
    {
        let mut texts = literal_texts(&existing.value).ok_or("a $from in it is not a literal")?;
        if existing.address == *old {
            texts.retain(|text| *text != to && *text != from);
            let all = std::iter::once(&from).chain(&texts).map(String::as_str);
            edits.add(&existing.file, range(existing.value.span()), value(all));
        } else if texts.iter().any(|text| !text.starts_with('.')) {
            return Err("a $from in it is not relative".to_owned());
        }
    }
    insert_where_missing(fields, old, new, &quote(&from), edits);
    Ok(())
}

/// The value of a `$from`.
fn value<'a>(addresses: impl Iterator<Item = &'a str>) -> String {
    let quoted: Vec<_> = addresses.map(quote).collect();
    match quoted.as_slice() {
        [only] => only.clone(),
        all => format!("[{}]", all.join(", ")),
    }
}

/// Gives the field at `old` a `$from` under every condition under which it exists. One
/// unconditional declaration suffices; otherwise each declaration needs its own.
///
/// Of several unconditional declarations, one such as `#Type & {…}` is preferred to a plain struct,
/// and then one that has braces. An existing `$from` counts if it is unconditional, or inside the
/// declaration without a further condition.
fn insert_where_missing(
    fields: &MoveFields,
    old: &Address,
    new: &Address,
    value: &str,
    edits: &mut RenameEdits,
) {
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
    let declarations = match main {
        Some(main) => vec![main],
        None => fields.declarations.iter().collect(),
    };

    for declaration in declarations {
        let is_inside = |existing: &WrittenField| {
            existing.file == declaration.file
                && range(declaration.value.span()).contains(&existing.shorthand.outermost.start)
        };
        let covers = |existing: &WrittenField| {
            existing.conditions == 0
                || existing.conditions == declaration.conditions && is_inside(existing)
        };
        if !fields
            .moves
            .iter()
            .any(|existing| existing.address == *old && covers(existing))
        {
            insert(declaration, new, value, edits);
        }
    }
}

/// The addresses that the innermost `$from` at or above an address gives for it.
fn previous(fields: &MoveFields, address: &Address) -> Result<Vec<Address>, String> {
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
        let addresses = literal_texts(&existing.value)
            .and_then(|texts| {
                texts
                    .iter()
                    .map(|text| previous_address(owner, text, None).ok())
                    .collect::<Option<Vec<_>>>()
            })
            .ok_or_else(|| format!("the $from of {owner} is not a literal"))?;
        previous.extend(
            addresses
                .iter()
                .filter_map(|from| address.rebase(owner, from)),
        );
    }
    Ok(previous)
}

fn literal_texts(value: &Expression) -> Option<Vec<String>> {
    let text = |value: &Expression| match value {
        Expression::Literal(text) => literal::plain_string(&text.text),
        _ => None,
    };
    match value {
        Expression::List(list) => list.elements.iter().map(text).collect(),
        value => Some(vec![text(value)?]),
    }
}

/// The offset after the `{` of a declaration's last struct literal.
fn braces(declaration: &WrittenField) -> Option<usize> {
    structs(&declaration.value)
        .into_iter()
        .rev()
        .find_map(|inner| Some(inner.open?.offset as usize + 1))
}

/// Adds a `$from` as the first field between the braces of a declaration. If it has none, another
/// declaration follows it.
///
/// That other declaration repeats as many labels of the new `address` as the shorthand `a: b: …`
/// has. The field gets its own line if only a comma or a comment follows the insertion point.
fn insert(declaration: &WrittenField, address: &Address, value: &str, edits: &mut RenameEdits) {
    let text = &*declaration.text;
    let Shorthand { outermost, labels } = &declaration.shorthand;
    let open = braces(declaration);
    let offset = open.unwrap_or(outermost.end);
    let (before, after) = text.split_at_checked(offset).unwrap_or_default();
    let rest = after.split(['\r', '\n']).next().unwrap_or_default();
    let remainder = rest.trim().trim_start_matches(',').trim_start();
    let ends_line = remainder.is_empty() || remainder.starts_with("//");
    let line_break = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let preceding = if open.is_some() {
        before
    } else {
        before.get(..outermost.start).unwrap_or_default()
    };
    let line = preceding.rsplit('\n').next().unwrap_or_default();
    let indent = line.strip_suffix(line.trim_start()).unwrap_or_default();

    let segments = address.segments();
    let written_labels = segments
        .iter()
        .skip(segments.len().saturating_sub(*labels))
        .filter_map(|one| match one {
            Segment::Field(name) if let Some(name) = name.strip_prefix(DEFINITION) => {
                Some(name.to_owned())
            }
            one => Some(
                Address::from_segments(std::slice::from_ref(one))
                    .ok()?
                    .to_string(),
            ),
        });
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
