//! Random blocks, and random edits of a project.

use fastrand::Rng;

use super::project::{
    Attribute, Block, Expression, Id, Ignored, Kind, Module, Output, Override, Project, Providers,
    Refactoring, Repetition, Shape, Type,
};

impl Project {
    pub fn populate(&mut self, random: &mut Rng) {
        self.set_variables(random);
        for (module, blocks) in [(1, 3), (0, 6)] {
            (0..blocks).for_each(|_| self.add(module, random));
            let module = &mut self.modules[module];
            module.outputs.insert("value", module.plain_output(random));
        }
        (0..2).for_each(|_| self.modules[0].edit_outputs(random));
    }

    pub fn edit(&mut self, random: &mut Rng) {
        let module = usize::from(random.u8(0..3) == 0);
        match random.u8(0..12) {
            0 | 1 => self.set_variables(random),
            2 => self.add(module, random),
            3 => self.modules[0].edit_outputs(random),
            4 => self.remote_output = random.bool().then(|| random.usize(0..100)),
            _ => {
                self.ids += 1;
                self.modules[module].edit(format!("b{}", self.ids), random);
            }
        }
    }

    /// The address of a resource, a module, or an instance of either.
    pub fn random_target(&self, random: &mut Rng) -> Option<String> {
        let [root, called] = &self.modules;
        let (block, address) = root.random_target(random)?;
        if block.kind == Kind::Call && random.bool() {
            let (_, inner) = called.random_target(random)?;
            return Some(format!("{}.{inner}", block.first_instance()));
        }
        Some(address)
    }

    fn set_variables(&mut self, random: &mut Rng) {
        self.keys = ["a", "b-c", "0"]
            .into_iter()
            .filter(|_| random.u8(0..3) > 0)
            .collect();
        (self.size, self.word) = (random.usize(0..3), random.usize(0..2));
    }

    fn add(&mut self, index: usize, random: &mut Rng) {
        self.ids += 1;
        let (id, module) = (self.ids, &mut self.modules[index]);
        let kind = match random.u8(0..10) {
            0 => Kind::Local,
            1 => Kind::Data,
            2 | 3 if index == 0 => Kind::Call,
            _ if self.providers == Providers::Builtin => Kind::Resource(Type::Builtin),
            _ => Kind::Resource(one_of(&[Type::Builtin, Type::Random, Type::File], random)),
        };
        let block = Block {
            id,
            kind,
            name: format!("b{id}"),
            repetition: if kind == Kind::Local {
                Repetition::Single
            } else {
                repetition(random)
            },
            input: module.random_expression(id, random),
            triggers_replace: random.bool().then(|| module.random_expression(id, random)),
            depends_on: module.earlier(id, random).filter(|_| random.u8(0..4) == 0),
            replace_triggered_by: module.earlier(id, random).filter(|_| random.u8(0..4) == 0),
            create_before_destroy: random.u8(0..4) == 0,
            ignored: if random.u8(0..3) == 0 {
                ignored(random)
            } else {
                Ignored::Nothing
            },
            overrides: [(); 2]
                .map(|()| (random.u8(0..6) == 0).then(|| module.random_override(id, random))),
        };
        module.blocks.push(block);
    }
}

fn one_of<T: Copy>(choices: &[T], random: &mut Rng) -> T {
    choices[random.usize(..choices.len())]
}

fn repetition(random: &mut Rng) -> Repetition {
    use Repetition::{Count, Keyed, Single, Sized};
    one_of(
        &[Single, Single, Count(random.usize(0..3)), Sized, Keyed],
        random,
    )
}

fn ignored(random: &mut Rng) -> Ignored {
    use Ignored::{All, Input, Nothing, Triggers};
    one_of(&[Nothing, Input, Input, Triggers, All], random)
}

impl Module {
    fn earlier(&self, before: Id, random: &mut Rng) -> Option<Id> {
        random.choice(Vec::from_iter(
            self.blocks
                .iter()
                .map(|block| block.id)
                .filter(|id| *id < before),
        ))
    }

