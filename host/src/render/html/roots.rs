//! The page for the plan of several roots.

use pravo_engine::Plan;
use pravo_workspace::repository::{RepositoryPlan, RootReview};

use super::{PageHeader, PagePart, element, notices, page_of_parts, sensitive_notice};
use crate::render::moves;
use crate::render::paint::Paint;
use crate::render::plan::PlanFormat;
use crate::render::roots::{plan_total, review_table};
use crate::render::scope::{self, Markup};
use crate::render::text::plain_line;

/// Renders one page with the entries of all `plans`, each after the name of its root.
pub(crate) fn page_of_roots(
    review: &RepositoryPlan,
    plans: &[(&RootReview, Plan)],
    format: PlanFormat,
) -> String {
    let lines = scope::lines_of_plan(review, Markup::Text);
    let table = review_table(review, Paint::plain());
    let mut header = PageHeader {
        title: plan_total(review, Paint::plain()),
        provenance: lines
            .iter()
            .map(|line| element("code", "tag", line))
            .collect(),
        totals: element("pre", "notice other", table.trim_end()),
        notices: sensitive_notice(format),
    };

    let mut parts = Vec::new();
    for (root, plan) in plans {
        let prefix = format!("{}: ", plain_line(&root.name));
        for one in &root.moves {
            let sentence = moves::sentence(&root.name, one, Markup::Text);
            header.totals += &element("p", "total", &format!("{prefix}{sentence}"));
        }
        header.notices += &notices(plan, &prefix);
        let root = Some(*root);
        parts.push(PagePart { plan, root });
    }
    page_of_parts(&header, &parts, format)
}
