//! The values that stand in for a secret.
//!
//! | Who chooses the value | What happens to it | Module |
//! |---|---|---|
//! | The user, in a provider's configuration | The grant's credential replaces its header | `configured` |
//! | pravo, for a secret in a setting or a variable | The secret is put back where the grant allows it | `shape` |
//! | pravo, for a credential that it adds or masks | It may be neither sent nor stored | `mark` |

mod configured;
mod mark;
mod shape;

pub(super) use self::configured::check_only_placeholders_replaced;
pub use self::configured::is_placeholder;
pub(super) use self::mark::{MASK, Scanner};
pub use self::mark::{Mark, PLACEHOLDER_MARK};
pub(super) use self::shape::{MARKS, has_mark, placeholder};
