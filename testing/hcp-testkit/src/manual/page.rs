//! [`Page`]: the code, the links and the headings of a Markdown file.

use std::path::Path;

use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag, TagEnd};

use super::call::Call;
use crate::TestkitError;

/// A Markdown file of this repository.
#[non_exhaustive]
#[derive(Clone, Debug, Default)]
pub struct Page {
    /// The path from the root of the repository.
    pub path: String,
    /// The whole file.
    pub text: String,
    /// The fenced blocks of code.
    pub blocks: Vec<Block>,
    /// The code within lines of text.
    pub code: Vec<Span>,
    /// The targets of links and pictures.
    pub links: Vec<Span>,
    /// The names by which links lead to the headings, as GitHub makes them.
    pub anchors: Vec<String>,
}

/// A fenced block of code.
#[non_exhaustive]
#[derive(Clone, Debug)]
pub struct Block {
    /// The line of the opening fence, from 1.
    pub line: usize,
    /// The last heading before the block.
    pub heading: String,
    /// The words after the opening fence, such as `console etcd`.
    pub info: String,
    /// The content, without the indentation of its list.
    pub code: String,
}

/// A short text on a page.
#[non_exhaustive]
#[derive(Clone, Debug)]
pub struct Span {
    /// The line, from 1.
    pub line: usize,
    /// The text.
    pub text: String,
}

impl Page {
    /// Reads a page. `path` begins at the root of the repository.
    ///
    /// # Errors
    /// [`TestkitError::Io`] if the file cannot be read.
    pub fn read(path: &str) -> Result<Self, TestkitError> {
        let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path);
        match std::fs::read_to_string(&file) {
            Ok(text) => Ok(Self::parse(path, &text)),
            Err(source) => Err(TestkitError::Io { what: "read", path: file, source }),
        }
    }

    /// Reads the text of a page.
    #[must_use]
    pub fn parse(path: &str, text: &str) -> Self {
        let mut page = Self { path: path.to_owned(), text: text.to_owned(), ..Self::default() };
        let mut heading = String::new();
        // The text since the start of the last heading or block.
        let mut words = String::new();
        for (event, range) in Parser::new_ext(text, Options::ENABLE_TABLES).into_offset_iter() {
            let line = || text[..range.start].split('\n').count();
            match event {
                Event::Start(Tag::Heading { .. }) => words.clear(),
                Event::End(TagEnd::Heading(_)) => {
                    heading.clone_from(&words);
                    page.anchors.push(anchor(&heading));
                }
                Event::Start(Tag::CodeBlock(kind)) => {
                    words.clear();
                    let info = match kind {
                        CodeBlockKind::Fenced(info) => info.into_string(),
                        CodeBlockKind::Indented => String::new(),
                    };
                    let heading = heading.clone();
                    page.blocks.push(Block { line: line(), heading, info, code: String::new() });
                }
                Event::End(TagEnd::CodeBlock) => {
                    if let Some(block) = page.blocks.last_mut() {
                        block.code.clone_from(&words);
                    }
                }
                Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                    page.links.push(Span { line: line(), text: dest_url.into_string() });
                }
                Event::Code(code) => {
                    words.push_str(&code);
                    page.code.push(Span { line: line(), text: code.into_string() });
                }
                Event::Text(text) => words.push_str(&text),
                _ => {}
            }
        }
        page
    }

    /// Returns `true` if the page shows this output for a command that begins with these words.
    #[must_use]
    pub fn shows(&self, words: &str, printed: &str) -> bool {
        let mut calls = self.blocks.iter().flat_map(Block::calls);
        calls.any(|call| call.command.starts_with(words) && call.matches(printed))
    }
}

impl Block {
    /// Returns the commands after `$ `, each with the lines below it.
    #[must_use]
    pub fn calls(&self) -> Vec<Call> {
        let mut calls: Vec<Call> = Vec::new();
        for line in self.code.lines() {
            match (line.strip_prefix("$ "), calls.last_mut()) {
                (Some(command), _) => {
                    calls.push(Call { command: command.to_owned(), output: String::new() });
                }
                (None, Some(call)) if call.command.ends_with('\\') => {
                    call.command.pop();
                    call.command.push_str(line.trim_start());
                }
                (None, Some(call)) => call.output.extend([line, "\n"]),
                (None, None) => {}
            }
        }
        calls
    }
}

fn anchor(heading: &str) -> String {
    let kept = heading.chars().filter(|letter| letter.is_alphanumeric() || " -_".contains(*letter));
    kept.collect::<String>().to_lowercase().replace(' ', "-")
}

#[cfg(test)]
mod tests {
    use super::Page;

    #[test]
    fn a_block_in_a_list_has_its_heading_and_its_calls() {
        let text = "## 1. Use `serve`\n\n1. See [it](A.md#b).\n\n   ```console etcd\n   $ a \\\n       b\n   c\n   $ d\n   ```\n";
        let page = Page::parse("page.md", text);
        assert_eq!(page.anchors, ["1-use-serve"]);
        assert_eq!((page.links[0].line, &*page.links[0].text), (3, "A.md#b"));
        let block = &page.blocks[0];
        assert_eq!(
            (block.line, &*block.heading, &*block.info),
            (5, "1. Use serve", "console etcd")
        );
        assert!(page.shows("a b", "c\n") && page.shows("d", "") && !page.shows("d", "c\n"));
    }
}
