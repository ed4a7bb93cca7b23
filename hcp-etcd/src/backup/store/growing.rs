//! [`Growing`]: reads a file while another thread writes it.

use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::FileExt as _;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::Duration;

/// The pause after a read that has found nothing new.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A reader that blocks at the end of its file, until the writer says that the file is good.
/// So a slow reader never holds up the writer, and never takes a bad file for complete.
pub(in crate::backup) struct Growing {
    file: File,
    offset: u64,
    /// `None` once the file is complete.
    end: Option<Receiver<()>>,
}

impl Growing {
    /// Send to the channel when the file is complete. Dropping it before makes the reader fail.
    pub(in crate::backup) fn new(file: File) -> (Self, Sender<()>) {
        let (sender, end) = channel();
        (Self { file, offset: 0, end: Some(end) }, sender)
    }
}

impl Read for Growing {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let length = self.file.read_at(buffer, self.offset)?;
            self.offset += length as u64;
            let Some(end) = self.end.as_ref().filter(|_| length == 0) else { return Ok(length) };
            match end.recv_timeout(POLL_INTERVAL) {
                Ok(()) => self.end = None,
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return Err(io::ErrorKind::BrokenPipe.into()),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    #[test]
    fn the_reader_ends_well_only_after_the_word_of_the_writer() {
        for is_good in [true, false] {
            let mut file = tempfile::tempfile().unwrap();
            file.write_all(b"early").unwrap();
            let (mut reader, end) = Growing::new(file.try_clone().unwrap());
            reader.read_exact(&mut [0; 5]).unwrap();
            let reading = std::thread::spawn(|| io::read_to_string(reader));
            file.write_all(b"late").unwrap();
            if is_good {
                end.send(()).unwrap();
            }
            drop(end);
            assert_eq!(reading.join().unwrap().ok().as_deref(), is_good.then_some("late"));
        }
    }
}
