//! Random blocks, and random edits of a project.

use fastrand::Rng;

use super::project::{Block, Expression, Id, Kind, Module, Project, Repetition};

impl Project {
    pub fn populate(&mut self, random: &mut Rng) {
        self.set_variables(random);
        for (module, blocks) in [(1, 3), (0, 6)] {
            (0..blocks).for_each(|_| self.add(module, random));
            self.modules[module].output =
                Some(self.modules[module].random_expression(self.ids + 1, random));
        }
    }

    pub fn edit(&mut self, random: &mut Rng) {
        let module = usize::from(random.u8(0..3) == 0);
        match random.u8(0..8) {
            0 => self.set_variables(random),
            1 => self.add(module, random),
            _ => {
                self.ids += 1;
                self.modules[module].edit(format!("b{}", self.ids), random);
            }
        }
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
            _ => Kind::Resource,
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
            ignores_input: random.u8(0..6) == 0,
        };
        module.blocks.push(block);
    }
}

fn repetition(random: &mut Rng) -> Repetition {
    [
        Repetition::Single,
        Repetition::Single,
        Repetition::Count(random.usize(0..3)),
        Repetition::Sized,
        Repetition::Keyed,
    ][random.usize(0..5)]
}

/// The key of the first instance, as it is written in an address.
fn first_key(repetition: Repetition) -> &'static str {
    match repetition {
        Repetition::Single => "",
        Repetition::Count(_) | Repetition::Sized => "[0]",
        Repetition::Keyed => "[\"a\"]",
    }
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
        let attribute = ["id", "input", "output"][random.usize(0..3)];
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

    fn edit(&mut self, unused_name: String, random: &mut Rng) {
        let Some(index) = random.choice(0..self.blocks.len()) else {
            return;
        };
        let old = self.blocks[index].clone();
        let (expression, can_move) = (
            self.random_expression(old.id, random),
            matches!(old.kind, Kind::Resource | Kind::Call),
        );
        let block = &mut self.blocks[index];
        let moved =
            |from: String, to: String| format!("moved {{\n  from = {from}\n  to = {to}\n}}\n");
        match random.u8(0..10) {
            0 => {
                self.blocks.remove(index);
                if can_move && random.bool() {
                    self.history += &format!(
                        "removed {{\n  from = {}\n  lifecycle {{ destroy = false }}\n}}\n",
                        old.address()
                    );
                }
            }
            1 | 2 => {
                block.name = unused_name;
                if can_move && random.u8(0..4) > 0 {
                    self.history += &moved(old.address(), block.address());
                }
            }
            3 | 4 if old.kind != Kind::Local => {
                block.repetition = repetition(random);
                let [from, to] =
                    [&old, block].map(|block| block.address() + first_key(block.repetition));
                if can_move && from != to && random.bool() {
                    self.history += &moved(from, to);
                }
            }
            5 => block.triggers_replace = Some(expression),
            6 => {
                (block.create_before_destroy, block.ignores_input) = (random.bool(), random.bool())
            }
            _ => block.input = expression,
        }
    }
}
