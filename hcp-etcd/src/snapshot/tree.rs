//! Reads the leaf pages of one bucket's tree, in the order of their keys.

use std::collections::VecDeque;

use super::bolt::{Database, Page};
use super::error::{Fault, Rule};
use super::source::ReadAt;

/// The greatest depth of a tree. A page of 4 KiB has dozens of children, and bbolt merges nodes with fewer than two. So
/// even a tree that fills a file system has fewer levels.
const DEPTH: usize = 64;
/// The number of subtrees that can be divided into two halves of about the same size.
const SUBTREES: usize = 16;

/// The state of a walk through a tree: the remaining subtrees, and the branch pages above the last leaf.
#[derive(Debug)]
pub(super) struct Tree {
    subtrees: VecDeque<Child>,
    path: Vec<Branch>,
}

/// A branch page, read one element ahead. The next key is the upper bound of the child before it.
#[derive(Debug)]
struct Branch {
    page: Page,
    ahead: Option<(u64, Vec<u8>)>,
}

/// A child page, and the bounds of its keys.
type Child = (u64, Vec<u8>, Option<Vec<u8>>);

impl Tree {
    pub(super) fn new(root: u64) -> Self {
        Self { subtrees: VecDeque::from([(root, Vec::new(), None)]), path: Vec::new() }
    }

    /// Creates the same walk in two halves. The second half is empty if the root has no children.
    pub(super) fn halves<R: ReadAt + ?Sized>(
        root: u64,
        database: &mut Database<'_, R>,
    ) -> Result<[Self; 2], Fault> {
        let mut subtrees = Self::new(root).subtrees;
        // The root may have only two children, and one of them much more data than the other. So also read their
        // children.
        for _ in 0..2 {
            if subtrees.len() >= SUBTREES {
                break;
            }
            for child in std::mem::take(&mut subtrees) {
                if !database.is_branch(child.0)? {
                    subtrees.push_back(child);
                    continue;
                }
                let (id, lower, upper) = child;
                let branch = Branch::new(database.tree_page(id, lower, upper)?, database)?;
                let mut walk = Self { subtrees: VecDeque::new(), path: vec![branch] };
                while let Some(child) = walk.next_child(database)? {
                    subtrees.push_back(child);
                }
            }
        }
        let later = subtrees.split_off(subtrees.len().div_ceil(2));
        Ok([subtrees, later].map(|subtrees| Self { subtrees, path: Vec::new() }))
    }

    /// Returns the next leaf page. Checks every page on the way to it.
    pub(super) fn next_leaf<R: ReadAt + ?Sized>(
        &mut self,
        database: &mut Database<'_, R>,
    ) -> Result<Option<Page>, Fault> {
        while let Some((id, lower, upper)) = self.next_child(database)? {
            let page = database.tree_page(id, lower, upper)?;
            if !page.is_branch() {
                return Ok(Some(page));
            }
            if self.path.len() >= DEPTH {
                return Err(page.fault(Rule::TreeTooDeep { limit: DEPTH }));
            }
            self.path.push(Branch::new(page, database)?);
        }
        Ok(None)
    }

    fn next_child<R: ReadAt + ?Sized>(
        &mut self,
        database: &Database<'_, R>,
    ) -> Result<Option<Child>, Fault> {
        while let Some(branch) = self.path.last_mut() {
            if let Some((child, lower)) = branch.advance(database)? {
                let next = branch.ahead.as_ref().map(|(_, key)| key);
                return Ok(Some((child, lower, next.or_else(|| branch.page.upper()).cloned())));
            }
            self.path.pop();
        }
        Ok(self.subtrees.pop_front())
    }
}

impl Branch {
    fn new<R: ReadAt + ?Sized>(mut page: Page, database: &Database<'_, R>) -> Result<Self, Fault> {
        page.detach();
        let mut branch = Self { page, ahead: None };
        branch.advance(database)?;
        Ok(branch)
    }

    /// Returns the element that was read ahead, and reads the next one.
    fn advance<R: ReadAt + ?Sized>(
        &mut self,
        database: &Database<'_, R>,
    ) -> Result<Option<(u64, Vec<u8>)>, Fault> {
        let element = self.page.next_element(database.source)?;
        let next = element.map(|element| (element.child, self.page.key().to_vec()));
        Ok(std::mem::replace(&mut self.ahead, next))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::snapshot::tests::forge::{self, branch, key_value, leaf, revision};

    #[test]
    fn halves_have_the_same_size_though_a_child_of_the_root_is_larger() {
        let keys: Vec<_> = (1..=4).map(revision).collect();
        let value = key_value(1);
        let mut pages = vec![
            branch(2, &[(&keys[0], 3), (&keys[1], 4)]),
            branch(3, &[(&keys[0], 5)]),
            branch(4, &[(&keys[1], 6), (&keys[2], 7), (&keys[3], 8)]),
        ];
        pages.extend((5..).zip(&keys).map(|(id, key)| leaf(id, &[(key, &value)])));
        let content = forge::database(&pages);
        let mut database = Database::open(&*content, content.len() as u64).unwrap();
        let sizes = Tree::halves(2, &mut database).unwrap().map(|mut half| {
            let next = || half.next_leaf(&mut database).unwrap();
            std::iter::from_fn(next).count()
        });
        assert_eq!(sizes, [2, 2]);
    }
}
