use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;

/// Each target is its name, its change, its dependencies and its stored dependents. Each expected
/// line is `step: prerequisites`.
fn check(targets: &[(&str, Action, &[usize], &[usize])], expected: &[&str]) {
    let names = |of: &dyn Fn(usize) -> bool| {
        (0..targets.len())
            .filter(|index| of(*index))
            .map(|index| targets[index].0.parse().unwrap())
            .collect()
    };
    let ordered: Vec<OrderInput> = targets
        .iter()
        .enumerate()
        .map(|(index, (name, action, dependencies, _))| OrderInput {
            address: name.parse().unwrap(),
            action: *action,
            deposed: (*action == Action::DeleteDeposed).then(|| "0".to_owned()),
            dependencies: names(&|other| dependencies.contains(&other)),
            stored: names(&|other| targets[other].3.contains(&index)),
        })
        .collect();
    let steps = steps(&ordered, OrderConstraints::default()).unwrap();
    let name = |index: usize| {
        let task = steps[index].task.as_ref().expect("it is not a barrier");
        format!("{}{}", sign(&task.work), targets[task.target].0)
    };
    let mut lines: Vec<String> = (0..steps.len())
        .filter(|index| steps[*index].task.is_some())
        .map(|index| {
            let mut needs: Vec<String> =
                needed_tasks(&steps, index).into_iter().map(name).collect();
            needs.sort();
            assert!(
                steps[index].needs.iter().all(|need| *need < index),
                "in order"
            );
            format!("{}: {}", name(index), needs.join(" "))
        })
        .collect();
    lines.sort();
    assert_eq!(lines, expected);
}

/// The prerequisites of a step, with each barrier replaced by its own.
fn needed_tasks(steps: &[Step], step: usize) -> BTreeSet<usize> {
    let tasks = |need: &usize| match steps[*need].task {
        Some(_) => [*need].into(),
        None => needed_tasks(steps, *need),
    };
    steps[step].needs.iter().flat_map(tasks).collect()
}

fn sign(work: &Work) -> &'static str {
    match work {
        Work::Create => "+",
        Work::Update => "~",
        Work::Delete => "-",
        Work::DeleteDeposed(_) => "x",
        Work::Invoke => "!",
        Work::Read => "<",
    }
}

#[test]
fn creates_wait_for_what_they_depend_on() {
    check(
        &[
            ("a", Action::Create, &[], &[]),
            ("b", Action::Create, &[0], &[]),
        ],
        &["+a: ", "+b: +a"],
    );
}

#[test]
fn deletes_wait_for_deposed_dependents() {
    check(
        &[
            ("a", Action::Delete, &[], &[1]),
            ("b", Action::DeleteDeposed, &[], &[]),
        ],
        &["-a: xb", "xb: "],
    );
}

#[test]
fn deletes_wait_for_stored_dependents() {
    check(
        &[
            ("a", Action::Delete, &[], &[1]),
            ("b", Action::Delete, &[], &[]),
        ],
        &["-a: -b", "-b: "],
    );
    check(
        &[
            ("a", Action::Delete, &[], &[1]),
            ("b", Action::Update, &[], &[]),
        ],
        &["-a: ~b", "~b: "],
    );
}

#[test]
fn an_object_is_deleted_before_what_it_depends_on_is_updated() {
    check(
        &[
            ("a", Action::Update, &[], &[1]),
            ("b", Action::DeleteThenCreate, &[0], &[]),
        ],
        &["+b: -b ~a", "-b: ", "~a: -b"],
    );
}

#[test]
fn replacements_are_two_steps() {
    let chain = |action| {
        [
            ("a", action, &[] as &[usize], &[1usize] as &[usize]),
            ("b", action, &[0], &[]),
        ]
    };
    check(
        &chain(Action::DeleteThenCreate),
        &["+a: -a", "+b: +a -b", "-a: -b", "-b: "],
    );
    check(
        &chain(Action::CreateThenDelete),
        &["+a: ", "+b: +a", "-a: +a +b -b", "-b: +a +b"],
    );
}

