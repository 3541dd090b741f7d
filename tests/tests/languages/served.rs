//! What the provider of cards has to do under the real Terraform and OpenTofu, in every language.

use std::path::Path;

use pravo_tests::support::served::{APPLY, Project, SETTLED};
use serde_json::json;

use super::Cards;

pub fn holds(component: &Path) {
    for client in ["terraform", "tofu"] {
        if let Some((project, cards)) = Project::new(client, "example/greeting").zip(Cards::start())
        {
            let site = Site { project, cards };
            site.install(component);
            site.manages_cards();
            site.imports_a_card();
            site.reports_failed_creates();
            site.hands_over_to_pravo();
        }
    }
}

struct Site {
    project: Project,
    cards: Cards,
}

impl Site {
    fn allow(&self) -> String {
        format!(
            r#"net: [{{host: "127.0.0.1:{}", private: true}}]"#,
            self.cards.port
        )
    }

    fn install(&self, component: &Path) {
        self.project.install(component, &["--allow", &self.allow()]);
    }

    fn declare(&self, arguments: &str) {
        self.project.declare(&format!(
            "provider \"greeting\" {{ endpoint = \"http://127.0.0.1:{}\" }}\n\
             resource \"greeting_card\" \"card\" {{\n{arguments}\n}}",
            self.cards.port
        ));
    }

    #[track_caller]
    fn converges_to(&self, id: &str, name: &str, word: &str) {
        self.project.run(APPLY).exits(0);
        assert_eq!(
            self.cards.all(),
            json!({id: {"id": id, "name": name, "word": word}})
        );
        self.project.run(SETTLED).exits(0);
    }

    fn manages_cards(&self) {
        self.declare(r#"name = "Ann""#);
        self.converges_to("c1", "Ann", "Hello");
        self.declare("name = \"Ann\"\nword = \"Grüß dich 👋\"");
        self.converges_to("c1", "Ann", "Grüß dich 👋");

        self.declare(r#"name = "Bob""#);
        let planned = self.project.run("plan -out=saved").exits(0);
        planned.prints(&[r#""Ann" -> "Bob" # forces replacement"#]);
        self.project.run("apply saved").exits(0);

        // A read that fails does not mean that the card is gone.
        self.cards
            .request("PATCH", "/cards/c2", &json!({"word": "403"}));
        self.project.run(APPLY).exits(1).says(&["403"]);
        self.cards
            .request("PATCH", "/cards/c2", &json!({"word": "Drifted"}));
        self.converges_to("c2", "Bob", "Hello");
        self.cards.request("DELETE", "/cards/c2", &json!({}));
        self.converges_to("c3", "Bob", "Hello");

        self.project.run("destroy -auto-approve").exits(0);
        assert_eq!(self.cards.all(), json!({}));
    }

    fn imports_a_card(&self) {
        self.cards
            .request("POST", "/cards", &json!({"name": "Eve", "word": "Hi"}));
        self.declare(r#"name = "Eve""#);
        self.project.run("import greeting_card.card c9").exits(1);
        self.project.run("import greeting_card.card c4").exits(0);
        self.converges_to("c4", "Eve", "Hello");
        self.project.run("destroy -auto-approve").exits(0);
    }

    fn reports_failed_creates(&self) {
        const UNCERTAIN: &str = "may have been created";
        self.declare(r#"name = "taken""#);
        let refused = self.project.run(APPLY).exits(1).says(&["409"]);
        assert!(!refused.stderr.contains(UNCERTAIN), "{}", refused.stderr);
        self.declare(r#"name = "unlucky""#);
        self.project
            .run(APPLY)
            .exits(1)
            .says(&[UNCERTAIN, "import it"]);
        self.cards.request("DELETE", "/cards/c5", &json!({}));
    }

    fn hands_over_to_pravo(&self) {
        self.declare(r#"name = "Ann""#);
        self.converges_to("c6", "Ann", "Hello");
        let grants = format!(
            "package site\n$terraform: $allow: greeting: {}\n",
            self.allow()
        );
        self.project.sandbox.write("grants.cue", grants);
        for line in [
            "init",
            "state import-tfstate",
            "plan --refresh=all --detailed-exitcode",
        ] {
            self.project
                .pravo(&Vec::from_iter(line.split(' ')))
                .exits(0);
        }
    }
}
