//! [`Volume`]: the files of a store in a directory, with a limit on the calls that can hang.

use std::sync::Arc;
use std::{fmt, io};

use async_trait::async_trait;
use futures_util::stream::{self, BoxStream, StreamExt as _};
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta,
    ObjectStore, ObjectStoreExt as _, PutMultipartOptions, PutOptions, PutPayload, PutResult,
    Result,
};

use crate::backup::clouds::file_threads::FileThreads;

/// The number of calls to the file system that run at the same time.
const CALLS: usize = 64;
/// The number of files that one deletion removes at the same time.
const DELETIONS: usize = 10;
/// The number of entries that `object_store` lists in one blocking call.
const ENTRIES: usize = 1024;

/// A [`LocalFileSystem`], which alone would start another thread for each request to a hung mount.
#[derive(Debug, Clone)]
pub(in crate::backup) struct Volume {
    pub(super) files: Arc<LocalFileSystem>,
    pub(super) threads: FileThreads,
}

impl Volume {
    pub(super) fn new(files: LocalFileSystem) -> Self {
        Self { files: Arc::new(files), threads: FileThreads::new(CALLS) }
    }

    /// Makes a request about one path.
    async fn call<T, F>(
        &self,
        path: &Path,
        request: impl FnOnce(Arc<LocalFileSystem>, Path) -> F,
    ) -> Result<T>
    where
        T: Send + 'static,
        F: Future<Output = Result<T>> + Send + 'static,
    {
        let request = request(Arc::clone(&self.files), path.clone());
        self.threads.admit(request).await.map_err(interrupted)?
    }
}

#[async_trait]
impl ObjectStore for Volume {
    async fn put_opts(&self, at: &Path, content: PutPayload, how: PutOptions) -> Result<PutResult> {
        self.call(at, |files, at| async move { files.put_opts(&at, content, how).await }).await
    }

    async fn put_multipart_opts(
        &self,
        at: &Path,
        how: PutMultipartOptions,
    ) -> Result<Box<dyn MultipartUpload>> {
        self.call(at, |files, at| async move { files.put_multipart_opts(&at, how).await }).await
    }

    async fn get_opts(&self, at: &Path, how: GetOptions) -> Result<GetResult> {
        self.call(at, |files, at| async move { files.get_opts(&at, how).await }).await
    }

    fn delete_stream(
        &self,
        paths: BoxStream<'static, Result<Path>>,
    ) -> BoxStream<'static, Result<Path>> {
        let volume = self.clone();
        let deletions = paths.map(move |path| {
            let volume = volume.clone();
            async move {
                let delete = |files: Arc<LocalFileSystem>, at| async move {
                    files.delete(&at).await.map(|()| at)
                };
                volume.call(&path?, delete).await
            }
        });
        deletions.buffered(DELETIONS).boxed()
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        let threads = self.threads.clone();
        let chunks = self.files.list(prefix).chunks(ENTRIES);
        let chunks = stream::unfold(Some(chunks), move |chunks| {
            let threads = threads.clone();
            async move {
                match threads.admit(chunks?.into_future()).await {
                    Ok((chunk, rest)) => Some((chunk?, Some(rest))),
                    Err(error) => Some((vec![Err(interrupted(error))], None)),
                }
            }
        });
        chunks.flat_map(stream::iter).boxed()
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        let prefix = prefix.cloned().unwrap_or_default();
        self.call(&prefix, |files, at| async move { files.list_with_delimiter(Some(&at)).await })
            .await
    }

    async fn copy_opts(&self, from: &Path, to: &Path, how: CopyOptions) -> Result<()> {
        let to = to.clone();
        self.call(from, |files, from| async move { files.copy_opts(&from, &to, how).await }).await
    }
}

impl fmt::Display for Volume {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.files.fmt(f)
    }
}

fn interrupted(error: io::Error) -> Error {
    Error::Generic { store: "directory", source: error.into() }
}
