//! Type-erased wrappers for Tokio's tasks and for `join_all`, which reduce compile time.
//!
//! The generic originals generate about 200 functions for each future type. These wrappers box the future and its
//! output instead. The extra allocations do not matter, because the harness's tasks mostly wait for servers.

use std::any::Any;
use std::future::poll_fn;
use std::marker::PhantomData;
use std::pin::Pin;
use std::task::{Context, Poll};

use futures_util::future::{BoxFuture, LocalBoxFuture};
use tokio::runtime::Runtime;
use tokio::task::JoinError;

type Erased = Box<dyn Any + Send>;

fn erase(future: impl Future<Output: Any + Send> + Send + 'static) -> BoxFuture<'static, Erased> {
    Box::pin(async { Box::new(future.await) as Erased })
}

fn restore<T: Any>(result: Result<Erased, JoinError>) -> Result<T, JoinError> {
    Ok(*result?.downcast().expect("a handle has the type of its task"))
}

/// See [`tokio::task::JoinHandle`].
#[derive(Debug)]
pub struct JoinHandle<T>(tokio::task::JoinHandle<Erased>, PhantomData<fn() -> T>);

/// See [`tokio::spawn`].
pub fn spawn<T: Any + Send>(future: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    JoinHandle(tokio::spawn(erase(future)), PhantomData)
}

/// See [`tokio::task::spawn_blocking`].
pub fn spawn_blocking<T: Any + Send>(work: impl FnOnce() -> T + Send + 'static) -> JoinHandle<T> {
    let work: Box<dyn FnOnce() -> Erased + Send> = Box::new(|| Box::new(work()));
    JoinHandle(tokio::task::spawn_blocking(work), PhantomData)
}

impl<T> JoinHandle<T> {
    /// Whether the task has ended, so that awaiting it returns at once.
    pub fn is_finished(&self) -> bool {
        self.0.is_finished()
    }

    /// Cancels the task. Dropping the handle does not.
    pub fn abort(&self) {
        self.0.abort();
    }
}

impl<T: Any> Future for JoinHandle<T> {
    type Output = Result<T, JoinError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.0).poll(context).map(restore)
    }
}

/// See [`tokio::task::JoinSet`]. Dropping it aborts its tasks.
#[derive(Debug)]
pub struct JoinSet<T>(tokio::task::JoinSet<Erased>, PhantomData<fn() -> T>);

impl<T> Default for JoinSet<T> {
    fn default() -> Self {
        JoinSet(tokio::task::JoinSet::new(), PhantomData)
    }
}

impl<T: Any + Send> JoinSet<T> {
    /// Starts a task in this set.
    pub fn spawn(&mut self, future: impl Future<Output = T> + Send + 'static) {
        self.0.spawn(erase(future));
    }

    /// Whether all tasks have been joined.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the output of a task that has ended, without waiting.
    pub fn try_join_next(&mut self) -> Option<Result<T, JoinError>> {
        self.0.try_join_next().map(restore)
    }

    /// Waits for the next task to end. Returns `None` if the set is empty.
    pub async fn join_next(&mut self) -> Option<Result<T, JoinError>> {
        self.0.join_next().await.map(restore)
    }

    pub(crate) async fn join_all(self) -> Vec<T> {
        self.0.join_all().await.into_iter().flat_map(|output| restore(Ok(output))).collect()
    }

    /// Aborts all tasks, and waits until they have ended.
    pub async fn shutdown(&mut self) {
        self.0.shutdown().await;
    }
}

/// See [`Runtime::block_on`].
pub fn block_on<T>(runtime: &Runtime, future: impl Future<Output = T>) -> T {
    let mut output = None;
    runtime.block_on(Box::pin(async { output = Some(future.await) }) as LocalBoxFuture<'_, ()>);
    output.expect("the future has completed")
}

/// Runs `futures` concurrently, and returns their outputs in order. Pass only a few: each wake-up polls all of them.
pub fn join_all<I: IntoIterator<Item = F>, F: Future>(futures: I) -> JoinAll<F> {
    let mut all = JoinAll { slots: Vec::new(), stops_early: |_| false };
    for future in futures {
        all.slots.push((Some(Box::pin(future)), None));
    }
    all
}

/// Joins as [`join_all`] does, but returns the first error at once.
pub fn try_join_all<F: Future<Output = anyhow::Result<T>>, T>(
    futures: Vec<F>,
) -> impl Future<Output = anyhow::Result<Vec<T>>> {
    let mut all = JoinAll { stops_early: Result::is_err, ..join_all(futures) };
    poll_fn(move |context| {
        Pin::new(&mut all).poll(context).map(|results| results.into_iter().collect())
    })
}

/// The future that [`join_all`] returns.
pub struct JoinAll<F: Future> {
    slots: Vec<Slot<F>>,
    /// Whether an output, such as an error, ends the join without waiting for the other futures.
    stops_early: fn(&F::Output) -> bool,
}

/// A future while it is pending, and its output afterwards.
type Slot<F> = (Option<Pin<Box<F>>>, Option<<F as Future>::Output>);

impl<F: Future> Unpin for JoinAll<F> {}

impl<F: Future> Future for JoinAll<F> {
    type Output = Vec<F::Output>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let (JoinAll { slots, stops_early }, mut is_pending) = (self.get_mut(), false);
        for (future, output) in &mut *slots {
            let Some(running) = future else { continue };
            match running.as_mut().poll(context) {
                Poll::Ready(ready) if stops_early(&ready) => return Poll::Ready(vec![ready]),
                Poll::Ready(ready) => (*future, *output) = (None, Some(ready)),
                Poll::Pending => is_pending = true,
            }
        }
        if is_pending {
            return Poll::Pending;
        }
        let mut outputs = Vec::new();
        for (_, output) in slots {
            outputs.push(output.take().expect("every future has completed"));
        }
        Poll::Ready(outputs)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::{Instant, sleep};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_join_is_concurrent_keeps_the_order_and_ends_at_the_first_error() {
        let wait = |seconds| async move {
            sleep(Duration::from_secs(seconds)).await;
            anyhow::ensure!(seconds != 4);
            Ok(seconds)
        };
        let start = Instant::now();
        assert_eq!(try_join_all([3, 1, 2].map(wait).into()).await.unwrap(), [3, 1, 2]);
        assert_eq!(start.elapsed().as_secs(), 3);
        try_join_all([9, 1, 4].map(wait).into()).await.unwrap_err();
        assert_eq!(start.elapsed().as_secs(), 7);
    }
}
