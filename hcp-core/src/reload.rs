//! [`Reloading`]: a token, a password or a certificate that follows its files.

use std::fmt;
use std::fs::{self, File};
use std::hash::{BuildHasher as _, Hash as _, Hasher as _, RandomState};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Receiver, TryRecvError};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

/// The number of bytes of each file in which a change is noticed.
const COMPARED_BYTES: u64 = 16 << 20;
/// The longest wait for the files. By default, the kubelet gives a probe one second.
const PATIENCE: Duration = Duration::from_millis(500);

/// A value that is loaded again when its files change. All clones share the value.
///
/// Each use compares the content of the files, so a rotation needs no task and no signal. While
/// the files are invalid or missing, the last good value stays in use, and the log has one warning
/// for each change. A pipe is read only once.
///
/// Another thread makes the comparison. If the file system hangs, one use waits for half a second,
/// and later uses get the last good value at once.
///
/// ```
/// use std::fs;
///
/// # let directory = tempfile::tempdir()?;
/// # let file = directory.path().join("token");
/// fs::write(&file, "first")?;
/// let source = file.clone();
/// let load = move || fs::read_to_string(&source);
/// let token = hcp_core::Reloading::load("the token", [&file], load)?;
///
/// fs::write(&file, "second")?;
/// assert_eq!(token.current(), "second");
/// fs::remove_file(&file)?;
/// assert_eq!(token.current(), "second");
/// # Ok::<_, std::io::Error>(())
/// ```
pub struct Reloading<T, E>(Arc<Mutex<State<T, E>>>);

struct State<T, E> {
    value: T,
    source: Option<Source<T, E>>,
    /// `true` if the value has changed since the last call of `reload`.
    has_changed: bool,
}

struct Source<T, E> {
    subject: &'static str,
    files: Vec<PathBuf>,
    load: Box<dyn Fn() -> Result<T, E> + Send>,
    hasher: RandomState,
    /// The fingerprint of the files from which the value is.
    loaded: u64,
    /// The fingerprint of the present files, if they are invalid.
    refused: Option<u64>,
    reader: FingerprintReader,
}

/// Takes fingerprints on at most one other thread, because a file system can hang.
#[derive(Default)]
struct FingerprintReader {
    /// The result of a thread that has exceeded its time.
    late: Option<Receiver<u64>>,
    has_warned: bool,
}

impl<T: Clone, E: fmt::Display> Reloading<T, E> {
    /// Creates a value that has no files.
    #[must_use]
    pub fn fixed(value: T) -> Self {
        Self(Arc::new(Mutex::new(State { value, source: None, has_changed: false })))
    }

    /// Calls `load` now, and whenever one of the `files` has changed. A directory has changed when
    /// an entry is added, removed or replaced.
    ///
    /// The log names the value by its `subject`, such as "the token for the target". The errors of
    /// `load` go to the log too, so they must not repeat the content of a file.
    ///
    /// # Errors
    /// The error of the first call of `load`.
    pub fn load(
        subject: &'static str,
        files: impl IntoIterator<Item = impl AsRef<Path>>,
        load: impl Fn() -> Result<T, E> + Send + 'static,
    ) -> Result<Self, E> {
        let files: Vec<_> = files.into_iter().map(|file| file.as_ref().to_owned()).collect();
        if files.iter().any(|file| is_pipe(file)) {
            return load().map(Self::fixed);
        }
        let hasher = RandomState::new();
        // The fingerprint comes first, so that a change during the load counts as a later change.
        let loaded = fingerprint(&files, &hasher);
        let value = load()?;
        let (load, reader) = (Box::new(load), FingerprintReader::default());
        let source = Source { subject, files, load, hasher, loaded, refused: None, reader };
        Ok(Self(Arc::new(Mutex::new(State { value, source: Some(source), has_changed: false }))))
    }

    /// Returns the value of the present files, or else the last good value.
    #[must_use]
    pub fn current(&self) -> T {
        let mut state = self.state();
        if let Err(error) = state.follow(false)
            && let Some(Source { subject, .. }) = &state.source
        {
            tracing::warn!("cannot reload {subject}; the old value stays in use: {error:#}");
        }
        state.value.clone()
    }

    /// Checks the files now, and loads a directory in any case. Returns `true` if the value has
    /// changed since the last call.
    ///
    /// # Errors
    /// The error of the load, which is not logged. The last good value stays in use.
    pub fn reload(&self) -> Result<bool, E> {
        let mut state = self.state();
        state.follow(true)?;
        Ok(std::mem::take(&mut state.has_changed))
    }

    /// Returns `true` if the files were invalid at the last use.
    #[must_use]
    pub fn is_outdated(&self) -> bool {
        self.state().source.as_ref().is_some_and(|source| source.refused.is_some())
    }

