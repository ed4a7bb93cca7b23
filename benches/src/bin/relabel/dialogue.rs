//! A running program that answers lines of JSON.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdout, Command, Stdio};

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::Failure;

/// A program that prints a greeting, answers each line of its input, and ends with its input.
#[derive(Debug)]
pub(crate) struct Dialogue {
    child: Child,
    answers: BufReader<ChildStdout>,
}

impl Dialogue {
    /// Starts the program, and reads its greeting.
    pub(crate) fn start<T: DeserializeOwned>(command: &mut Command) -> Result<(Self, T), Failure> {
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let answers = BufReader::new(child.stdout.take().ok_or("the peer has no output")?);
        let mut dialogue = Self { child, answers };
        let greeting = dialogue.read()?;
        Ok((dialogue, greeting))
    }

    pub(crate) fn ask<T: DeserializeOwned>(
        &mut self,
        question: &impl Serialize,
    ) -> Result<T, Failure> {
        let input = self.child.stdin.as_mut().ok_or("the peer has no input")?;
        input.write_all((serde_json::to_string(question)? + "\n").as_bytes())?;
        self.read()
    }

    fn read<T: DeserializeOwned>(&mut self) -> Result<T, Failure> {
        let mut line = String::new();
        if self.answers.read_line(&mut line)? == 0 {
            return Err("the peer has failed; see its message above".into());
        }
        Ok(serde_json::from_str(&line)?)
    }
}

impl Drop for Dialogue {
    fn drop(&mut self) {
        // This closes the input first. The program has printed its own errors.
        let _ = self.child.wait();
    }
}