#[test]
fn an_update_that_needs_the_replacement_is_not_waited_for() {
    let dependents: &[usize] = &[1];
    check(
        &[
            ("a", Action::DeleteThenCreate, &[], dependents),
            ("b", Action::Update, &[0], &[]),
        ],
        &["+a: -a", "-a: ", "~b: +a"],
    );
    check(
        &[
            ("a", Action::CreateThenDelete, &[], dependents),
            ("b", Action::Update, &[0], &[]),
        ],
        &["+a: ", "-a: +a ~b", "~b: +a"],
    );
    // b no longer depends on a.
    check(
        &[
            ("a", Action::DeleteThenCreate, &[], dependents),
            ("b", Action::Update, &[], &[]),
        ],
        &["+a: -a", "-a: ~b", "~b: "],
    );
}

#[test]
fn an_old_object_stays_until_all_its_dependents_are_applied() {
    check(
        &[
            ("a", Action::CreateThenDelete, &[], &[1]),
            ("b", Action::DeleteThenCreate, &[0], &[]),
            ("c", Action::Create, &[1], &[]),
        ],
        &["+a: ", "+b: +a -b", "+c: +b", "-a: +a +b +c -b", "-b: "],
    );
    // The run after `b` has failed.
    check(
        &[
            ("a", Action::DeleteDeposed, &[], &[]),
            ("b", Action::Create, &[0], &[]),
        ],
        &["+b: ", "xa: +b"],
    );
}

#[test]
fn cycles_are_named() {
    let ordered = |name: &str, dependency: &str| OrderInput {
        address: name.parse().unwrap(),
        action: Action::Create,
        deposed: None,
        dependencies: [dependency.parse().unwrap()].into_iter().collect(),
        stored: Dependencies::default(),
    };
    let error = steps(
        &[ordered("b", "a"), ordered("a", "b")],
        OrderConstraints::default(),
    )
    .unwrap_err();
    assert_eq!(error.summary, "cycle: a -> b -> a");
}

fn address(index: usize) -> Address {
    format!("r{index:02}").parse().unwrap()
}

/// The steps with an explicit edge for every pair that the rules order, without barriers.
fn pairwise(targets: &[OrderInput]) -> StepGraph<'_> {
    let mut steps = StepGraph::default();
    targets
        .iter()
        .enumerate()
        .for_each(|(index, target)| steps.add_target(index, target));
    for target in without_deposed(targets) {
        for dependency in target.dependencies.iter() {
            if let (Some(main), Some(other)) = (
                steps.main.get(&target.address).copied(),
                steps.main.get(dependency).copied(),
            ) {
                steps.add_need(main, other);
            }
        }
    }
    let dependents = steps.dependents();
    for (ended, deletions) in std::collections::BTreeMap::from_iter(steps.deletions.clone()) {
        for other in without_deposed(targets).filter(|other| other.stored.contains(ended)) {
            for deletion in &deletions {
                if let Some(delete) = steps.delete.get(&other.address).copied() {
                    steps.add_need(deletion.step, delete);
                } else if let Some(main) = steps.main.get(&other.address).copied()
                    && !deletion.recreate.is_some_and(|recreate| {
                        reachable(vec![recreate], &dependents).contains(&main)
                    })
                {
                    steps.add_need(deletion.step, main);
                }
            }
        }
    }
    delete_before_updating(targets, &[], &mut steps);
    let old = retire::old_objects(targets, &steps);
    let all = Vec::from_iter(steps.delete.iter().map(|(address, step)| (*step, *address)));
    let (writes, deletions) = (steps.main.clone(), steps.delete.clone());
    type Follows = fn(&OrderInput, &OrderInput) -> bool;
    let is_deposed = |address: &Address| {
        targets
            .iter()
            .any(|one| one.deposed.is_some() && one.address == *address)
    };
    let deposed = Vec::from_iter(
        old.iter()
            .copied()
            .filter(|(_, address)| is_deposed(address)),
    );
    let rules: [(_, _, Follows); 5] = [
        (&deposed, &writes, |one, next| one.address == next.address),
        (&old, &writes, |one, next| {
            next.dependencies.contains(&one.address)
        }),
        (&old, &writes, |one, next| {
            next.stored.contains(&one.address)
        }),
        (&old, &writes, |one, next| {
            one.stored.contains(&next.address)
        }),
        (&all, &deletions, |one, next| {
            next.stored.contains(&one.address)
        }),
    ];
    let inputs = Vec::from_iter(without_deposed(targets));
    for (waiting, awaited, follows) in rules {
        let next = |one: &&OrderInput| {
            Vec::from_iter((0..inputs.len()).filter(|next| follows(one, inputs[*next])))
        };
        let edges = Vec::from_iter(inputs.iter().map(next));
        let (mut pairs, mut dependents) = (Vec::new(), steps.dependents());
        for (deletion, address) in waiting {
            let start = inputs
                .iter()
                .position(|one| one.address == **address)
                .unwrap();
            for other in BTreeSet::from_iter(reachable(edges[start].clone(), &edges)) {
                pairs.extend(
                    awaited
                        .get(&inputs[other].address)
                        .map(|step| (*deletion, *step)),
                );
            }
        }
        pairs
            .iter()
            .for_each(|(deletion, step)| dependents[*step].push(*deletion));
        let mut on_cycle = BTreeMap::new();
        for (deletion, step) in pairs {
            if !*on_cycle
                .entry(step)
                .or_insert_with(|| reachable(dependents[step].clone(), &dependents).contains(&step))
            {
                steps.add_need(deletion, step);
            }
        }
    }
    steps
}