    fn state(&self) -> MutexGuard<'_, State<T, E>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<T, E> State<T, E> {
    /// Loads changed files. With `insists`, also loads a directory, and files that were refused.
    fn follow(&mut self, insists: bool) -> Result<(), E> {
        let Some(source) = &mut self.source else { return Ok(()) };
        let (files, hasher) = (source.files.clone(), source.hasher.clone());
        let read = move || fingerprint(&files, &hasher);
        let Some(present) = source.reader.read(source.subject, read) else { return Ok(()) };
        if source.refused == Some(present) && !insists {
            return Ok(());
        }
        source.refused = None;
        let may_differ = insists && source.files.iter().any(|file| file.is_dir());
        if present == source.loaded && !may_differ {
            return Ok(());
        }
        match (source.load)() {
            Ok(value) => self.value = value,
            Err(error) => {
                // The load may have seen other files than the fingerprint, during a rotation.
                if fingerprint(&source.files, &source.hasher) == present {
                    source.refused = Some(present);
                }
                return Err(error);
            }
        }
        source.loaded = present;
        self.has_changed = true;
        tracing::info!("reloaded {}", source.subject);
        Ok(())
    }
}

impl FingerprintReader {
    /// Returns `None` while the files do not answer.
    fn read(&mut self, subject: &str, read: impl FnOnce() -> u64 + Send + 'static) -> Option<u64> {
        if let Some(late) = self.late.take() {
            let result = late.try_recv();
            if result == Err(TryRecvError::Empty) {
                self.late = Some(late);
            }
            return result.ok();
        }
        let (sender, receiver) = mpsc::channel();
        thread::Builder::new().spawn(move || sender.send(read())).ok()?;
        let found = receiver.recv_timeout(PATIENCE).ok();
        if found.is_none() {
            self.late = Some(receiver);
            if !self.has_warned {
                tracing::warn!(
                    "cannot check {subject} for changes: the file system does not answer"
                );
            }
        }
        self.has_warned = found.is_none();
        found
    }
}

/// Returns `true` for a pipe or a terminal, which gives its content only once.
fn is_pipe(file: &Path) -> bool {
    let is_special = fs::metadata(file).is_ok_and(|found| !found.is_file() && !found.is_dir());
    is_special && file != Path::new("/dev/null")
}

/// Hashes the contents. A time and a length would miss a quick change to a token of equal length.
fn fingerprint(files: &[PathBuf], hasher: &RandomState) -> u64 {
    let mut hasher = hasher.build_hasher();
    for file in files {
        if file.is_file() {
            content(file).map_err(|error| error.kind()).hash(&mut hasher);
        } else if file.is_dir() {
            fs::metadata(file).and_then(|found| found.modified()).ok().hash(&mut hasher);
        } else {
            hasher.write_u8(0);
        }
    }
    hasher.finish()
}

fn content(file: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(file)?.take(COMPARED_BYTES).read_to_end(&mut bytes)?;
    Ok(bytes)
}

impl<T, E> Clone for Reloading<T, E> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

/// Shows neither the value nor the paths, because a path may be the secret by mistake.
impl<T, E> fmt::Debug for Reloading<T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reloading").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[test]
    fn the_last_good_value_stays_and_each_content_is_loaded_once() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("number");
        fs::write(&file, "1").unwrap();
        let loads = Arc::new(AtomicUsize::new(0));
        let source = file.clone();
        let counter = Arc::clone(&loads);
        let load = move || {
            counter.fetch_add(1, Ordering::Relaxed);
            fs::read_to_string(&source).unwrap_or_default().parse::<u8>()
        };
        let number = Reloading::load("the number", [&file], load).unwrap();
        for (content, expected, is_outdated, count) in [
            (Some("1"), 1, false, 1),
            (Some("2"), 2, false, 2),
            (Some("x"), 2, true, 3),
            (None, 2, true, 4),
            (Some("2"), 2, false, 4),
            (Some("3"), 3, false, 5),
        ] {
            content.map_or_else(|| fs::remove_file(&file), |text| fs::write(&file, text)).unwrap();
            assert_eq!([number.current(), number.current()], [expected; 2], "{content:?}");
            assert_eq!(number.is_outdated(), is_outdated, "{content:?}");
            assert_eq!(loads.load(Ordering::Relaxed), count, "{content:?}");
        }
        assert_eq!([number.reload(), number.reload()], [Ok(true), Ok(false)]);
        fs::write(&file, "x").unwrap();
        assert_eq!(number.current(), 3);
        assert!(number.reload().is_err());
    }

    #[test]
    fn a_read_that_hangs_gets_no_second_thread_and_its_late_result_counts() {
        let mut reader = FingerprintReader::default();
        let (answer, hang) = mpsc::channel();
        assert_eq!(reader.read("a token", move || hang.recv().unwrap()), None);
        assert_eq!(reader.read("a token", || 2), None);
        answer.send(1).unwrap();
        let late = std::iter::repeat_with(|| reader.read("a token", || 2)).flatten().next();
        assert_eq!(late, Some(1));
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_pipe_is_read_once() {
        use std::io::Write as _;
        use std::os::fd::AsRawFd as _;

        let (reader, mut writer) = io::pipe().unwrap();
        writer.write_all(b"once").unwrap();
        drop(writer);
        let file = format!("/dev/fd/{}", reader.as_raw_fd());
        let source = file.clone();
        let text = Reloading::load("the text", [file], move || fs::read_to_string(&source));
        let text = text.unwrap();
        drop(reader);
        assert!(!text.reload().unwrap());
        assert_eq!(text.current(), "once");
    }
}
