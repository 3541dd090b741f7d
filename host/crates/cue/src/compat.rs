//! Old names that are kept so that code written for an earlier release still compiles. Nothing else
//! in the crate uses them.

pub use crate::graph::QuestionId as Ask;
pub use crate::hosting::QuestionSet as AskSet;
use crate::session::Session;

impl Session {
    /// The old name of [`Self::open_questions`].
    pub fn open_asks(&self) -> Vec<Ask> {
        self.open_questions()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use pravo_diag::{Diagnostic, SourceMap};

    use crate::program::{LoadedPackage, Loader, build};
    use crate::session::{Answer, AskSet, Limits, Marks, Session, Want};
    use crate::syntax::{Options, parse_file};
    use crate::{Ask, Value};

    struct NoImports;

    impl Loader for NoImports {
        fn package(
            &mut self,
            path: &str,
            _: &mut SourceMap,
        ) -> Result<LoadedPackage, Box<Diagnostic>> {
            panic!("unexpected import of {path}")
        }
    }

    #[test]
    fn a_question_can_be_answered_using_the_old_names() {
        let mut sources = SourceMap::new();
        let file = sources.add(
            "main.cue",
            "#Pet: {@host(resource), id: string}\npet: #Pet & {}\nname: pet.id + \"!\"",
        );
        let parsed = parse_file(&sources, file, &Options::default());
        let mut session = Session::new(
            Arc::new(build("", &[parsed.file], &mut NoImports, &mut sources)),
            Limits::default(),
        );
        let root = session.root();
        session.want(root, Want::Final);
        session.run().unwrap();
        assert_eq!(session.open_asks(), [Ask(0)]);

        session.answer(
            Ask(0),
            Answer::Known(Value::string("rex")),
            Marks::default(),
        );
        session.run().unwrap();
        assert_eq!(session.open_asks(), []);
        assert_eq!(
            session.scalar(session.member(root, "name").unwrap()),
            Some(Value::string("rex!"))
        );

        let asks: AskSet = session.trace(session.member(root, "name").unwrap()).asks;
        assert_eq!(session.questions(asks), [Ask(0)]);
    }
}