type Named = (usize, &'static str);

/// For each task in order, all tasks that must be done before it.
fn befores(steps: &[Step]) -> Vec<(Named, BTreeSet<Named>)> {
    let name = |step: &Step| {
        step.task
            .as_ref()
            .map(|task| (task.target, sign(&task.work)))
    };
    let mut before: BTreeMap<usize, BTreeSet<Named>> = BTreeMap::new();
    for (index, step) in steps.iter().enumerate() {
        let all = step
            .needs
            .iter()
            .flat_map(|need| before[need].iter().copied().chain(name(&steps[*need])))
            .collect();
        before.insert(index, all);
    }
    steps
        .iter()
        .enumerate()
        .filter_map(|(index, step)| Some((name(step)?, before[&index].clone())))
        .collect()
}

/// A target: its change, whether it has a deposed object, and which earlier targets it depends on
/// now and did before. The sets leave out every nth target, so that there are large and small sets,
/// both equal and different.
fn target() -> impl Strategy<Value = (Action, bool, (usize, usize), (usize, usize))> {
    let action = prop_oneof![
        Just(Action::Create),
        Just(Action::Update),
        Just(Action::Update),
        Just(Action::Delete),
        Just(Action::DeleteThenCreate),
        Just(Action::CreateThenDelete),
        Just(Action::Read),
    ];
    let set = || {
        (
            prop::sample::select(vec![0usize, 1, 1, 3, 9, 50]),
            0usize..5,
        )
    };
    (action, prop::bool::weighted(0.1), set(), set())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, ..ProptestConfig::default() })]

    #[test]
    fn junctions_change_nothing(all in prop::collection::vec(target(), 1..50)) {
        let mut targets = Vec::new();
        for (index, (action, has_deposed, now, before)) in all.into_iter().enumerate() {
            // An `every` of 0 selects nothing and 1 selects everything. Any other value leaves out
            // every nth target.
            let set = |(every, rest): (usize, usize)| (0..index).filter(|other| every == 1 || every > 1 && other % every != rest % every).map(address).collect();
            let is_new = matches!(action, Action::Create | Action::Read);
            let dependencies = if action == Action::Delete { Dependencies::default() } else { set(now) };
            let stored = if is_new { Dependencies::default() } else { set(before) };
            targets.push(OrderInput { address: address(index), action, deposed: None, dependencies, stored });
            if has_deposed {
                let deposed = Some("k".to_owned());
                let none = Dependencies::default;
                targets.push(OrderInput { address: address(index), action: Action::DeleteDeposed, deposed, dependencies: none(), stored: none() });
            }
        }
        // Even if waiting for every former user would close a cycle, an order is found.
        let steps = steps(&targets, OrderConstraints::default()).unwrap();
        if let Some(pairwise) = sorted(&pairwise(&targets)) {
            prop_assert_eq!(befores(&steps), befores(&pairwise));
        }
    }
}
