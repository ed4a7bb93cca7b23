//! Reads the Kubernetes objects in a backup, without etcd and without an API server.
//!
//! ```no_run
//! # use hcp_runbooks as hcp;
//! use hcp::objects::{Objects, Selector};
//!
//! let backup = Objects::open("backup.db")?;
//! for entry in backup.list(&Selector::all().in_namespace("shop"))? {
//!     println!("{}", entry.id);
//! }
//! let web = backup.get(&Selector::of("deployment").in_namespace("shop").named("web"))?;
//! print!("{}", web.for_apply()?.to_yaml()?); // for `kubectl apply -f -`
//! # Ok::<(), hcp::objects::ObjectsError>(())
//! ```
//!
//! Only the keys of etcd are held in memory. The functions block, unless they are `async`.

mod apply;
mod cbor;
mod ciphers;
mod diff;
mod error;
mod history;
mod id;
mod keys;
mod namespace;
mod note;
mod object;
mod protobuf;
mod reader;
mod schema;
mod secrets;
mod selector;
mod served;

pub use self::diff::{Change, Difference, FieldChange};
pub use self::error::{KeyError, ObjectsError, Unreadable};
pub use self::history::{before_deletion, history, history_below};
pub use self::id::ObjectId;
pub use self::keys::Keys;
pub use self::namespace::{Namespace, Omission};
pub use self::note::{Note, Removal, UnknownField};
pub use self::object::Object;
pub use self::reader::{Entry, Objects};
pub use self::selector::Selector;

#[cfg(test)]
mod tests;