    fn random_expression(&self, before: Id, random: &mut Rng) -> Expression {
        let attribute = one_of(
            &[Attribute::Id, Attribute::Input, Attribute::Output],
            random,
        );
        let pair =
            |random: &mut Rng| Box::new([(); 2].map(|()| self.random_expression(before, random)));
        match (random.u8(0..10), self.earlier(before, random)) {
            (0, _) => Expression::Joined(pair(random)),
            (1, _) => Expression::Either(pair(random)),
            (2, _) => Expression::Key,
            (3 | 4, _) => Expression::Variable,
            (5 | 6, Some(id)) => Expression::All(id, attribute),
            (7 | 8, Some(id)) => Expression::First(id, attribute),
            _ => Expression::Literal(random.usize(0..100)),
        }
    }

    fn random_override(&self, block: Id, random: &mut Rng) -> Override {
        match random.u8(0..5) {
            0 => Override::Count(random.usize(0..3)),
            1 => Override::CreateBeforeDestroy(random.bool()),
            2 => Override::Ignored(ignored(random)),
            _ => Override::Input(self.random_expression(block, random)),
        }
    }

    fn plain_output(&self, random: &mut Rng) -> Output {
        Output {
            value: self.random_expression(Id::MAX, random),
            shape: Shape::Plain,
            sensitive: false,
            overridden: (random.u8(0..5) == 0).then(|| self.random_expression(Id::MAX, random)),
        }
    }

    fn edit_outputs(&mut self, random: &mut Rng) {
        use Shape::{List, Object, Optional, Plain, Set};
        let name = one_of(&["value", "second", "third"], random);
        let mut output = match (self.outputs.remove(name), random.u8(0..4)) {
            (Some(_), 0) => return,
            (Some(old), 1 | 2) => old,
            _ => self.plain_output(random),
        };
        output.shape = one_of(&[Plain, List, Set, Object, Optional], random);
        output.sensitive = random.u8(0..3) == 0;
        self.outputs.insert(name, output);
    }

    fn edit(&mut self, unused_name: String, random: &mut Rng) {
        let Some(index) = random.choice(0..self.blocks.len()) else {
            return;
        };
        let old = self.blocks[index].clone();
        let expression = self.random_expression(old.id, random);
        let setting = self.random_override(old.id, random);
        let block = &mut self.blocks[index];
        match random.u8(0..13) {
            0 | 1 => {
                self.blocks.remove(index);
                if old.has_objects() && random.u8(0..3) > 0 {
                    self.refactorings.push(Refactoring::Removed {
                        from: old.address(),
                        destroy: random.u8(0..3) == 0,
                    });
                }
            }
            2 | 3 => {
                block.name = unused_name;
                let [from, to] = [&old, block].map(Block::address);
                if old.has_objects() && random.u8(0..4) > 0 {
                    self.refactorings.push(Refactoring::Moved { from, to });
                }
            }
            4 | 5 if old.kind != Kind::Local => {
                block.repetition = repetition(random);
                let [from, to] = [&old, block].map(Block::first_instance);
                if old.has_objects() && from != to && random.bool() {
                    self.refactorings.push(Refactoring::Moved { from, to });
                }
            }
            6 => block.triggers_replace = (random.u8(0..4) > 0).then_some(expression),
            7 => (block.create_before_destroy, block.ignored) = (random.bool(), ignored(random)),
            8 | 9 => {
                let slot = &mut block.overrides[random.usize(0..2)];
                *slot = slot.is_none().then_some(setting);
            }
            _ => block.input = expression,
        }
    }

    fn random_target(&self, random: &mut Rng) -> Option<(&Block, String)> {
        let block = random.choice(Vec::from_iter(
            self.blocks.iter().filter(|block| block.has_objects()),
        ))?;
        let address = if random.u8(0..3) == 0 {
            block.first_instance()
        } else {
            block.address()
        };
        Some((block, address))
    }
}
