//! The one type to which several others can be converted.
//!
//! Only types are looked at, so a conversion to the result can still fail: a tuple of strings and a
//! set of numbers unify to the set.

use std::mem::discriminant;

use super::{Type, converted_type};
use crate::limits::Budget;

/// Finds the type to which all of `types` can be converted. Returns `None` if there is no such
/// type, or if the budget is used up.
///
/// `any` stands for an untyped null or unknown. Next to collections or structures of one kind, it
/// makes the result `any`, whereas next to a primitive type it takes that type.
pub(crate) fn unify(types: &[&Type], budget: &Budget) -> Option<Type> {
    budget.spend(types.len()).ok()?;
    let typed: Vec<&Type> = types
        .iter()
        .copied()
        .filter(|ty| **ty != Type::Dynamic)
        .collect();
    let Some(&first) = typed.first() else {
        return Some(Type::Dynamic);
    };
    if !first.is_primitive()
        && typed
            .iter()
            .all(|ty| discriminant(*ty) == discriminant(first))
    {
        return if typed.len() < types.len() {
            Some(Type::Dynamic)
        } else {
            of_one_kind(first, types, budget)
        };
    }
    let has = |test: fn(&Type) -> bool| typed.iter().any(|ty| test(ty));
    if has(|ty| matches!(ty, Type::Object(_))) && has(|ty| matches!(ty, Type::Tuple(_))) {
        return None;
    }
    with_collections(types, budget).or_else(|| most_general(types, budget))
}

/// Unifies types that are all of the same kind as `first`, such as all tuples. Tuples or objects of
/// one shape are unified part by part, and anything else becomes a collection.
fn of_one_kind(first: &Type, types: &[&Type], budget: &Budget) -> Option<Type> {
    if types.iter().all(|ty| *ty == first) {
        return Some(first.clone());
    }
    let has_its_shape = |ty: &&Type| match (ty, first) {
        (Type::Tuple(a), Type::Tuple(b)) => a.len() == b.len(),
        (Type::Object(a), Type::Object(b)) => a.keys().eq(b.keys()),
        _ => false,
    };
    if !types.iter().all(has_its_shape) {
        return as_collection(types, budget);
    }
    let mut rows: Vec<_> = types.iter().map(|ty| ty.parts()).collect();
    let columns = first.parts().map(|_| {
        unify(
            &rows
                .iter_mut()
                .filter_map(Iterator::next)
                .collect::<Vec<_>>(),
            budget,
        )
    });
    let parts: Vec<Type> = columns.collect::<Option<_>>()?;
    let unified = match first {
        Type::Object(attributes) => Type::object(attributes.keys().cloned().zip(parts)),
        _ => Type::Tuple(parts.into()),
    };
    if accepts_all(&unified, types, budget) {
        Some(unified)
    } else {
        as_collection(types, budget)
    }
}

/// Unifies types of one kind to a collection of all their parts. Tuples become a list, and objects
/// a map.
fn as_collection(types: &[&Type], budget: &Budget) -> Option<Type> {
    let parts: Vec<&Type> = types.iter().flat_map(|ty| ty.parts()).collect();
    // `[]` and `{}` do not stand for collections of `any`, which would make the other side lose its
    // type.
    let element = unify(&parts, budget)?;
    if parts.is_empty() {
        return None;
    }
    let unified = match types.first()? {
        Type::Object(_) => Type::map(element),
        first => first.with_element(element),
    };
    accepts_all(&unified, types, budget).then_some(unified)
}

/// Unifies lists with tuples, or maps with objects.
fn with_collections(types: &[&Type], budget: &Budget) -> Option<Type> {
    let (structures, mut others): (Vec<&Type>, Vec<&Type>) = types
        .iter()
        .partition(|ty| matches!(ty, Type::Tuple(_) | Type::Object(_)));
    let is_mapping = structures.first()?.is_mapping();
    if !others.iter().all(|ty| {
        if is_mapping {
            matches!(ty, Type::Map(_))
        } else {
            matches!(ty, Type::List(_))
        }
    }) {
        return None;
    }
    let collection = as_collection(&structures, budget)?;
    others.push(&collection);
    unify(&others, budget)
}

/// The one of the types that loses the least, and to which all others convert.
fn most_general(types: &[&Type], budget: &Budget) -> Option<Type> {
    let mut candidates = types.to_vec();
    candidates.sort_by_cached_key(|ty| preference(ty));
    candidates.dedup();
    candidates
        .into_iter()
        .find(|candidate| accepts_all(candidate, types, budget))
        .cloned()
}

/// The sort key that puts more general types first.
fn preference(ty: &Type) -> Vec<u8> {
    let rank = match ty {
        Type::String | Type::List(_) | Type::Map(_) => 0,
        Type::Number | Type::Bool | Type::Set(_) => 1,
        Type::Tuple(_) | Type::Object(_) => 2,
        Type::Dynamic => 3,
    };
    std::iter::once(rank)
        .chain(ty.parts().flat_map(preference))
        .collect()
}

fn accepts_all(target: &Type, types: &[&Type], budget: &Budget) -> bool {
    types
        .iter()
        .all(|ty| converted_type(ty, target, budget).is_some())
}
